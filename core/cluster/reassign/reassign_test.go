package reassign

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// election is a group with three brokers, of which "1" is the one that is tested.
type election struct {
	leader      raft.ServerID
	unreachable []raft.ServerID
	late        bool // others say at first that they reach who is gone
	known       bool // another broker knows a leader
	successors  []string
	want        bool          // this broker stands
	after       time.Duration // but not earlier than that
}

// TestElector: a broker stands for election when it is its turn, and not otherwise.
func TestElector(t *testing.T) {
	for name, e := range map[string]election{
		"a leader that serves":             {leader: "2", successors: []string{"1", "2", "3"}},
		"a leader that is gone":            {leader: "2", unreachable: []raft.ServerID{"2"}, successors: []string{"2", "1", "3"}, want: true},
		"others notice later":              {leader: "2", unreachable: []raft.ServerID{"2"}, late: true, successors: []string{"2", "1", "3"}, want: true},
		"another one is next":              {leader: "2", unreachable: []raft.ServerID{"2"}, successors: []string{"2", "3", "1"}, want: true, after: turn},
		"the next one is gone too":         {leader: "2", unreachable: []raft.ServerID{"2", "3"}, successors: []string{"2", "3", "1", "4", "5"}, want: true},
		"too few are left":                 {leader: "2", unreachable: []raft.ServerID{"2", "3"}, successors: []string{"1", "2", "3"}},
		"a new group":                      {successors: []string{"1", "2", "3"}, want: true},
		"a leader that only others know":   {known: true, successors: []string{"1", "2", "3"}},
		"a group that this one has joined": {successors: []string{"2", "3"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stood, asked, began := 0, 0, time.Now()
				elector := NewElector(Elector{
					Self: "1", Logger: slog.New(slog.DiscardHandler),
					Reachable: func(_ context.Context, id raft.ServerID) (reachable, certain bool) {
						if asked++; asked == 1 && e.late {
							return true, false
						}
						return !slices.Contains(e.unreachable, id), true
					},
					Led: func(context.Context, []string) map[string]bool { return map[string]bool{"g": e.known} },
					Groups: func(yield func(Group) bool) {
						yield(Group{
							Name: "g", Successors: e.successors, Leader: func() raft.ServerID { return e.leader },
							Campaign: func() error {
								stood++
								if time.Since(began) < e.after {
									t.Errorf("it stands after %v", time.Since(began))
								}
								e.leader = "1"
								return nil
							},
						})
					},
				})
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go elector.Run(ctx)
				elector.Notify()
				time.Sleep(time.Second) // of the bubble
				synctest.Wait()
				if (stood > 0) != e.want || stood > 1 {
					t.Errorf("it stood %d times, want it to: %v", stood, e.want)
				}
			})
		})
	}
}

// While a hundred elections end one after the other, none is begun anew; one that was lost is, afterwards.
func TestElectorWaitsWhileElectionsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lost = 100
		began, stood := time.Now(), map[int]int{}
		elector := NewElector(Elector{
			Self: "1", Logger: slog.New(slog.DiscardHandler),
			Reachable: func(_ context.Context, id raft.ServerID) (reachable, certain bool) { return id != "2", true },
			Groups: func(yield func(Group) bool) {
				for n := range lost + 1 {
					leader := raft.ServerID("2")
					if n < lost && time.Since(began) > time.Duration(n)*15*time.Millisecond || stood[n] > 1 {
						leader = "1"
					}
					yield(Group{
						Name: strconv.Itoa(n), Successors: []string{"2", "1", "3"}, Leader: func() raft.ServerID { return leader },
						Campaign: func() error { stood[n]++; return nil },
					})
				}
			},
		})
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		elector.Notify()
		elector.Run(ctx)
		for n := range lost + 1 {
			if want := 1 + n/lost; stood[n] != want {
				t.Errorf("it stood %d times in group %d, not %d", stood[n], n, want)
			}
		}
	})
}

// moved is a replica whose group is what SetMembers was told.
type moved struct {
	mu      sync.Mutex // covers the fields below
	members []raft.ServerID
	fail    error // of the next SetMembers
	led     raft.ServerID
}

func (m *moved) Members() []replica.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []replica.Member
	for _, id := range m.members {
		all = append(all, replica.Member{ID: id, Voter: true})
	}
	return all
}

func (m *moved) SetMembers(ctx context.Context, voters []raft.ServerID) error {
	if slices.Contains(voters, "lost") { // it never catches up
		<-ctx.Done()
		return ctx.Err()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.fail; err != nil {
		m.fail = nil
		return err
	}
	m.members = voters
	return nil
}

func (m *moved) leads() raft.ServerID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.led
}

func (m *moved) TransferLeadership(_ context.Context, to raft.ServerID) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.led = to
	return nil
}

