package groups

import (
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

const (
	// retention is how long the offsets of a group without members are kept (Kafka: offsets.retention.minutes).
	retention = 7 * 24 * time.Hour
	// unusedRetention is how long a group is kept without members and offsets. It is longer than any session, so that nobody
	// comes back to a group that counts its generations anew.
	unusedRetention = 2 * MaxSession
	// MaxSession bounds how long a member may be silent, or keep partitions that it is to give up.
	MaxSession = time.Hour
	// lostJoinTimeout replaces the session timeout of a member whose join response appears to be lost.
	lostJoinTimeout = 6 * time.Second
)

// Maintain does what time brings: members go that were silent for too long, or do not give up what they are to; partitions are
// shared anew when there are others; groups end that nobody uses; and the log is kept short. It is to be called every second
// or so, and does nothing while another broker leads.
func (c *Coordinator) Maintain() error {
	if err := c.log.Load(); err != nil {
		if errcode.Is(err, errcode.NotLeaderOrFollower) {
			return nil
		}
		return err
	}
	for _, name := range c.due(time.Now()) {
		if _, err := c.change(name, c.maintain(name)); err != nil {
			return err
		}
	}
	return c.log.Shorten()
}

// due are the groups that have to be changed.
func (c *Coordinator) due(now time.Time) (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, e := range c.groups {
		if len(e.goneLocked(now)) > 0 || c.outdated(e.group) || isUnused(e.group, now) || e.overdueLocked(now) {
			names = append(names, name)
		}
	}
	return names
}

// maintain is the change of a group that is due.
func (c *Coordinator) maintain(name string) func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
	return func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
		now := time.Now().UTC()
		if isNew || isUnused(g, now) {
			return deleted(g), nil
		}
		g.BoundEpochs(c.recovery())
		c.mu.Lock()
		defer c.mu.Unlock()
		if e := c.groups[name]; e != nil {
			if e.overdueLocked(now) && e.barrier.holds(g.Classic.Head) {
				for _, id := range g.Classic.TimeOut() {
					c.logger.Info("member removed from consumer group", "group", name, "member", id,
						"reason", "it did not complete the rebalance in time")
				}
				e.barrier.since = now // static members may keep the group at the barrier
			}
			gone := e.goneLocked(now)
			for id, why := range gone {
				c.logger.Info("member removed from consumer group", "group", name, "member", id, "reason", why)
				g.Leave(id, now)
			}
			g.Classic.Leave(slices.Collect(maps.Keys(gone))...)
			g.NoteEmptiness(now)
		}
		return g, nil
	}
}

func isUnused(g *groupstate.Group, now time.Time) bool {
	switch {
	case g.Kind == groupstate.Share: // its queues stay until it is deleted
		return false
	case onlySettings(g):
		return len(g.Settings.Values) == 0
	}
	keep := retention
	if g.Committed().Len() == 0 {
		keep = unusedRetention
	}
	return g.Size() == 0 && now.Sub(g.EmptySince) > keep && g.Pending().Len() == 0 && !g.CommittedSince(now.Add(-keep))
}

// goneLocked are the members that are not to stay, and why.
func (e *entry) goneLocked(now time.Time) map[string]string {
	var gone map[string]string
	for id, s := range e.sessions {
		m, why := e.group.Member(id), ""
		if m == nil { // only the session of a classic member can end here
			m = &groupstate.Member{}
			m.SessionTimeout = e.group.Classic.Members.Get(id).SessionTimeout
		}
		switch {
		case !m.Owes():
			s.owes = time.Time{}
		case s.owes.IsZero():
			s.owes = now
		case now.Sub(s.owes) > m.RebalanceTimeout:
			why = "it did not release its revoked partitions"
		}
		if s.polls == 0 && now.Sub(s.seen) > m.SessionTimeout {
			why = "its session timed out"
		}
		if s.unconfirmed && now.Sub(s.seen) > lostJoinTimeout && e.retriedLocked(m) {
			why = "it sent no request after its join, which the client appears to have retried"
		}
		if why != "" {
			if gone == nil {
				gone = map[string]string{}
			}
			gone[id] = why
		}
	}
	return gone
}

// retriedLocked reports whether an active member with the same subscription joined after m.
func (e *entry) retriedLocked(m *groupstate.Member) bool {
	for id, s := range e.sessions {
		if s.unconfirmed {
			continue
		}
		if other := e.group.Member(id); other.Joined > m.Joined && slices.Equal(other.Topics, m.Topics) {
			return true
		}
	}
	return false
}
