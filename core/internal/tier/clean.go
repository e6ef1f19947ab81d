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

// cleaner turns entries into blocks. A block needs no state to be read: it has no aborted or deleted records, and a
// gap batch for every offset without a record. So its entries can also be restored into a Raft log.
type cleaner struct {
	next   int64  // the offset after the last block
	term   uint64 // of the last entry
	filter record.Filter
	data   []byte // of the current entry
}

// block appends the entries from c.next on to dst. If there are none, it spans the offsets up to end with a gap.
func (c *cleaner) block(dst []byte, in Entries, end int64) ([]byte, error) {
	had := len(dst)
	for e, err := range log.ExportedEntries(in.Data) {
		if err == nil && e.NextOffset > c.next {
			dst, err = c.entry(dst, e, in)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(dst) > had {
		return dst, nil
	}
	return c.entry(dst, log.Exported{BaseOffset: end, NextOffset: end, Term: c.term, AppendedAt: noTime}, in)
}

func (c *cleaner) entry(dst []byte, e log.Exported, in Entries) ([]byte, error) {
	if e.BaseOffset > max(c.next, in.CompactedEnd) {
		return nil, fmt.Errorf("the log has no entry for offsets %d to %d", c.next, e.BaseOffset-1)
	}
	c.data, c.term, e.BaseOffset = c.data[:0], e.Term, c.next
	for b, err := range record.All(e.Data) {
		if err != nil {
			return nil, fmt.Errorf("offset %d: %w", c.next, err)
		}
		if b.NextOffset() <= c.next || b.IsTransactional() && !b.IsControl() && in.Aborted != nil && in.Aborted(b) {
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
	return log.AppendExported(dst, e), nil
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
