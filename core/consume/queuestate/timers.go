package queuestate

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"sort"
)

// chunkTimers is the maximum number of timers in a chunk. A change of one timer rewrites its chunk.
const chunkTimers = 128

// Timer is the due time of a record that has not been delivered.
type Timer struct {
	Offset    int64
	Due       int64 // or InvalidDue
	Timestamp int64 // the start of the delay
}

// chunk is an immutable group of timers with ascending offsets. Its Range begins and ends with a timer.
type chunk struct {
	Range
	count            int64
	earliest, latest int64  // due times
	longest          int64  // delay
	data             []byte // per timer, three varints: the difference of each field from the previous timer
}

// newChunk encodes at least one timer.
func newChunk(partition int32, all []Timer) *chunk {
	c := &chunk{
		Range: Range{partition, all[0].Offset, all[len(all)-1].Offset + 1},
		count: int64(len(all)), earliest: math.MaxInt64, latest: math.MinInt64,
	}
	var buffer [chunkTimers * 3 * binary.MaxVarintLen64]byte
	data, previous := buffer[:0], Timer{Offset: c.From}
	for _, t := range all {
		data = binary.AppendVarint(data, t.Offset-previous.Offset)
		data = binary.AppendVarint(data, t.Due-previous.Due)
		data = binary.AppendVarint(data, t.Timestamp-previous.Timestamp)
		c.earliest, c.latest, c.longest = min(c.earliest, t.Due), max(c.latest, t.Due), max(c.longest, t.Due-t.Timestamp)
		previous = t
	}
	c.data = slices.Clone(data)
	return c
}

var errChunk = errors.New("the timers are malformed")

// decodeTimers appends the timers of a chunk that begins at an offset.
func decodeTimers(dst []Timer, from int64, data []byte) ([]Timer, error) {
	t := Timer{Offset: from}
	for count := 0; count == 0 || len(data) > 0; count++ {
		var deltas [3]int64
		for i := range deltas {
			delta, size := binary.Varint(data)
			if size <= 0 {
				return nil, errChunk
			}
			deltas[i], data = delta, data[size:]
		}
		if count == chunkTimers || deltas[0] < 0 || (deltas[0] == 0) != (count == 0) || deltas[0] >= math.MaxInt64-t.Offset {
			return nil, errChunk
		}
		t = Timer{t.Offset + deltas[0], t.Due + deltas[1], t.Timestamp + deltas[2]}
		dst = append(dst, t)
	}
	return dst, nil
}

func (c *chunk) appendTo(dst []Timer) []Timer {
	dst, _ = decodeTimers(dst, c.From, c.data) // newChunk wrote the data
	return dst
}

// countIf decodes the chunk and counts the timers that match.
func (c *chunk) countIf(matches func(Timer) bool) int64 {
	var buffer [chunkTimers]Timer
	return c.count - int64(len(slices.DeleteFunc(c.appendTo(buffer[:0]), matches)))
}

// timers is a compact set of timers. Its chunks are sorted and do not overlap. Adjacent chunks of a partition are merged if
// they fit into one, so chunks are half full on average.
//
// Each record is listed by its offset. A time boundary per range of offsets would be smaller, but would lose or repeat jobs
// when a view computes another due time on a later read.
type timers []*chunk

// overlapping returns the bounds of the chunks that overlap r.
func (ts timers) overlapping(r Range) (from, to int) {
	from = sort.Search(len(ts), func(i int) bool { return ts[i].end().compare(r.first()) > 0 })
	to = sort.Search(len(ts), func(i int) bool { return ts[i].first().compare(r.end()) >= 0 })
	return from, max(from, to)
}

// edit replaces the timers of the chunks that overlap r. The result of change is sorted, and within r or those chunks.
func (ts *timers) edit(r Range, change func([]Timer) []Timer) {
	from, to := ts.overlapping(r)
	var all []Timer
	for _, c := range (*ts)[from:to] {
		all = c.appendTo(all)
	}
	var chunks []*chunk
	for some := range slices.Chunk(change(all), chunkTimers) {
		chunks = append(chunks, newChunk(r.Partition, some))
	}
	*ts = slices.Replace(*ts, from, to, chunks...)
	ts.merge(from + len(chunks))
	ts.merge(from)
}

// merge joins chunk i and its predecessor if they fit into one.
func (ts *timers) merge(i int) {
	if i == 0 || i >= len(*ts) {
		return
	}
	if a, b := (*ts)[i-1], (*ts)[i]; a.Partition == b.Partition && a.count+b.count <= chunkTimers {
		*ts = slices.Replace(*ts, i-1, i+1, newChunk(a.Partition, b.appendTo(a.appendTo(nil))))
	}
}

func byOffset(a, b Timer) int { return cmp.Compare(a.Offset, b.Offset) }

// add inserts timers of records that have none.
func (ts *timers) add(partition int32, added []Timer) {
	if len(added) == 0 {
		return
	}
	r := Range{partition, slices.MinFunc(added, byOffset).Offset, slices.MaxFunc(added, byOffset).Offset + 1}
	ts.edit(r, func(all []Timer) []Timer {
		all = append(all, added...)
		slices.SortFunc(all, byOffset)
		return all
	})
}

// cut removes the timers in r. It decodes only the chunks at the ends of r.
func (ts *timers) cut(r Range) {
	*ts = slices.DeleteFunc(*ts, func(c *chunk) bool { return r.covers(c.Range) })
	ts.edit(r, func(all []Timer) []Timer {
		return slices.DeleteFunc(all, func(t Timer) bool { return r.contains(t.Offset) })
	})
}

// countIn returns the number of timers in r.
func (ts timers) countIn(r Range) (n int64) {
	from, to := ts.overlapping(r)
	for _, c := range ts[from:to] {
		if r.covers(c.Range) {
			n += c.count
		} else {
			n += c.countIf(func(t Timer) bool { return r.contains(t.Offset) })
		}
	}
	return n
}

// countDue returns how many timers of a partition are due at a time, and how many are not.
func (ts timers) countDue(partition int32, now int64) (due, later int64) {
	from, to := ts.overlapping(Range{partition, 0, math.MaxInt64})
	for _, c := range ts[from:to] {
		var n int64
		if c.latest <= now {
			n = c.count
		} else if c.earliest <= now {
			n = c.countIf(func(t Timer) bool { return t.Due <= now })
		}
		due, later = due+n, later+c.count-n
	}
	return due, later
}

// firstOffset returns the lowest offset with a timer in a partition; math.MaxInt64 if there is none.
func (ts timers) firstOffset(partition int32) int64 {
	if from, to := ts.overlapping(Range{partition, 0, math.MaxInt64}); from < to {
		return ts[from].From
	}
	return math.MaxInt64
}
