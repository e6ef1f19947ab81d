// Package barrier decides which outputs of a pipeline may still be written after a failure.
//
// Routes are written first, then the fallback outputs: the dead-letter topics and the main output. If the topic of a
// failed route is deleted, the retry applies on_error to its records, and a partition that already has the position would
// skip them. A failed route therefore holds the fallback outputs, and a deleted topic holds all outputs. A position in a
// fallback output thus proves that all routes before it were written.
package barrier

import (
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/task/workers"
)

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
type Output interface {
	IsFallback() bool
	TopicName() string
}

// Write calls write with the index of each output, until a barrier holds the rest. Up to parallelism adjacent outputs of one
// topic are written at the same time, so that they share their syncs and round trips. done gets each result in order, while no write
// is running.
func Write[T Output](outputs []T, parallelism int, write func(i int) error, done func(i int, err error)) {
	var b Barrier
	errs := make([]error, min(len(outputs), parallelism))
	for next := 0; next < len(outputs) && !b.Holds(outputs[next].IsFallback()); {
		first, n := next, 1
		for first+n < len(outputs) && n < parallelism && outputs[first+n].TopicName() == outputs[first].TopicName() {
			n++
		}
		workers.Each(n, n, func(i int) { errs[i] = write(first + i) })
		for i, err := range errs[:n] {
			b.Note(outputs[first+i].IsFallback(), err)
			done(first+i, err)
		}
		next += n
	}
}
