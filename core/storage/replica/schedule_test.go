package replica

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

var (
	firstSchedule = flag.Int64("replica-schedule", 1, "the seed of the first random schedule that a group goes through")
	schedules     = flag.Int64("replica-schedules", 2, "how many there are")
)

// schedule leads a group through random failures and changes while it is written to. Five servers run all the time; some
// of them are members.
type schedule struct {
	*members
	rng     *rand.Rand
	seed    int64
	flush   log.FlushMode
	servers []*member
	disks   map[*member]*vfs.Mem
	written chan struct{} // one element for every command that has an outcome

	// mu covers the fields below.
	mu           sync.Mutex
	running      []*Replica // in the place of its server
	acknowledged map[string]bool

	cancel  context.CancelFunc // of the change that is under way
	changed chan error
	target  []raft.ServerID
}

func newSchedule(t *testing.T, seed int64, flush log.FlushMode, configure ...func(*member)) *schedule {
	s := &schedule{
		members: &members{t: t, network: replicatest.New("a"), segment: segmentBytes, timing: replicatest.Quick},
		rng:     rand.New(rand.NewSource(seed)), seed: seed, flush: flush, disks: map[*member]*vfs.Mem{},
		written: make(chan struct{}), running: make([]*Replica, 5), acknowledged: map[string]bool{},
		target: []raft.ServerID{"a"}, changed: make(chan error, 1),
	}
	for _, id := range []raft.ServerID{"a", "b", "c", "d", "e"} {
		m := s.prepare(id)
		m.join, m.flush = id != "a", flush
		for _, f := range configure {
			f(m)
		}
		s.servers = append(s.servers, m)
		s.boot(m, vfs.NewMem())
	}
	return s
}

