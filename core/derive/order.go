package derive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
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
	timestamp  int64
}

const rowOriginBytes = 4 + 4 + 8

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
	return o.partition != next.partition && cmp.Or(cmp.Compare(o.generation, next.generation), cmp.Compare(o.timestamp, next.timestamp)) > 0
}

// checkOutput pauses at a row that the output has ceased to accept since the head checked it. No stage is left to fail on it.
func (t tail) checkOutput(ctx context.Context, result *pipeline.Result) error {
	return transform.PauseAtRefused(ctx, t.through, result, func(l *pipeline.Leaving) error { return t.output.Fits(l.Record, t.outputs.Codec()) })
}

// dropOvertaken removes the overtaken rows among the records [first, end) of a run, and counts them as filtered.
func (t tail) dropOvertaken(result *pipeline.Result, first, end int) error {
	clear(t.overtaken)
	source := t.Loader.Image().Topic(t.meta.Declared().Topic)
	if !t.meta.IsTail() || !t.through.Partitioning().Orders || t.table == nil || source == nil {
		return nil
	}
	rows, now := t.table.Stage(orderStage), time.Now().UnixMilli()
	rows.Begin(now)
	var encoded [rowOriginBytes]byte
	result.Own = slices.DeleteFunc(result.Own, func(e pipeline.Emitted) bool {
		from, ok := t.envelope(e.Source)
		if !ok || e.Key == nil || e.Source < first || e.Source >= end {
			return false
		}
		digest := sha256.Sum256(e.Key) // so that the state keeps no key of a deleted row
		key, next := digest[:16], rowOrigin{from.Partition, source.Generation(from.Partition, from.Offset), e.Timestamp}
		stored, _ := rows.Get(key)
		if last, ok := decodeRowOrigin(stored); ok && last.overtakes(next) {
			t.overtaken[e.Source] = true
			t.tally.Omit(pipeline.OutcomeStored)
			t.tally.Count(pipeline.OutcomeFiltered)
			return true
		}
		next.timestamp = min(next.timestamp, now) // a timestamp in the future must not block the key
		rows.Put(key, next.encode(encoded[:0]), orderLifetime.Milliseconds())
		return false
	})
	rows.Flush()
	return t.table.Err()
}
