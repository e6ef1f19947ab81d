package transform

import "github.com/wasmill/wasmill/core/errcode"

// Barrier decides which outputs may still be written after a failure, in the order of Planned.SortRoutesFirst.
//
// If the topic of a failed route is deleted, the retry applies on_error to its records. A partition that already has the
// position would skip them. A failed route therefore holds the fallback outputs, and a deleted topic holds all outputs.
type Barrier struct{ routeFailed, deleted bool }

// Note records the result of a write.
func (b *Barrier) Note(o Output, err error) {
	b.routeFailed = b.routeFailed || err != nil && !o.Fallback
	b.deleted = b.deleted || errcode.Is(err, errcode.UnknownTopicOrPartition)
}

// Holds reports whether an output must wait for the next attempt.
func (b *Barrier) Holds(o Output) bool { return b.deleted || b.routeFailed && o.Fallback }