// boot starts a server on a disk.
func (s *schedule) boot(m *member, disk *vfs.Mem) {
	s.t.Helper()
	s.disks[m], m.fs, m.machine = disk, vfs.NewFaulty(disk, nil), &listing{}
	var err error
	if m.r, err = m.start(); err != nil {
		s.t.Fatalf("seed %d: start %s: %v", s.seed, m.id, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running[slices.Index(s.servers, m)] = m.r
}

// write has commands carried out by whoever leads, until ctx ends.
func (s *schedule) write(ctx context.Context, writer int) {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for i := 0; ctx.Err() == nil; i++ {
		command := fmt.Sprint(writer, "-", i)
		s.mu.Lock()
		at := slices.IndexFunc(s.running, func(r *Replica) bool { return r != nil && r.State() == Ready })
		var leader *Replica
		if at >= 0 {
			leader = s.running[at]
		}
		s.mu.Unlock()
		err := errStale
		if leader != nil {
			data := recordtest.Opaque(1, 1, 500, byte(i))
			_, err = leader.Execute(ctx, Proposal{Op: "append", Data: data, Extensions: []byte(command)})
		}
		if err == nil {
			s.mu.Lock()
			s.acknowledged[command] = true
			s.mu.Unlock()
		} else {
			<-tick.C
		}
		select {
		case s.written <- struct{}{}:
		case <-ctx.Done():
		}
	}
}

// heal ends cuts and full disks. Whoever lives through them goes on without a restart.
func (s *schedule) heal() {
	for _, m := range s.servers {
		s.network.Heal(m.id)
		m.fs.(*vfs.Faulty).SetHook(nil)
		if m.r.State() == Failed {
			s.t.Errorf("seed %d: %s has failed: %v", s.seed, m.id, m.r.Failure())
			s.kill(m)
		}
	}
}

func (s *schedule) any() *member { return s.servers[s.rng.Intn(len(s.servers))] }

// step does one thing to the group.
func (s *schedule) step() string {
	m := s.any()
	switch n := s.rng.Intn(23); {
	case n < 3:
		s.network.Cut(m.id)
		return "cut " + string(m.id)
	case n < 7:
		s.heal()
		return "heal"
	case n < 10:
		s.kill(m)
		return "kill " + string(m.id)
	case n < 11:
		s.kill(s.servers...)
		return "kill all"
	case n < 14:
		return s.change()
	case n < 15:
		if s.cancel != nil {
			s.cancel()
		}
		return "cancel the change"
	case n < 17:
		s.drop(m)
		return "trim " + string(m.id)
	case n < 18:
		m.fs.(*vfs.Faulty).SetHook(func(op vfs.Op) error {
			if op.Kind == vfs.OpCreate || op.Kind == vfs.OpAllocate {
				return errNoSpace
			}
			return nil
		})
		return "fill " + string(m.id)
	case n < 21:
		return s.change() + ", " + s.forceElection()
	default:
		ctx, cancel := context.WithTimeout(s.t.Context(), 50*time.Millisecond)
		defer cancel()
		_ = m.r.TransferLeadership(ctx, "")
		return "transfer from " + string(m.id)
	}
}

// forceElection makes a random voter campaign, whether the group has a leader or not.
func (s *schedule) forceElection() string {
	for _, i := range s.rng.Perm(len(s.servers)) {
		if m := s.servers[i]; slices.Contains(m.r.Members(), Member{m.id, true}) && m.r.Campaign() == nil {
			return "campaign of " + string(m.id)
		}
	}
	return "no campaign"
}

// kill takes the power from servers, and starts them again.
func (s *schedule) kill(servers ...*member) {
	for _, m := range servers {
		f := m.fs.(*vfs.Faulty)
		f.SetHook(vfs.FailFrom(f.Ops(), vfs.ErrKilled))
	}
	left := map[*member]*vfs.Mem{}
	for _, m := range servers {
		_ = errors.Join(m.r.Close(), m.log.Close()) // its disk is gone
		left[m] = s.disks[m].CrashClone(rand.New(rand.NewSource(s.rng.Int63())))
	}
	for _, m := range servers {
		s.boot(m, left[m])
	}
}

// drop removes from a member's log what its oldest snapshot includes, or from Raft alone.
func (s *schedule) drop(m *member) {
	if m.r.Snapshot() != nil {
		return
	}
	if s.rng.Intn(2) == 0 {
		_ = m.compact()
		return
	}
	oldest, _, _ := m.snapshots.Oldest()
	_ = m.r.Trim(func(limit uint64) error {
		_, err := m.log.Retain(log.Retention{MaxBytes: 8 * segmentBytes}, min(oldest, limit))
		return err
	})
}

// change has the group change its servers, unless it does so already.
func (s *schedule) change() string {
	if s.cancel != nil {
		select {
		case <-s.changed:
			s.cancel()
		default:
			return "change goes on"
		}
	}
	s.target = nil
	for _, i := range s.rng.Perm(len(s.servers))[:1+s.rng.Intn(len(s.servers))] {
		s.target = append(s.target, s.servers[i].id)
	}
	var ctx context.Context
	ctx, s.cancel = context.WithCancel(s.t.Context())
	s.changed = make(chan error, 1)
	go func(target []raft.ServerID, changed chan error) { changed <- s.keepTo(ctx, target) }(s.target, s.changed)
	return fmt.Sprint("change to ", s.target)
}

// keepTo has whoever leads change the group's servers, until they are as wanted.
func (s *schedule) keepTo(ctx context.Context, target []raft.ServerID) error {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for ctx.Err() == nil {
		s.mu.Lock()
		running := slices.Clone(s.running)
		s.mu.Unlock()
		for _, r := range running {
			if r.State() == Ready && r.SetMembers(ctx, target) == nil {
				return nil
			}
		}
		<-tick.C
	}
	return ctx.Err()
}

// leave has the servers that are no members give up what they have, as after every change that has succeeded.
func (s *schedule) leave() {
	for _, m := range s.servers {
		if slices.Contains(s.target, m.id) {
			continue
		}
		if err := m.r.Leave(); err != nil {
			s.t.Fatalf("seed %d: %s leaves: %v", s.seed, m.id, err)
		}
		_ = m.log.Close()
		m.join = true
		s.boot(m, vfs.NewMem())
	}
}

// writeWhile has three writers at work while do runs.
func (s *schedule) writeWhile(do func()) {
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	var writers sync.WaitGroup
	for w := range 3 {
		writers.Go(func() { s.write(ctx, w) })
	}
	do()
	stop()
	writers.Wait()
}

// outcomes waits for n commands.
func (s *schedule) outcomes(n int) {
	for range n {
		<-s.written
	}
}

// run goes through a number of steps, and has three servers be the members at the end.
func (s *schedule) run(steps int, step func() string) {
	for i := range steps {
		s.outcomes(5 + s.rng.Intn(60))
		did := step()
		if testing.Verbose() {
			s.t.Logf("seed %d step %d: %s", s.seed, i, did)
		}
		s.finishChange()
	}
	if s.cancel != nil {
		s.cancel()
		<-s.changed
	}
	s.heal()
	s.settle("b", "c", "d")
}

// finishChange has those leave that a change has removed, if one has ended; not always.
func (s *schedule) finishChange() {
	if s.cancel == nil {
		return
	}
	select {
	case err := <-s.changed:
		s.cancel()
		s.cancel = nil
		if err == nil && s.rng.Intn(2) == 0 {
			s.leave()
		}
	default:
	}
}

func (s *schedule) settle(target ...raft.ServerID) {
	s.target = target
	go func() { s.changed <- s.keepTo(s.t.Context(), target) }()
	for {
		select {
		case <-s.written:
		case err := <-s.changed:
			if err != nil {
				s.t.Fatal(err)
			}
			return
		}
	}
}

// compare wants the members to be equal, and to have what was acknowledged once.
func (s *schedule) compare() {
	for _, m := range s.servers {
		if slices.Contains(s.target, m.id) {
			s.all = append(s.all, m)
		}
	}
	s.expectOnce(s.acknowledged)
	leader := s.leader()
	for _, m := range s.all { // each has dropped what it has seen fit
		s.expectRecords(leader, m, max(leader.log.StartOffset(), m.log.StartOffset()))
	}
}

func (s *schedule) close() {
	for _, m := range s.servers {
		m.close(m.r)
	}
}

var errNoSpace = &os.PathError{Op: "write", Path: "data", Err: syscall.ENOSPC}

// TestRandomSchedules: whatever is cut off, killed, full, moved and dropped while commands are carried out, in the end the
// members have the same records, byte for byte, and everything that was acknowledged once.
func TestRandomSchedules(t *testing.T) {
	t.Parallel()
	for seed := *firstSchedule; seed < *firstSchedule+*schedules; seed++ {
		s := newSchedule(t, seed, log.FlushFsync)
		s.writeWhile(func() { s.run(60, s.step) })
		s.compare()
		s.close()
	}
}

// lostWithThePower takes the power from all members at once, and returns how many commands are gone that were
// acknowledged.
func lostWithThePower(t *testing.T, flush log.FlushMode) (lost int) {
	s := newSchedule(t, 1, flush)
	defer s.close()
	s.writeWhile(func() {
		s.settle("a", "b", "c")
		s.outcomes(300)
		s.kill(s.servers...)
	})
	s.all = s.servers
	s.members.write(1)
	leader := s.leader()
	have := map[string]bool{}
	for _, command := range strings.Split(leader.machine.text(), ",") {
		have[command] = true
	}
	for command := range s.acknowledged {
		if !have[command] {
			lost++
		}
	}
	return lost
}

// TestMembersLoseNothingWithThePower: what is found out about a group that acknowledges before its members have synced.
func TestMembersLoseNothingWithThePower(t *testing.T) {
	if lost := lostWithThePower(t, log.FlushFsync); lost > 0 {
		t.Errorf("%d commands are gone", lost)
	}
	if lostWithThePower(t, log.FlushRelaxed) == 0 {
		t.Error("nothing is lost without syncs: this test proves nothing")
	}
}
