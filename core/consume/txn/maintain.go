package txn

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

const (
	// idRetention is how long a transactional id is kept that is not used (Kafka: transactional.id.expiration.ms), and
	// crowdedRetention how long when there is no room for another.
	idRetention      = 7 * 24 * time.Hour
	crowdedRetention = time.Hour
)

// Maintain does what time brings: it aborts transactions that are open for too long, finishes those that are decided, forgets ids
// that nobody uses, and keeps the log short. It waits for no participant. It is to be called every second or so, and does nothing
// while another broker leads.
func (c *Coordinator) Maintain() error {
	if err := c.log.Load(); err != nil {
		if errcode.Is(err, errcode.NotLeaderOrFollower) {
			return nil
		}
		return err
	}
	keep := idRetention
	if c.count() >= maxIDs {
		keep = crowdedRetention
	}
	for _, id := range c.claimDue(keep) {
		c.cluster.Go(func(ctx context.Context) {
			if err := c.maintain(ctx, id, keep); err != nil && ctx.Err() == nil {
				c.logger.Warn("a transaction is not finished; retrying", "transactional_id", id, "error", err)
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.maintained, id)
		})
	}
	return c.log.Shorten()
}

// claimDue returns the ids that need a task and have none.
func (c *Coordinator) claimDue(keep time.Duration) (ids []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := now()
	for id, s := range c.written.states {
		if !c.maintained[id] && (s.decided() || s.timedOut(at) || s.unusedSince(at.Add(-keep))) {
			c.maintained[id], ids = true, append(ids, id)
		}
	}
	return ids
}

func (s *State) unusedSince(t time.Time) bool { return !s.Open() && s.Since.Before(t) }

func (c *Coordinator) maintain(ctx context.Context, id string, keep time.Duration) error {
	timedOut := false
	s, err := c.change(id, func(s *State) error {
		if timedOut = s.timedOut(now()); timedOut {
			s.Status = PrepareAbort
		} else if s.unusedSince(now().Add(-keep)) {
			*s = State{}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if timedOut {
		c.counts.TimedOut.Add(1)
		c.logger.Warn("a transaction timed out and is aborted", "transactional_id", id, "transaction", s.Current, "timeout", s.Timeout)
	}
	_, err = c.finish(ctx, id, s)
	return err
}
