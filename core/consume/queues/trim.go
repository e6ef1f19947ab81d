package queues

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
)

// Retention is an optional extension of Topics. Without it, a deleted record stays pending until it is due.
type Retention interface {
	// LogStarts returns the known log start offsets of a queue's topic, or nothing if that topic is not q.Source.
	LogStarts(ctx context.Context, q *queuestate.Queue) []queuestate.Place
	// Removed reports that a number of records before logStart left a queue unfinished.
	Removed(name string, logStart queuestate.Place, records int64)
}

// trimTimeout bounds how long unreachable leaders delay dead letters.
const trimTimeout = time.Second

// trim counts the unfinished records that retention or a purge has deleted, also while no consumer reads. It removes
// them, so that they do not count against max_pending.
func (c *Coordinator) trim() error {
	retention, ok := c.topics.(Retention)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.lifetime, trimTimeout)
	defer cancel()
	var failures []error
	logStarts := map[uint64][]queuestate.Place{} // by topic id
	for name, q := range c.all() {
		if ctx.Err() != nil {
			continue
		}
		topic := q.Source.ID
		if logStarts[topic] == nil {
			logStarts[topic] = retention.LogStarts(ctx, q)
		}
		for _, start := range logStarts[topic] {
			if q.UnfinishedBefore(start) > 0 {
				failures = append(failures, c.trimPartition(retention, name, topic, start))
			}
		}
	}
	return errors.Join(failures...)
}

func (c *Coordinator) trimPartition(retention Retention, name string, topic uint64, start queuestate.Place) error {
	var removed int64
	err := c.update(name, func(q *queuestate.Queue, now int64) {
		if q.Source.ID == topic {
			removed = q.Lose(start, now)
		}
	})
	if err == nil && removed > 0 {
		retention.Removed(name, start, removed)
	}
	if errcode.Is(err, errcode.UnknownQueue) {
		return nil
	}
	return err
}
