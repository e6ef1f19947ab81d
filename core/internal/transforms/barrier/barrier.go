// Package barrier decides which outputs of a pipeline may still be written after a failure.
//
// Routes are written first, then the fallback outputs: the dead-letter topics and the main output. If the topic of a
// failed route is deleted, the retry applies on_error to its records, and a partition that already has the position would
// skip them. A failed route therefore holds the fallback outputs, and a deleted topic holds all outputs. A position in a
// fallback output thus proves that all routes before it were written.
package barrier

import "github.com/wasmill/wasmill/core/errcode"

// Barrier collects the failures of one attempt. The zero value holds nothing.
type Barrier struct{ routeFailed, deleted bool }

// Note records the result of an access to an output.
func (b *Barrier) Note(fallback bool, err error) {
	b.routeFailed = b.routeFailed || err != nil && !fallback
	b.deleted = b.deleted || errcode.Is(err, errcode.UnknownTopicOrPartition)
}

// Holds reports whether an output must wait for the next attempt.
func (b *Barrier) Holds(fallback bool) bool { return b.deleted || b.routeFailed && fallback }

// Output is what one partition gets.
type Output interface{ IsFallback() bool }

// Write calls write with the index of each output, in order, until a barrier holds the rest. It returns the first error.
func Write[T Output](outputs []T, write func(i int) error) (failed error) {
	var b Barrier
	for i := 0; i < len(outputs) && !b.Holds(outputs[i].IsFallback()); i++ {
		err := write(i)
		if b.Note(outputs[i].IsFallback(), err); failed == nil {
			failed = err
		}
	}
	return failed
}
