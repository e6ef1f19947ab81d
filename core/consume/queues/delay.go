package queues

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/errcode"
)

// DelayLimits is an optional extension of Topics. Without it, the limit of every topic is MaxDelay.
type DelayLimits interface {
	// MaxDelay returns how long after its timestamp a job of the queue may be due.
	MaxDelay(q *queuestate.Queue) time.Duration
}

const (
	// readAheadTimeout bounds the time that one Maintain spends on reading ahead.
	readAheadTimeout = time.Second
	// skipBytes is the size of a read that follows one with only delayed records. Each read costs a write.
	skipBytes = 1 << 20
)

func (c *Coordinator) dueRule(q *queuestate.Queue) dueRule {
	rule := dueRule{q.DueHeader, MaxDelay}
	if limits, ok := c.topics.(DelayLimits); ok && q.DueHeader != "" {
		rule.maxDelay = limits.MaxDelay(q)
	}
	return rule
}

// admitsTimers reports whether a queue that has some timers can add more. Timers are admitted like new queues, which
// leaves a part of the budget for their release. They could otherwise never leave a full budget.
func admitsTimers(state *statebudget.Account, stored, added int64) bool {
	return stored+added <= queuestate.MaxTimers && state.AdmitNew("delay jobs", added*queuestate.TimerBytes) == nil
}

// releaseDue returns a queue after it has made some of the delayed records available that are due.
func (c *Coordinator) releaseDue(name string, now int64) (*queuestate.Queue, error) {
	q, err := c.current(name)
	if err != nil || !q.CanRelease(now) {
		return q, err
	}
	if c.state.AdmitGrowth("receive", min(q.Room(), queuestate.MaxRelease)*queuestate.PendingBytes) != nil {
		return q, nil // redeliveries must continue, because their acknowledgements free memory
	}
	if err := c.update(name, func(q *queuestate.Queue, _ int64) { q.Release(now) }); err != nil {
		return nil, err
	}
	return c.current(name)
}

// readAhead stores the timers of delayed records while no consumer waits, up to the first ready record of each partition.
// The backlog would otherwise count them as available, and nothing would protect them from a lower retention.
func (c *Coordinator) readAhead() error {
	ctx, cancel := context.WithTimeout(c.lifetime, readAheadTimeout)
	defer cancel()
	var failures []error
	for name, q := range c.all() {
		var err error
		for more := q.DueHeader != ""; more && err == nil && ctx.Err() == nil; {
			more, err = c.readAheadOnce(ctx, name)
		}
		if !errcode.Is(err, errcode.UnknownQueue) {
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}

func (c *Coordinator) readAheadOnce(ctx context.Context, name string) (more bool, err error) {
	l := c.line(name)
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	default:
		return false, nil // a consumer reads
	}
	s := &selection{
		memory: c.memory, state: c.state, now: time.Now().UnixMilli(), needs: []queuestate.Need{queuestate.FirstDelivery},
		limit: 1, bytes: maxReadBytes, skipping: l.skipping,
	}
	defer s.release()
	if s.queue, err = c.current(name); err != nil {
		return false, err
	}
	s.rule, s.timers = c.dueRule(s.queue), s.queue.Timers()
	s.onReady = func(p queuestate.Place) { l.firstReady[p.Partition], more = p.Offset, true }
	ranges := slices.DeleteFunc(s.queue.Unread(), func(r queuestate.Range) bool {
		offset, known := l.firstReady[r.Partition]
		return known && offset == r.From
	})
	_ = s.read(ctx, c.topics, shuffled(ranges)) // receive requests report a topic that cannot be read
	if l.skipping = len(s.delayed) > 0; len(s.reads) == 0 {
		return more, nil
	}
	return true, c.update(name, func(q *queuestate.Queue, now int64) { s.observe(q, now) })
}
