package groups

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

func (c *Coordinator) join(r *Request) (*Answer, error) {
	if r.Spec == nil || r.Member == "" {
		return nil, errcode.New(errcode.InvalidRequest, "join consumer group %q: the member's identity or subscription is missing", r.Group)
	}
	begin := offsetsOf(r)
	g, err := c.change(r.Group, func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
		if g.Kind == groupstate.Share {
			return nil, ErrShareGroup(r.Group)
		}
		if !g.Become(groupstate.Native) {
			return nil, errKafkaMembers("join", r.Group)
		}
		g.Assignor = cmp.Or(r.Assignor, g.Assignor, groupstate.Sticky)
		epochs, err := c.epochsOf(r)
		if err == nil {
			err = c.admit(g, isNew, r)
		}
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(epochs, func(p groupstate.Partition, _ int32) bool {
			_, known := g.Topics()[p.Topic]
			return known // Join ignores the offset
		})
		g.SetLeaderEpochs(epochs)
		return g, g.Join(r.Member, *r.Spec, begin)
	})
	if err != nil {
		return nil, err
	}
	c.touch(r, false)
	return &Answer{Generation: g.Generation}, nil
}

func offsetsOf(r *Request) map[groupstate.Partition]int64 {
	m := make(map[groupstate.Partition]int64, len(r.Offsets))
	for _, o := range r.Offsets {
		m[o.Partition] = o.Offset
	}
	return m
}

// current is a group as it is written, if this broker still leads as far as it knows. The sessions are covered by mu.
func (c *Coordinator) current(name string) (*groupstate.Group, error) {
	if err := c.log.Load(); err != nil {
		return nil, err
	}
	if g := c.written(name); g != nil && !onlySettings(g) {
		return g, nil
	}
	return nil, errcode.New(errcode.GroupIDNotFound, "there is no consumer group %q", name)
}

// member is the group that a member belongs to, and what is known of it. One whose group is gone is unknown as well.
func (c *Coordinator) member(r *Request) (*groupstate.Group, *groupstate.Member, error) {
	g, err := c.current(r.Group)
	if errcode.Is(err, errcode.GroupIDNotFound) {
		g, err = &groupstate.Group{}, nil
	}
	if err != nil {
		return nil, nil, err
	}
	m, err := g.Check(r.Member, r.Generation)
	return g, m, err
}

func (c *Coordinator) heartbeat(r *Request) (*Answer, error) {
	if err := c.refresh(r.Group); err != nil {
		return nil, err
	}
	g, m, err := c.member(r)
	releases := err == nil && m.Releases(r.Generation)
	if releases {
		g, err = c.change(r.Group, func(g *groupstate.Group, _ bool) (*groupstate.Group, error) {
			return g, g.Heartbeat(r.Member, r.Generation)
		})
	}
	if err != nil {
		return nil, err
	}
	c.touch(r, releases)
	answer := &Answer{Generation: g.Generation}
	if m = g.Member(r.Member); m == nil {
		return answer, nil // it has gone since: the next question tells it
	}
	for _, claim := range m.Claims {
		offset, committed := g.Committed().Lookup(claim.Partition)
		if !committed {
			offset = -1
		}
		answer.Reads = append(answer.Reads, Read{
			Partition: claim.Partition, Since: claim.Since, Offset: offset, Ends: claim.Until != 0, Unstable: g.Unstable(claim.Partition),
			TopicID: g.Topics()[claim.Topic].ID, LeaderEpoch: g.LeaderEpoch(claim.Partition),
		})
	}
	return answer, nil
}

// touch notes that a member is alive. One that has released partitions has its whole time again for the next that it owes.
func (c *Coordinator) touch(r *Request, released bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.sessionLocked(r); s != nil {
		s.unconfirmed = r.Anonymous
		if s.seen = time.Now(); released {
			s.owes = time.Time{}
		}
	}
}

func (c *Coordinator) sessionLocked(r *Request) *session {
	if e := c.groups[r.Group]; e != nil {
		return e.sessions[r.Member]
	}
	return nil
}

// await returns when a member is to read something else than in a generation. While it waits the member is alive.
func (c *Coordinator) await(ctx context.Context, r *Request) (*Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Wait)
	defer cancel()
	for {
		g, m, err := c.member(r)
		if err != nil || m.Changed > r.Generation {
			return &Answer{}, err
		}
		changed, leave := c.poll(g, r)
		select {
		case <-changed:
			leave()
		case <-ctx.Done():
			leave()
			return &Answer{}, nil
		}
	}
}

// poll returns what is closed when a group is not as it was any more. Until leave is called its member is alive.
func (c *Coordinator) poll(g *groupstate.Group, r *Request) (changed <-chan struct{}, leave func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, s := c.groups[r.Group], c.sessionLocked(r)
	if s == nil || e.group != g {
		over := make(chan struct{})
		close(over)
		return over, func() {}
	}
	if e.changed == nil {
		e.changed = make(chan struct{})
	}
	s.polls++
	return e.changed, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		s.polls--
		s.seen = time.Now()
	}
}

func (c *Coordinator) commit(r *Request) (*Answer, error) {
	g, _, err := c.member(r)
	if err == nil && len(r.Offsets) > 0 {
		offsets := offsetsOf(r)
		g, err = c.change(r.Group, func(g *groupstate.Group, _ bool) (*groupstate.Group, error) {
			if err := checkEnds(r, offsets); err != nil {
				return nil, err
			}
			if r.Do == Stage {
				return g, g.Stage(r.Transaction, r.Member, r.Generation, offsets)
			}
			return g, g.Commit(r.Member, r.Generation, offsets)
		})
	}
	if err != nil {
		return nil, err
	}
	c.touch(r, false)
	m := g.Member(r.Member)
	return &Answer{Generation: g.Generation, Rebalance: m == nil || m.Changed > r.Generation || m.Owes()}, nil
}

func (c *Coordinator) leave(r *Request) (*Answer, error) {
	if _, _, err := c.member(r); err != nil {
		return nil, err
	}
	g, err := c.change(r.Group, func(g *groupstate.Group, _ bool) (*groupstate.Group, error) {
		_, err := g.Check(r.Member, r.Generation)
		if err == nil {
			g.Leave(r.Member, time.Now().UTC())
		}
		return g, err
	})
	if err != nil {
		return nil, err
	}
	return &Answer{Generation: g.Generation}, nil
}
