// Package reassign brings the replicas of partitions to the brokers that the metadata names. The leader of a partition
// changes the members of its group, and says in the metadata when that is complete: a Mover. Where replicas are to be is
// decided by the broker that leads the metadata: a Balancer.
package reassign

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica"
)

const (
	// maxMoves bounds the partitions whose members one broker changes at a time: each copies a log.
	maxMoves = 4
	// lookEvery is how often is looked for what nobody announces, as a move that has failed.
	lookEvery = 2 * time.Second
	// failurePause is how long a partition is left alone after a failure.
	failurePause = 2 * time.Second
	// settled is how long a broker leads a partition before it hands it to the preferred leader: after a failure that one
	// may come and go.
	settled = 10 * time.Second
)

// Replica is this broker's replica of a partition. Its methods are those of partition.Partition.
type Replica interface {
	Members() []replica.Member
	SetMembers(ctx context.Context, voters []raft.ServerID) error
	TransferLeadership(ctx context.Context, to raft.ServerID) error
}

// Partition is a partition that this broker leads.
type Partition struct {
	Topic      metadata.TopicID
	Number     int32
	Name       string // topic/partition
	Assignment metadata.Assignment
	Replica    Replica
}

func (p Partition) key() key { return key{p.Topic, p.Number} }

type key struct {
	topic  metadata.TopicID
	number int32
}

// Propose changes the metadata.
type Propose func(context.Context, metadata.Command) (metadata.Result, error)

// Options of a Mover. All but InMaintenance are required.
type Options struct {
	// Self is this broker.
	Self raft.ServerID
	// Led yields the partitions that this broker leads just now, if their assignment names brokers.
	Led func(yield func(Partition) bool)
	// Reachable reports whether another broker answers and can write.
	Reachable func(raft.ServerID) bool
	// InMaintenance reports whether a broker is in maintenance mode, and is therefore not to lead.
	InMaintenance func(raft.ServerID) bool
	// Refresh returns when the assignments of Led are the newest.
	Refresh func(context.Context) error
	Propose Propose
	Logger  *slog.Logger
}

// Mover changes the members of groups that this broker leads. Run does the work; Notify may be called by anybody.
type Mover struct {
	Options
	due     chan struct{}
	busy    map[key]job
	since   map[key]time.Time // when Run saw first that this broker leads, of those that another is preferred for
	ended   chan key
	working sync.WaitGroup
}

// job is work on a partition that is under way.
type job struct {
	wanted []string // brokers that are to have replicas, as when it began
	stop   context.CancelFunc
}

// New makes a mover that does not run yet.
func New(o Options) *Mover {
	if o.InMaintenance == nil {
		o.InMaintenance = func(raft.ServerID) bool { return false }
	}
	return &Mover{Options: o, due: make(chan struct{}, 1), ended: make(chan key), busy: map[key]job{}, since: map[key]time.Time{}}
}

// Notify says that the metadata or a leadership has changed. It does not block.
func (m *Mover) Notify() {
	select {
	case m.due <- struct{}{}:
	default: // Run will look
	}
}

// Run works until ctx ends.
func (m *Mover) Run(ctx context.Context) {
	defer m.working.Wait()
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-m.due:
		case <-tick.C:
		case k := <-m.ended:
			delete(m.busy, k)
		case <-ctx.Done():
			return
		}
		m.look(ctx)
	}
}

// look starts what is to be done, as far as that may run at a time. It ends what is to be done no longer: that may wait for a
// broker which is lost, and was to have a replica.
func (m *Mover) look(ctx context.Context) {
	led := map[key]bool{}
	for p, slots := range m.byUrgency {
		led[p.key()] = true
		if j, busy := m.busy[p.key()]; busy && !slices.Equal(j.wanted, p.Assignment.Wanted()) {
			j.stop()
			continue
		} else if busy || len(m.busy) >= slots {
			continue
		}
		if work := m.next(p); work != nil {
			working, stop := context.WithCancel(ctx)
			m.busy[p.key()] = job{p.Assignment.Wanted(), stop}
			m.working.Go(func() {
				defer stop()
				if !work(working, p) {
					pause(working, failurePause)
				}
				select {
				case m.ended <- p.key():
				case <-ctx.Done():
				}
			})
		}
	}
	for k := range m.since {
		if !led[k] {
			delete(m.since, k)
		}
	}
}

