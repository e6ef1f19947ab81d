package queuestate

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// ErrRecord is returned for a record that this version cannot read.
var ErrRecord = errors.New("malformed record of a work queue")

// Record is a part of a queue's state, of which the last with each key counts (docs/formats/queues.md):
//
//	NAME                           settings and source
//	NAME/PARTITION                 the first unread offset
//	NAME/PARTITION/OFFSET          the span of pending records that begins there
//	NAME/PARTITION/OFFSET/delayed  the chunk of timers that begins there
//	NAME/PARTITION/OFFSET/invalid  the same, for records with an invalid due time
type Record = struct {
	Key   []byte
	Value []byte // JSON; nil: there is none any more
}

type queueValue struct {
	Config
	Source   Source          `json:"source"`
	Epochs   map[int32]int32 `json:"leader_epochs,omitempty"`
	Revision int64           `json:"revision,omitempty"`
	Losses
}

// The last parts of the keys of chunks.
const delayedKey, invalidKey = "delayed", "invalid"

type chunkValue struct {
	Timers []byte `json:"timers"`
}

type spanValue struct {
	To int64 `json:"to"`
	status
}

// RecordCount is how many records the whole state takes.
func (q *Queue) RecordCount() int {
	return 1 + len(q.next) + len(q.pending) + len(q.delayed) + len(q.invalid)
}

// Changes returns the records that make one state of a queue out of another. Nil is a queue that does not exist. The name has
// no slash.
func Changes(name string, from, to *Queue) (out []Record) {
	put := func(value any, numbers ...int64) { out = append(out, newRecord(name, numbers, value)) }
	if to == nil {
		if from != nil {
			put(nil)
		}
		return out
	}
	if from == nil {
		from = &Queue{}
	}
	if from.Config != to.Config || from.Source != to.Source || !maps.Equal(from.epochs, to.epochs) ||
		from.revision != to.revision || from.losses != to.losses {
		put(queueValue{to.Config, to.Source, to.epochs, to.revision, to.losses})
	}
	for _, partition := range differing(from.next, to.next) {
		put(to.next[partition], int64(partition))
	}
	diff(from.pending, to.pending, func(a, b span) bool { return a == b }, func(p Place, s *span) {
		var value any
		if s != nil {
			value = spanValue{s.To, s.status}
		}
		put(value, int64(p.Partition), p.Offset)
	})
	out = appendChunkChanges(out, name, delayedKey, from.delayed, to.delayed)
	return appendChunkChanges(out, name, invalidKey, from.invalid, to.invalid)
}

func appendChunkChanges(out []Record, name, kind string, from, to timers) []Record {
	equal := func(a, b *chunk) bool { return a == b || a.Range == b.Range && bytes.Equal(a.data, b.data) }
	diff(from, to, equal, func(p Place, c **chunk) {
		var value any
		if c != nil {
			value = chunkValue{(*c).data}
		}
		r := newRecord(name, []int64{int64(p.Partition), p.Offset}, value)
		r.Key = append(append(r.Key, '/'), kind...)
		out = append(out, r)
	})
	return out
}

// diff compares two lists that are sorted by their first records. It calls put with each new or changed element, and with nil
// for each removed one.
func diff[T interface{ first() Place }](before, after []T, equal func(a, b T) bool, put func(Place, *T)) {
	for len(before)+len(after) > 0 {
		switch {
		case len(before) > 0 && len(after) > 0 && equal(before[0], after[0]):
			before, after = before[1:], after[1:]
		case len(after) == 0 || len(before) > 0 && before[0].first().compare(after[0].first()) < 0:
			put(before[0].first(), nil)
			before = before[1:]
		default:
			put(after[0].first(), &after[0])
			if len(before) > 0 && before[0].first() == after[0].first() {
				before = before[1:]
			}
			after = after[1:]
		}
	}
}

// differing returns the partitions with different offsets, sorted. A missing offset is 0.
func differing(a, b map[int32]int64) []int32 {
	all := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	all = slices.DeleteFunc(all, func(partition int32) bool { return a[partition] == b[partition] })
	slices.Sort(all)
	return slices.Compact(all)
}

func newRecord(name string, numbers []int64, value any) Record {
	r := Record{Key: []byte(name)}
	for _, n := range numbers {
		r.Key = strconv.AppendInt(append(r.Key, '/'), n, 10)
	}
	if value != nil {
		r.Value, _ = json.Marshal(value) // strings and integers always have a JSON form
	}
	return r
}

// Restore applies a record to the queues, by name. Records come in the order in which they were written.
func Restore(queues map[string]*Queue, r Record) error {
	key := strings.Split(string(r.Key), "/")
	name := key[0]
	if r.Value == nil && (len(key) == 1 || queues[name] == nil) {
		delete(queues, name)
		return nil
	}
	if queues[name] == nil {
		queues[name] = New(Config{}, Source{}, nil)
	}
	if err := queues[name].restore(key[1:], r.Value); err != nil {
		return fmt.Errorf("%w: %.200q: %w", ErrRecord, r.Key, err)
	}
	return nil
}

func (q *Queue) restore(key []string, value []byte) error {
	if len(key) == 0 {
		var v queueValue
		err := json.Unmarshal(value, &v)
		q.Config, q.Source, q.epochs, q.revision, q.losses = v.Config, v.Source, v.Epochs, v.Revision, v.Losses
		return err
	}
	partition, err := strconv.ParseUint(key[0], 10, 31)
	if err != nil || len(key) > 3 || len(key) == 3 && key[2] != delayedKey && key[2] != invalidKey {
		return errors.New("this version does not know the key")
	}
	if len(key) == 1 {
		q.next[int32(partition)], err = strconv.ParseInt(string(value), 10, 64)
		return err
	}
	from, err := strconv.ParseUint(key[1], 10, 63)
	if err != nil {
		return err
	}
	switch p := (Place{int32(partition), int64(from)}); {
	case len(key) == 2:
		return q.pending.restore(p, value)
	case key[2] == delayedKey:
		return q.delayed.restore(p, value)
	default:
		return q.invalid.restore(p, value)
	}
}

// restore replaces the chunk that begins at p. Chunks may overlap until all records of a change are restored.
func (ts *timers) restore(p Place, value []byte) error {
	i, found := slices.BinarySearchFunc(*ts, p, func(c *chunk, p Place) int { return c.first().compare(p) })
	if found {
		*ts = slices.Delete(*ts, i, i+1)
	}
	if value == nil {
		return nil
	}
	var v chunkValue
	if err := json.Unmarshal(value, &v); err != nil {
		return err
	}
	all, err := decodeTimers(nil, p.Offset, v.Timers)
	if err == nil {
		*ts = slices.Insert(*ts, i, newChunk(p.Partition, all))
	}
	return err
}

// restore replaces the span that begins at p. Spans may overlap until all records of a change are restored.
func (ss *spans) restore(p Place, value []byte) error {
	i, found := ss.beginning(p)
	end := i
	if found {
		end++
	}
	if value == nil {
		*ss = slices.Delete(*ss, i, end)
		return nil
	}
	var v spanValue
	if err := json.Unmarshal(value, &v); err != nil {
		return err
	}
	if v.To <= p.Offset || v.State < available || v.State > dead {
		return errors.New("the span is empty, or its state is unknown")
	}
	*ss = slices.Replace(*ss, i, end, span{Range{p.Partition, p.Offset, v.To}, v.status})
	return nil
}
