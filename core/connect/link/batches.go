package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
)

const (
	// entryBytes closes an entry. Readers verify whole entries, so larger ones would slow small fetches down.
	entryBytes = 1 << 20
	// maxGap bounds the batches that one gap takes to 8 MB.
	maxGap = 1 << 48
	// maxSchemaIDs closes an entry, and bounds the memory for values that only look as if they had a schema.
	maxSchemaIDs = 1 << 12
)

type abortedTransaction = kmsg.FetchResponseTopicPartitionAbortedTransaction

// converter turns the batches of one fetch into entries of the local log. It drops markers and aborted batches, clears
// producer ids, and fills the gaps.
type converter struct {
	budget *record.Budget
	rest   []byte               // of the response
	later  []abortedTransaction // that begin after the batches so far, in order
	// aborting has the producers whose current transaction is aborted.
	aborting map[int64]bool
	rested   bool // see cursor.rested

	// The entry so far. data spans the offsets up to filled, and a gap follows up to next.
	data         []byte
	filled, next int64
	note         note
	ids          schemaIDs

	unpacker record.Unpacker
	builder  record.Builder
}

var converters = sync.Pool{New: func() any { return &converter{aborting: map[int64]bool{}, ids: schemaIDs{}} }}

// newConverter takes a response for the end of a log, whose note is given. The caller must call release.
func newConverter(budget *record.Budget, p *kmsg.FetchResponseTopicPartition, end int64, n note) *converter {
	c := converters.Get().(*converter)
	c.budget, c.rest, c.later, c.filled, c.next, c.note = budget, p.RecordBatches, p.AbortedTransactions, end, end, n
	slices.SortFunc(c.later, func(a, b abortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return c
}

func (c *converter) release() {
	c.rested = false
	clear(c.aborting)
	clear(c.unpacker.Records[:cap(c.unpacker.Records)]) // they alias the response
	c.rest, c.later, c.unpacker.Decoded = nil, nil, record.Decoded{Records: c.unpacker.Records[:0]}
	if cap(c.data) <= 4*entryBytes {
		converters.Put(c)
	}
}

// entry prepares data, next, note and ids. It returns false at the end of the response. The batches before a bad one
// make an entry of their own.
func (c *converter) entry(ctx context.Context) (bool, error) {
	from := c.next
	c.data = c.data[:0]
	clear(c.ids)
	for len(c.data) < entryBytes && len(c.ids) < maxSchemaIDs {
		b, rest, err := splitFetched(c.rest)
		if b == nil && err == nil {
			break
		}
		if err == nil {
			err = c.add(ctx, b)
		}
		if err != nil && c.next == from {
			return false, err
		}
		if err != nil {
			break
		}
		c.rest = rest
	}
	c.fill(c.next)
	return c.next > from, nil
}

// splitFetched returns a batch with a valid header, or nil at the end. A response may end with part of a batch.
func splitFetched(buf []byte) (b record.Batch, rest []byte, err error) {
	const magicAt = 16 // in every message format
	if len(buf) > magicAt && buf[magicAt] != record.Magic {
		return nil, nil, errcode.New(errcode.RemoteFailed,
			"the source has records in message format %d; a link needs format 2 (Kafka 0.11), so start from a later time", buf[magicAt])
	}
	if b, rest, err = record.Split(buf); errors.Is(err, record.ErrTooShort) {
		return nil, nil, nil
	}
	if err == nil {
		limits := record.StoredLimits()
		limits.MaxBatchBytes = record.DefaultLimits().MaxBatchBytes
		err = b.CheckHeader(limits)
	}
	if err == nil && (b.BaseOffset() < 0 || b.NextOffset() < 0 || b.IsTransactional() && b.ProducerID() < 0 && !b.IsControl()) {
		err = fmt.Errorf("batch at offset %d has an invalid offset or producer", b.BaseOffset())
	}
	return b, rest, unusable(err)
}

func unusable(err error) error {
	if err == nil {
		return nil
	}
	return errcode.New(errcode.RemoteFailed, "cannot copy a batch of the source: %w; purge it there to skip it", err)
}

// add takes one batch. After an error, it can be called with that batch again.
func (c *converter) add(ctx context.Context, b record.Batch) error {
	if err := checkGap(c.filled, b.NextOffset()); err != nil {
		return err
	}
	hidden, err := c.hides(b)
	if err != nil || b.NextOffset() <= c.next {
		return err
	}
	if !hidden {
		if err := c.addRecords(ctx, b); err != nil {
			return err
		}
	}
	if c.rested && (b.BaseOffset() > c.next || !b.IsControl() && b.Count() <= b.LastOffsetDelta()) {
		c.note.Stale = true
	}
	c.next, c.note.Epoch = b.NextOffset(), max(b.LeaderEpoch(), noEpoch)
	return nil
}

func checkGap(from, to int64) error {
	if to-from > maxGap {
		return errcode.New(errcode.RemoteFailed, "the source's offsets jump from %d to %d, which is more than a link can fill", from, to)
	}
	return nil
}

// hides reports whether a read_committed consumer gets nothing from a batch (KIP-98).
func (c *converter) hides(b record.Batch) (bool, error) {
	for ; len(c.later) > 0 && c.later[0].FirstOffset <= b.LastOffset(); c.later = c.later[1:] {
		c.aborting[c.later[0].ProducerID] = true
	}
	aborted := b.IsTransactional() && c.aborting[b.ProducerID()]
	if aborted && b.IsControl() && b.Count() > 0 {
		marker, err := record.ParseMarker(b)
		if err != nil {
			return false, unusable(err)
		}
		if !marker.Commit {
			delete(c.aborting, b.ProducerID())
		}
	}
	return aborted || b.IsControl() || b.Count() == 0, nil
}

func (c *converter) addRecords(ctx context.Context, b record.Batch) error {
	records, err := c.decode(ctx, b)
	if err != nil {
		return err
	}
	defer c.unpacker.Release()
	first := int32(max(c.next-b.BaseOffset(), 0)) // the log ends inside a batch if the source was purged up to there
	skipped, _ := slices.BinarySearchFunc(records, first, func(r record.Record, delta int32) int { return cmp.Compare(r.OffsetDelta, delta) })
	if skipped == len(records) {
		return nil
	}
	copied := b
	if first > 0 {
		c.builder.ReplaceSpan(&c.unpacker.Decoded, first, b.LastOffsetDelta())
		c.builder.AppendFrom(&c.unpacker.Decoded, skipped, len(records))
		copied, err = c.builder.Build(nil)
		if c.builder = (record.Builder{}); err != nil {
			return unusable(err)
		}
	}
	for i := skipped; i < len(records); i++ {
		c.ids.add(&records[i])
	}
	last := &records[len(records)-1]
	c.note.Last, c.note.Sum = b.BaseOffset()+int64(last.OffsetDelta), fingerprint(last)
	c.fill(b.BaseOffset() + int64(first))
	c.data, c.filled = append(c.data, copied...), b.NextOffset()
	record.Batch(c.data[len(c.data)-len(copied):]).ClearProducer() // this cluster may give the id to another producer
	return nil
}

// decode returns the records of a batch, which are in order. After a success, the caller releases the unpacker.
func (c *converter) decode(ctx context.Context, b record.Batch) ([]record.Record, error) {
	if err := c.unpacker.Decode(ctx, c.budget, b); errcode.Is(err, errcode.Overloaded) || ctx.Err() != nil && err != nil {
		return nil, err
	} else if err != nil {
		return nil, unusable(err)
	}
	previous := int32(-1)
	for i := range c.unpacker.Records {
		delta := c.unpacker.Records[i].OffsetDelta
		if delta <= previous || delta > b.LastOffsetDelta() {
			c.unpacker.Release()
			return nil, unusable(fmt.Errorf("batch at offset %d: %w", b.BaseOffset(), record.ErrOffsets))
		}
		previous = delta
	}
	return c.unpacker.Records, nil
}

func (c *converter) fill(to int64) {
	c.data, c.filled = record.AppendGap(c.data, to-c.filled), to
}

// probed is the result of looking for the last copied record at the source.
type probed int

const (
	probeUndecided probed = iota // the response ends before the offset
	probeSame
	probeAbsent
	probeDifferent
)

// probe compares the record at note.Last with its fingerprint.
func (c *converter) probe(ctx context.Context) (probed, error) {
	for {
		b, rest, err := splitFetched(c.rest)
		if b == nil || err != nil {
			return probeUndecided, err
		}
		if c.rest = rest; b.LastOffset() < c.note.Last {
			continue
		}
		if b.IsControl() || b.Count() == 0 {
			return probeAbsent, nil
		}
		records, err := c.decode(ctx, b)
		if err != nil {
			return probeUndecided, err
		}
		result := probeDifferent
		at := slices.IndexFunc(records, func(r record.Record) bool { return b.BaseOffset()+int64(r.OffsetDelta) == c.note.Last })
		if at < 0 {
			result = probeAbsent
		} else if fingerprint(&records[at]) == c.note.Sum {
			result = probeSame
		}
		c.unpacker.Release()
		return result, nil
	}
}

// schemaIDs has the ids that keys and values begin with. An id maps to true if a value has it.
type schemaIDs map[int]bool

func (ids schemaIDs) add(r *record.Record) {
	if id, err := schema.ID(r.Value); err == nil && id > 0 {
		ids[id] = true
	}
	if id, err := schema.ID(r.Key); err == nil && id > 0 && !ids[id] {
		ids[id] = false
	}
}