// byUrgency yields the led partitions, each with the number of jobs beside which it may still start one. Moves that
// restore a missing copy come first, and need not wait for other moves to end.
func (m *Mover) byUrgency(yield func(p Partition, slots int) bool) {
	var others []Partition
	for p := range m.Led {
		urgent := p.Assignment.Target != nil && slices.ContainsFunc(p.Assignment.Replicas, func(id string) bool {
			return id != string(m.Self) && !m.Reachable(raft.ServerID(id))
		})
		if !urgent {
			others = append(others, p)
		} else if !yield(p, 2*maxMoves) {
			return
		}
	}
	for _, p := range others {
		if !yield(p, maxMoves) {
			return
		}
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// next is what a partition needs, nil for nothing. What it returns reports whether that is done.
func (m *Mover) next(p Partition) func(context.Context, Partition) bool {
	wanted := p.Assignment.Wanted()
	switch {
	case p.Assignment.Target != nil || !sameMembers(p.Replica.Members(), wanted): // as isWrong
		return m.move
	case wanted[0] == string(m.Self) || !m.Reachable(raft.ServerID(wanted[0])) || m.InMaintenance(raft.ServerID(wanted[0])):
		delete(m.since, p.key())
		return nil
	}
	since, ok := m.since[p.key()]
	if !ok {
		m.since[p.key()] = time.Now()
		return nil
	}
	if time.Since(since) < settled {
		return nil
	}
	delete(m.since, p.key()) // if it fails, it is tried again after as long
	return m.handOver
}

// move changes the members of a partition's group, and says so. Every step may be the last before a failure: the leader
// that there is then goes on from what it finds.
func (m *Mover) move(ctx context.Context, p Partition) bool {
	if err := m.Refresh(ctx); err != nil {
		return false
	}
	p, wrong := m.isWrong(p)
	if !wrong {
		return true
	}
	logger := m.Logger.With("partition", p.Name, "to", p.Assignment.Wanted())
	voters := servers(p.Assignment.Wanted())
	if m.InMaintenance(voters[0]) { // a leader that leaves hands over to the first voter that has caught up
		voters = append(voters[1:], voters[0])
	}
	err := p.Replica.SetMembers(ctx, voters)
	switch {
	case errcode.Is(err, errcode.NotLeaderOrFollower):
		return true // another broker leads the partition now, and goes on
	case err != nil && ctx.Err() == nil:
		logger.Warn("replica reassignment is incomplete; retrying", "error", err)
	}
	if err != nil || p.Assignment.Target == nil {
		return err == nil
	}
	_, err = m.Propose(ctx, metadata.CompleteMove{
		Topic: p.Topic, Partition: p.Number, Target: p.Assignment.Target, Moved: p.Assignment.Moved,
	})
	switch {
	case err == nil:
		logger.Info("replica reassignment completed", "from", p.Assignment.Replicas)
	case ctx.Err() == nil:
		logger.Warn("cannot record a completed replica reassignment; retrying", "error", err)
	}
	return err == nil
}

// isWrong reports whether the members of a partition's group are to change, by the metadata as it is now. A broker that was away
// may have begun by what was so before: the brokers that it would add again may have deleted their replicas since, and would
// count as members that have everything.
func (m *Mover) isWrong(p Partition) (now Partition, wrong bool) {
	for now := range m.Led {
		if now.key() == p.key() {
			return now, now.Assignment.Target != nil || !sameMembers(now.Replica.Members(), now.Assignment.Wanted())
		}
	}
	return p, false
}

// handOver makes the preferred leader the leader.
func (m *Mover) handOver(ctx context.Context, p Partition) bool {
	to := p.Assignment.Wanted()[0]
	attempt, cancel := context.WithTimeout(ctx, settled) // one that lags must not occupy a job for long
	defer cancel()
	err := p.Replica.TransferLeadership(attempt, raft.ServerID(to))
	if err != nil && ctx.Err() == nil {
		m.Logger.Warn("cannot transfer partition leadership; retrying", "partition", p.Name, "preferred", to, "error", err)
	}
	return err == nil
}

func servers(ids []string) []raft.ServerID {
	list := make([]raft.ServerID, len(ids))
	for i, id := range ids {
		list[i] = raft.ServerID(id)
	}
	return list
}

// sameMembers reports whether the members of a group are the brokers that are wanted, in any order, and all of them vote.
func sameMembers(members []replica.Member, wanted []string) bool {
	return len(members) == len(wanted) && !slices.ContainsFunc(members, func(m replica.Member) bool {
		return !m.Voter || !slices.Contains(wanted, string(m.ID))
	})
}
