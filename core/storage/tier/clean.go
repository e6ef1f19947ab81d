package tier

import (
	"fmt"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Entries are consecutive entries of a log, in the format of log.Pinned.Export.
type Entries struct {
	Data []byte
	// CompactedEnd is the offset before which the entries may have gaps.
	CompactedEnd int64
	// Aborted reports whether a transactional batch with records belongs to an aborted transaction. It may be nil.
	Aborted func(record.Batch) bool
}

func (in Entries) hides(b record.Batch) bool {
	return b.IsTransactional() && !b.IsControl() && in.Aborted != nil && in.Aborted(b)
}

// cleaner turns entries into blocks. A block needs no state to be read: it has no aborted or deleted records, and a
// gap batch for every offset without a record. So its entries can also be restored into a Raft log. Replicas would
// otherwise have to list the aborted transactions of remote records forever.
type cleaner struct {
	next    int64  // the offset after the last block
	term    uint64 // of the last entry
	filter  record.Filter
	data    []byte // of the current entry
	entries []byte // of the current block, if it is rewritten
}

// block returns the entries from c.next on. If there are none, it spans the offsets up to end with a gap. The result is in.Data, or
// is valid until the next call.
func (c *cleaner) block(in Entries, end int64) ([]byte, error) {
	if c.skipClean(in) {
		return in.Data, nil
	}
	return c.rewrite(in, end)
}

// skipClean reports whether the entries are a block as they are, and then moves behind them.
func (c *cleaner) skipClean(in Entries) bool {
	next, term := c.next, c.term
	for e, err := range log.ExportedEntries(in.Data) {
		if err != nil || e.BaseOffset != next {
			return false
		}
		for b, err := range record.All(e.Data) {
			if err != nil || b.BaseOffset() != next || b.NextOffset() <= next || in.hides(b) {
				return false
			}
			next = b.NextOffset()
		}
		if term = e.Term; next != e.NextOffset {
			return false
		}
	}
	c.next, c.term = next, term
	return len(in.Data) > 0
}

// rewrite is block for any entries.
func (c *cleaner) rewrite(in Entries, end int64) (_ []byte, err error) {
	c.entries = c.entries[:0]
	for e, err := range log.ExportedEntries(in.Data) {
		if err == nil && e.NextOffset > c.next {
			err = c.entry(e, in)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(c.entries) == 0 {
		err = c.entry(log.Exported{BaseOffset: end, NextOffset: end, Term: c.term, AppendedAt: noTime}, in)
	}
	return c.entries, err
}

func (c *cleaner) entry(e log.Exported, in Entries) error {
	if e.BaseOffset > max(c.next, in.CompactedEnd) {
		return fmt.Errorf("the log has no entry for offsets %d to %d", c.next, e.BaseOffset-1)
	}
	c.data, c.term, e.BaseOffset = c.data[:0], e.Term, c.next
	for b, err := range record.All(e.Data) {
		if err != nil {
			return fmt.Errorf("offset %d: %w", c.next, err)
		}
		if b.NextOffset() <= c.next || in.hides(b) {
			continue
		}
		if b.BaseOffset() >= c.next {
			c.fill(b.BaseOffset())
			c.data, c.next = append(c.data, b...), b.NextOffset()
		} else if c.appendRest(b) {
			e.BaseOffset, c.next = b.BaseOffset(), b.NextOffset()
		}
	}
	c.fill(e.NextOffset)
	e.Data = c.data
	c.entries = log.AppendExported(c.entries, e)
	return nil
}

// appendRest appends a batch without its records before c.next, and reports whether any are left. A batch that cannot
// be decoded stays whole.
func (c *cleaner) appendRest(b record.Batch) bool {
	if b.IsControl() {
		return false
	}
	var rest []byte
	_, err := c.filter.Decode(b)
	if err == nil {
		rest, _, err = c.filter.Append(nil, func(r *record.Record) bool { return b.BaseOffset()+int64(r.OffsetDelta) >= c.next })
	}
	if err != nil {
		rest = b
	}
	c.data = append(c.data, rest...)
	return len(rest) > 0
}

// fill appends gap batches up to an offset.
func (c *cleaner) fill(offset int64) {
	had := len(c.data)
	c.data = record.AppendGap(c.data, offset-c.next)
	for at := had; at < len(c.data); at += record.HeaderSize {
		b := record.Batch(c.data[at : at+record.HeaderSize])
		b.SetBaseOffset(c.next)
		b.SetLeaderEpoch(int32(uint32(c.term)))
		c.next = b.NextOffset()
	}
}
