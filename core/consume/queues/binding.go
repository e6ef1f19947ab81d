package queues

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// Bindings is an optional extension of Topics. It keeps a queue from using a topic or view that has taken the name of
// the one that the queue was set on. Without it, a queue follows names.
type Bindings interface {
	// BoundSource is Topics.Source for a queue. If the queue must not read what the name stands for now, it returns a
	// source without an id, and the reason.
	BoundSource(q *queuestate.Queue) (queuestate.Source, error)
	// DeadLetterID returns the id to record for a dead-letter topic that has none yet, or 0 if no ids can be recorded now.
	DeadLetterID(ctx context.Context, topic string) uint64
	// WriteBound is Topics.Write for the dead-letter topic of a queue.
	WriteBound(ctx context.Context, config queuestate.Config, r record.Record) error
}

// byName gives the behavior of Topics to the methods of Bindings.
type byName struct{ Topics }

func (t byName) BoundSource(q *queuestate.Queue) (queuestate.Source, error) {
	return t.Source(q.Topic), nil
}

func (byName) DeadLetterID(context.Context, string) uint64 { return 0 }

func (t byName) WriteBound(ctx context.Context, config queuestate.Config, r record.Record) error {
	return t.Write(ctx, config.DeadLetterTopic, r)
}

func bindingsOf(topics Topics) Bindings {
	if b, ok := topics.(Bindings); ok {
		return b
	}
	return byName{topics}
}

// source returns what a queue may follow.
func (c *Coordinator) source(q *queuestate.Queue) queuestate.Source {
	source, _ := c.bindings.BoundSource(q) // receive and describe requests report the reason
	return source
}

// bindDeadLetters records the ids of the dead-letter topics that were set without one.
func (c *Coordinator) bindDeadLetters() error {
	var failures []error
	for name, seen := range c.all() {
		if seen.DeadLetterTopic == "" || seen.DeadLetterID != 0 {
			continue
		}
		id := c.bindings.DeadLetterID(c.lifetime, seen.DeadLetterTopic)
		if id == 0 {
			return errors.Join(failures...) // the cause applies to all queues
		}
		err := c.update(name, func(q *queuestate.Queue, _ int64) {
			if q.Config == seen.Config {
				q.DeadLetterID = id
			}
		})
		if !errcode.Is(err, errcode.UnknownQueue) {
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}
