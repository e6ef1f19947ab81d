package groups

import (
	"cmp"
	"iter"
	"log/slog"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// maxGroups bounds the groups in a partition.
const maxGroups = 10_000

// Coordinator runs the groups in one partition, while this broker leads that. Safe for concurrent use.
type Coordinator struct {
	log    *statelog.Log[*change]
	topics groupstate.Topics
	logger *slog.Logger

	account  *statebudget.Account // nil: no limit
	admitted admitted             // covered by the log's turn
	issued   issuedIDs

	mu     sync.Mutex // covers groups; held for moments
	groups map[string]*entry
}

// entry is a group and what is not written of it.
type entry struct {
	group    *groupstate.Group   // as it is written
	sessions map[string]*session // by member
	changed  chan struct{}       // closed when group is replaced; nil while nobody waits for that
	barrier  barrier
}

// session is what shows that a member is alive.
type session struct {
	seen  time.Time // when it last said something
	polls int       // questions of it that wait for an answer: it is there
	owes  time.Time // since when it has been seen to keep partitions that it is to give up; zero: it does not
	// unconfirmed means that the broker generated the member id and no request has used it yet.
	unconfirmed bool
}

// New makes a coordinator of the groups in a partition. It reads them when it is first asked.
func New(p statelog.Partition, topics groupstate.Topics, logger *slog.Logger) *Coordinator {
	c := &Coordinator{topics: topics, logger: logger}
	c.log = statelog.New("consumer groups", p, statelog.Machine[*change]{Load: c.load, CarryOut: c.carryOut, Count: c.countRecords, Records: c.records})
	return c
}

// change is a request that changes a group.
type change struct {
	group string
	// apply returns the state that follows, nil for none. g is the caller's to change; there is no such group if it is new.
	apply func(g *groupstate.Group, isNew bool) (*groupstate.Group, error)

	after *groupstate.Group
	err   error
}

// change makes a change and returns the group as it is then. It returns when that is written.
func (c *Coordinator) change(group string, apply func(g *groupstate.Group, isNew bool) (*groupstate.Group, error)) (*groupstate.Group, error) {
	own := &change{group: group, apply: apply}
	err := c.log.Submit(own)
	return own.after, cmp.Or(own.err, err)
}

// carryOut makes changes, one on the other, and writes what comes of them in one entry. The error is that of all which had
// none of their own.
func (c *Coordinator) carryOut(changes []*change, write func([]statelog.Record) error) error {
	next := map[string]*groupstate.Group{}
	c.admitted = admitted{}
	for _, ch := range changes {
		before, made := next[ch.group]
		if !made {
			before = c.written(ch.group)
		}
		g := groupstate.Group{}
		if before != nil {
			g = *before
			g.Refresh(c.topics)
		} else if c.full(next) {
			ch.err = errcode.New(errcode.Overloaded, "consumer group %q: its coordinator has reached the limit of %d groups; delete unused groups", ch.group, maxGroups)
			continue
		}
		after, err := ch.apply(&g, before == nil)
		if err != nil {
			ch.err = err
			continue
		}
		next[ch.group] = after
	}
	var records []groupstate.Record
	for name, g := range next {
		if g != nil {
			g.Balance(c.topics)
		}
		records = append(records, groupstate.Changes(name, c.written(name), g)...)
	}
	if err := write(records); err != nil {
		return err
	}
	c.publish(next)
	for _, ch := range changes {
		ch.after = next[ch.group]
	}
	return nil
}

// written is a group as it is written; nil if there is none.
func (c *Coordinator) written(name string) *groupstate.Group {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.groups[name]; e != nil {
		return e.group
	}
	return nil
}

func (c *Coordinator) full(next map[string]*groupstate.Group) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.groups)+len(next) >= maxGroups
}

// publish shows what has been written.
func (c *Coordinator) publish(next map[string]*groupstate.Group) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, g := range next {
		e := c.groups[name]
		if e == nil {
			e = &entry{sessions: map[string]*session{}}
			c.groups[name] = e
		}
		c.account.Add(groupSize(g) - groupSize(e.group))
		e.replaceLocked(g)
		if g == nil {
			delete(c.groups, name)
		}
	}
}

// replaceLocked makes g the state of the group, and wakes those who wait for that. Members that have come are alive.
func (e *entry) replaceLocked(g *groupstate.Group) {
	e.group = g
	if e.changed != nil {
		close(e.changed)
		e.changed = nil
	}
	if g == nil {
		return
	}
	for id := range e.sessions {
		if g.Member(id) == nil && g.Classic.Members.Get(id) == nil {
			delete(e.sessions, id)
		}
	}
	if len(e.sessions) < g.Size() {
		startSessions(e.sessions, g.Members().All())
		startSessions(e.sessions, g.Classic.Members.All())
	}
	e.barrier.follow(g.Classic.Head)
}

func startSessions[M any](sessions map[string]*session, members iter.Seq2[string, M]) {
	for id := range members {
		if sessions[id] == nil {
			sessions[id] = &session{seen: time.Now()}
		}
	}
}
