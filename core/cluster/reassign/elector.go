package reassign

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	// electEvery is how often an Elector looks while some group has no leader.
	electEvery = 50 * time.Millisecond
	// doubtEvery is how often it looks at leaders that only others reach.
	doubtEvery = 100 * time.Millisecond
	// turn is after which time without a leader the next successor stands too: the one before may lack entries, and lose.
	turn = 500 * time.Millisecond
	// patience is how long a leader that others know may take to make itself known here.
	patience = 5 * time.Second
	// longestPause is between two elections that were lost. It must fit an election on slow disks.
	longestPause = 8 * time.Second
	// longestRush bounds how long elections in other groups postpone a candidacy.
	longestRush = 2 * time.Second
)

// Group is a Raft group that this broker votes in, and that others may lead.
type Group struct {
	Name string
	// Successors are the brokers that may lead it, the preferred one first.
	Successors []string
	Leader     func() raft.ServerID
	Campaign   func() error
}

// Elector makes this broker stand for election in groups whose leader is gone, in turn with those that are left, long before
// Raft's own timeouts would. It is the same for groups that are new, or start with the whole cluster.
//
// An election that nobody needed costs a moment of service, and no safety. So a leader counts as gone only if no other
// broker reaches it either.
type Elector struct {
	Self   raft.ServerID
	Groups func(yield func(Group) bool)
	// Reachable reports whether another broker can be reached, by this one or by others. Others may not know yet that it is
	// gone: what they alone say is not certain.
	Reachable func(context.Context, raft.ServerID) (reachable, certain bool)
	// Led asks the other brokers which of the groups have a leader: one that this broker does not know yet, as it has just
	// started.
	Led    func(ctx context.Context, groups []string) map[string]bool
	Logger *slog.Logger

	due    chan struct{}
	seats  map[string]*vacancy // by group
	filled time.Time           // when a group that had no leader was last seen with one
}

// vacancy is a group without a leader.
type vacancy struct {
	since time.Time       // when this broker noticed
	last  time.Time       // when it stood, or was told of a leader; zero before
	wait  time.Duration   // from then until it may stand
	pause backoff.Backoff // the least wait after its next candidacy
}

// NewElector completes an elector that does not run yet.
func NewElector(e Elector) *Elector {
	e.due, e.seats = make(chan struct{}, 1), map[string]*vacancy{}
	return &e
}

// Notify says that there are new groups, or that a broker cannot be reached any more. It does not block.
func (e *Elector) Notify() {
	select {
	case e.due <- struct{}{}:
	default: // Run will look
	}
}

// Run works until ctx ends.
func (e *Elector) Run(ctx context.Context) {
	for {
		select {
		case <-e.due:
		case <-ctx.Done():
			return
		}
		for again := e.look(ctx); again > 0; again = e.look(ctx) {
			select {
			case <-time.After(again):
			case <-ctx.Done():
				return
			}
		}
	}
}

// look makes this broker a candidate where it is its turn, and returns when to look again: 0 if every group has a leader that
// can certainly be reached.
func (e *Elector) look(ctx context.Context) (again time.Duration) {
	reachable := map[raft.ServerID]bool{e.Self: true}
	reaches := func(id raft.ServerID) bool {
		answer, known := reachable[id]
		if !known {
			var certain bool
			answer, certain = e.Reachable(ctx, id)
			reachable[id] = answer
			if !certain {
				again = doubtEvery
			}
		}
		return answer
	}
	vacant := map[string]*vacancy{}
	var candidacies []Group
	var unknown []string // of them, those whose leader may be unknown to this broker alone
	for g := range e.Groups {
		leader := g.Leader()
		if leader != "" && reaches(leader) {
			if e.seats[g.Name] != nil {
				e.filled = time.Now()
			}
			continue
		}
		v := e.seats[g.Name]
		if v == nil {
			v = &vacancy{since: time.Now(), pause: backoff.New(turn, longestPause)}
		}
		vacant[g.Name] = v
		if e.waited(v.last) < v.wait || !e.mayStand(g, leader, e.waited(v.since), reaches) {
			continue
		}
		candidacies = append(candidacies, g)
		if leader == "" {
			unknown = append(unknown, g.Name)
		}
	}
	e.seats = vacant
	var led map[string]bool
	if len(unknown) > 0 {
		led = e.Led(ctx, unknown)
	}
	for _, g := range candidacies {
		if v := vacant[g.Name]; led[g.Name] {
			v.last, v.wait = time.Now(), patience
		} else {
			e.stand(g, v)
		}
	}
	if len(vacant) > 0 {
		return electEvery
	}
	return again
}

// waited is how long it is since a moment, less the time in which other groups got their leaders, up to longestRush. Hundreds of
// elections at once are slow and not lost: another candidacy would only undo one.
func (e *Elector) waited(since time.Time) time.Duration {
	return time.Since(since) - min(max(e.filled.Sub(since), 0), longestRush)
}

// mayStand reports whether it is this broker's turn among those that may lead a group now, and more than half of them are
// there: else it would lose every election, and disturb the group when it comes back.
func (e *Elector) mayStand(g Group, gone raft.ServerID, vacantFor time.Duration, reaches func(raft.ServerID) bool) bool {
	place, there := -1, 0
	for _, s := range g.Successors {
		id := raft.ServerID(s)
		if id == gone || !reaches(id) {
			continue
		}
		if id == e.Self {
			place = there
		}
		there++
	}
	return place >= 0 && 2*there > len(g.Successors) && vacantFor >= time.Duration(place)*turn
}

func (e *Elector) stand(g Group, v *vacancy) {
	pause := v.pause.Next()
	v.last, v.wait = time.Now(), pause+rand.N(pause/2) // two that split a vote must not do so again
	if err := g.Campaign(); err != nil {
		e.Logger.Debug("cannot stand for election", "group", g.Name, "error", err)
	}
}