// TestMover moves a partition, records that, and hands it to its preferred leader later, although each step fails at first.
func TestMover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &moved{members: []raft.ServerID{"1", "2"}, fail: errors.New("not now")}
		var mu sync.Mutex // covers assignment and proposals
		assignment := metadata.Assignment{Replicas: []string{"1", "2"}, Target: []string{"3", "1"}, Moved: 4}
		proposals := 0
		m := New(Options{
			Self: "1", Logger: slog.New(slog.DiscardHandler), Reachable: func(raft.ServerID) bool { return true },
			Led: func(yield func(Partition) bool) {
				mu.Lock()
				defer mu.Unlock()
				yield(Partition{Topic: 7, Number: 2, Name: "t/2", Assignment: assignment, Replica: r})
			},
			Refresh: func(context.Context) error { return nil },
			Propose: func(_ context.Context, c metadata.Command) (metadata.Result, error) {
				mu.Lock()
				defer mu.Unlock()
				if proposals++; proposals == 1 {
					return metadata.Result{}, errcode.New(errcode.NotLeaderOrFollower, "not now")
				}
				if done := c.(metadata.CompleteMove); done.Topic != 7 || done.Partition != 2 || done.Moved != 4 || !slices.Equal(done.Target, []string{"3", "1"}) {
					t.Errorf("proposed %+v", done)
				}
				assignment = metadata.Assignment{Replicas: assignment.Target, Moved: 5}
				return metadata.Result{}, nil
			},
		})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			m.Run(ctx)
		}()
		m.Notify()
		time.Sleep(settled) // of the bubble; the failures take a part of it
		synctest.Wait()
		if r.leads() != "" {
			t.Error("the preferred leader has it before the broker has settled")
		}
		time.Sleep(settled)
		cancel()
		<-ended
		if !slices.Equal(r.members, []raft.ServerID{"3", "1"}) || r.led != "3" || proposals != 2 {
			t.Errorf("members %s, leader %s after %d proposals", r.members, r.led, proposals)
		}
	})
}

// TestMoverAsksForTheNewest: a broker that was away leads a partition, and has metadata by which brokers are members that have
// deleted their replicas since. It adds none of them.
func TestMoverAsksForTheNewest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &moved{members: []raft.ServerID{"1"}}
		var assignment atomic.Pointer[metadata.Assignment]
		assignment.Store(&metadata.Assignment{Replicas: []string{"1", "2", "3"}})
		asked := 0
		m := New(Options{
			Self: "1", Logger: slog.New(slog.DiscardHandler), Reachable: func(raft.ServerID) bool { return true },
			Led: func(yield func(Partition) bool) {
				yield(Partition{Topic: 7, Number: 2, Name: "t/2", Assignment: *assignment.Load(), Replica: r})
			},
			Refresh: func(context.Context) error {
				if asked++; asked == 1 {
					return errors.New("nobody leads the metadata yet")
				}
				assignment.Store(&metadata.Assignment{Replicas: []string{"1"}, Moved: 2})
				return nil
			},
		})
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Minute, cancel)
		m.Run(ctx)
		if !slices.Equal(r.members, []raft.ServerID{"1"}) || asked != 2 {
			t.Errorf("members %s after %d questions", r.members, asked)
		}
	})
}

// TestMoveToALostBrokerEnds: a new replica was to be at a broker that is lost. When it is to be elsewhere, the partition moves
// there.
func TestMoveToALostBrokerEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &moved{members: []raft.ServerID{"1", "2"}}
		var assignment atomic.Pointer[metadata.Assignment]
		assignment.Store(&metadata.Assignment{Replicas: []string{"1", "2"}, Target: []string{"1", "lost"}})
		m := New(Options{
			Self: "1", Logger: slog.New(slog.DiscardHandler), Reachable: func(raft.ServerID) bool { return true },
			Led: func(yield func(Partition) bool) {
				yield(Partition{Name: "t/0", Assignment: *assignment.Load(), Replica: r})
			},
			Refresh: func(context.Context) error { return nil },
			Propose: func(_ context.Context, c metadata.Command) (metadata.Result, error) {
				assignment.Store(&metadata.Assignment{Replicas: c.(metadata.CompleteMove).Target})
				return metadata.Result{}, nil
			},
		})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			m.Run(ctx)
		}()
		m.Notify()
		synctest.Wait()
		assignment.Store(&metadata.Assignment{Replicas: []string{"1", "2"}, Target: []string{"1", "3"}})
		m.Notify()
		synctest.Wait()
		if now := assignment.Load().Replicas; !slices.Equal(now, []string{"1", "3"}) {
			t.Errorf("the replicas are at %s", now)
		}
		cancel()
		<-ended
	})
}
