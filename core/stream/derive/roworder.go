package derive

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// A derivation that changes keys can get the rows of one key from several source partitions, which run at different speeds.
// In a compacted topic the last row replaces the others, so the tail of such a derivation omits a row that a newer one has
// overtaken. See metadata.Grouping.Orders.

const (
	// orderStage is the name of that state. No stage can have it as its id.
	orderStage = "(order)"
	// orderLifetime is for how long the tail remembers a key, by the wall clock. It covers the delay between partitions.
	orderLifetime = 7 * 24 * time.Hour
)

// rowOrigin says where and when the source got a row.
type rowOrigin struct {
	partition  int32
	generation int32 // metadata.Topic.Generation
	timestamp  int64 // or that of an earlier row of its key and partition, if that is greater
}

const rowOriginBytes = 4 + 4 + 8

// unknownPartition is that of all rows with metadata.Grouping.Merged.
const unknownPartition = -1

func (o rowOrigin) encode(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, uint32(o.partition)), uint32(o.generation))
	return binary.BigEndian.AppendUint64(dst, uint64(o.timestamp))
}

func decodeRowOrigin(b []byte) (_ rowOrigin, ok bool) {
	if len(b) != rowOriginBytes {
		return rowOrigin{}, false
	}
	u32 := binary.BigEndian.Uint32
	return rowOrigin{partition: int32(u32(b)), generation: int32(u32(b[4:])), timestamp: int64(binary.BigEndian.Uint64(b[8:]))}, true
}

// overtakes reports whether o is newer than a row that has arrived after it. The rows of one partition arrive in order.
func (o rowOrigin) overtakes(next rowOrigin) bool {
	return (o.partition != next.partition || o.partition == unknownPartition) &&
		cmp.Or(cmp.Compare(o.generation, next.generation), cmp.Compare(o.timestamp, next.timestamp)) > 0
}

// dropOvertaken removes the overtaken rows among the records [first, end) of a run. It returns the records of which nothing
// remains, and counts them as filtered.
func (in *shuffleInput) dropOvertaken(s *segment, result *pipeline.Result, first, end int) (map[int]bool, error) {
	omitted, err := in.admitRows(s, result, func(source int) bool { return first <= source && source < end })
	for range omitted {
		s.tally.Omit(pipeline.OutcomeStored)
		s.tally.Count(pipeline.OutcomeFiltered)
	}
	return omitted, err
}

// restore notes the rows of a run again.
func (in *shuffleInput) restore(s *segment, result *pipeline.Result, next int64) error {
	_, err := in.admitRows(s, result, func(source int) bool { return s.Begin <= s.offsetOf(source) && s.offsetOf(source) < next })
	return err
}

// admitRows is dropOvertaken without the counting, for the records that the segment has taken.
func (in *shuffleInput) admitRows(s *segment, result *pipeline.Result, taken func(source int) bool) (omitted map[int]bool, _ error) {
	by := s.pipeline.Partitioning()
	if !by.Orders || s.state == nil {
		return nil, nil
	}
	image := in.Image()
	source := image.Topic(in.Meta.Declared().Topic)
	if source == nil {
		return nil, nil
	}
	rows := lastRows{table: s.state.Table, now: time.Now().UnixMilli(), output: s.Output.Name}
	overtaken := func(e pipeline.Emitted) bool {
		from, ok := s.envelope(e.Source)
		topic := cmp.Or(e.Topic, s.Output.Name)
		if to := image.Topic(topic); !ok || e.Key == nil || !taken(e.Source) || to == nil || !to.Compacted() ||
			e.Topic != "" && result.Outcome(e.Source) == pipeline.OutcomeDeadLettered {
			return false
		}
		next := rowOrigin{partition: unknownPartition, timestamp: e.Timestamp}
		if !by.Merged {
			next.partition, next.generation = from.Partition, source.Generation(from.Partition, from.Offset)
		}
		if rows.admit(topic, e.Key, next) {
			return false
		}
		if omitted == nil {
			omitted = map[int]bool{}
		}
		omitted[e.Source] = true
		return true
	}
	result.Own, result.Routed = slices.DeleteFunc(result.Own, overtaken), slices.DeleteFunc(result.Routed, overtaken)
	if rows.state != nil {
		rows.state.Flush()
	}
	if omitted != nil {
		for _, e := range slices.Concat(result.Own, result.Routed) {
			delete(omitted, e.Source)
		}
		maps.DeleteFunc(omitted, func(source int, _ bool) bool { return result.Outcome(source) != pipeline.OutcomeStored })
	}
	return omitted, s.state.Table.Err()
}

// lastRows has the origin of the last row that a tail has written for each topic and key.
type lastRows struct {
	table   *state.Table
	state   *state.Stage // nil before the first row, so that a derivation without a compacted topic stores nothing
	now     int64
	output  string
	key     []byte
	encoded [rowOriginBytes]byte
}

// admit notes the next row of a key, unless it is overtaken.
func (r *lastRows) admit(topic string, key []byte, next rowOrigin) bool {
	if r.state == nil {
		r.state = r.table.Stage(orderStage)
		r.state.Begin(r.now)
	}
	digest := sha256.Sum256(key) // so that the state keeps no key of a deleted row
	if r.key = append(r.key[:0], digest[:16]...); topic != r.output {
		r.key = append(r.key, topic...)
	}
	stored, _ := r.state.Get(r.key)
	last, found := decodeRowOrigin(stored)
	if found && last.overtakes(next) {
		return false
	}
	if found && last.generation == next.generation { // otherwise the result would depend on which partition is read first
		next.timestamp = max(next.timestamp, last.timestamp)
	}
	next.timestamp = min(next.timestamp, r.now) // a timestamp in the future must not block the key
	r.state.Put(r.key, next.encode(r.encoded[:0]), orderLifetime.Milliseconds())
	return true
}
