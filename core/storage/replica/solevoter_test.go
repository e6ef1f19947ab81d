package replica

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// propose hands a command over, whose outcome is to be waited for.
func propose(t testing.TB, p *Replica, command string) Future {
	t.Helper()
	l, err := p.Lead("append")
	if err != nil {
		t.Fatal(err)
	}
	f, err := p.Propose(l, Proposal{Op: "append", Extensions: []byte(command)})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// TestStoresAreRafts: at every moment the stores hold what Raft would have left, whoever orders the entries.
func TestStoresAreRafts(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	var last uint64 // term
	r.store = func(l *log.Log, entries []*raft.Log) error {
		term, err := r.stable.GetUint64([]byte("CurrentTerm"))
		voted, err2 := r.stable.GetUint64([]byte("LastVoteTerm"))
		candidate, err3 := r.stable.Get([]byte("LastVoteCand"))
		for _, e := range entries {
			if err := errors.Join(err, err2, err3); err != nil || e.Term != term || voted != term || string(candidate) != "1" {
				t.Errorf("an entry of term %d is stored in term %d, after a vote for %q in term %d, %v", e.Term, term, candidate, voted, err)
			}
			if e.Term != last && e.Type != raft.LogNoop || e.AppendedAt.IsZero() {
				t.Errorf("term %d begins with %v, appended at %v", e.Term, e.Type, e.AppendedAt)
			}
			last = e.Term
		}
		return l.StoreLogs(entries)
	}
	p := r.open()
	for term := uint64(2); term < 5; term++ {
		for range 3 {
			execute(t, p, "x")
		}
		if last != term {
			t.Errorf("the entries are of term %d, want %d", last, term)
		}
		p = r.reopen(p)
	}
	r.close(p)
}

// TestNothingFollowsWhatWasNotStored: what was proposed after an entry may rest on it. If that could not be stored, for
// want of space, nothing is stored that was proposed before this was known, and the next leadership is another one.
func TestNothingFollowsWhatWasNotStored(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.timing.Heartbeat, r.timing.Election, r.timing.Lease = 1e7, 1e7, 1e7 // until Raft stands for election again
	var p *Replica
	var full atomic.Bool
	var dependent Future
	r.store = func(l *log.Log, entries []*raft.Log) error {
		if !full.Swap(false) {
			return l.StoreLogs(entries)
		}
		dependent = propose(t, p, "dependent")
		return fmt.Errorf("no space: %w", syscall.ENOSPC)
	}
	p = r.open()
	defer r.close(p)
	execute(t, p, "a")
	before, err := p.Lead("append")
	if err != nil {
		t.Fatal(err)
	}
	full.Store(true)
	_, err = propose(t, p, "b").Wait()
	wantCode(t, err, errcode.DiskFull)
	_, err = dependent.Wait()
	wantCode(t, err, errcode.NotLeaderOrFollower)
	if err := p.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Propose(before, Proposal{Op: "append"}); !errcode.Is(err, errcode.NotLeaderOrFollower) {
		t.Errorf("what was checked before is proposed: %v", err)
	}
	execute(t, p, "c")
	if r.machine.text() != "a,c" {
		t.Errorf("the state is %q", r.machine.text())
	}
}

// fullStable refuses the writes of one key for lack of space.
type fullStable struct {
	raft.StableStore
	key atomic.Value
}

func (s *fullStable) Set(key, value []byte) error {
	if s.key.Load() == string(key) {
		return syscall.ENOSPC
	}
	return s.StableStore.Set(key, value)
}

func (s *fullStable) SetUint64(key []byte, value uint64) error {
	if s.key.Load() == string(key) {
		return syscall.ENOSPC
	}
	return s.StableStore.SetUint64(key, value)
}

func TestFirstEntryOnAFullDiskFailsNoReplica(t *testing.T) {
	for _, key := range []string{"CurrentTerm", "LastVoteCand"} {
		r := newRig(t, vfs.NewMem())
		stable := &fullStable{StableStore: r.stable}
		r.raft, r.stable = false, stable
		p := r.open()
		announced := SoleTerm(p)
		stable.key.Store(key)
		for range 2 {
			_, err := propose(t, p, "refused").Wait()
			wantCode(t, err, errcode.DiskFull)
			if err := p.WaitReady(t.Context()); err != nil {
				t.Fatalf("%s: %v", key, err)
			}
		}
		stable.key.Store("")
		execute(t, p, "a")
		var last raft.Log
		index, _ := r.log.LastIndex()
		if err := r.log.GetLog(index, &last); err != nil || last.Term != announced || r.machine.text() != "a" {
			t.Errorf("%s: the state is %q in term %d, want term %d; %v", key, r.machine.text(), last.Term, announced, err)
		}
		r.close(p)
	}
}

// TestNobodyWorksForOthersTwice: who has stored its own entry, and what came with it, is done, however many follow.
func TestNobodyWorksForOthersTwice(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.raft = false
	calls, proceed := make(chan int), make(chan struct{})
	var watched atomic.Bool
	r.store = func(l *log.Log, entries []*raft.Log) error {
		if watched.Load() {
			calls <- len(entries)
			<-proceed
		}
		return l.StoreLogs(entries)
	}
	p := r.open()
	defer r.close(p)
	execute(t, p, "begun")
	watched.Store(true)
	answers := make(chan any, 4)
	send := func(command string) {
		f := propose(t, p, command)
		go func() {
			answer, err := f.Wait()
			answers <- errors.Join(err, map[bool]error{true: fmt.Errorf("answered with %v", answer)}[answer == nil])
		}()
	}
	send("first")
	if n := <-calls; n != 1 {
		t.Errorf("%d entries are stored", n)
	}
	for _, command := range []string{"second", "third", "fourth"} {
		send(command)
	}
	proceed <- struct{}{}
	if n := <-calls; n != 3 {
		t.Errorf("%d entries are stored by one call, want those that came meanwhile", n)
	}
	if err := <-answers; err != nil { // the second call has not returned
		t.Error(err)
	}
	watched.Store(false)
	proceed <- struct{}{}
	for range 3 {
		if err := <-answers; err != nil {
			t.Error(err)
		}
	}
	if got := r.machine.text(); got != "begun,first,second,third,fourth" {
		t.Errorf("the state is %q", got)
	}
}

// panicking is a state machine with a bug.
type panicking struct{ listing }

func (*panicking) Apply([]Entry) (int, error) { panic("a bug") }

// TestPanicOfTheStateMachine: it ends the replica, and neither the process nor the answers to others.
func TestPanicOfTheStateMachine(t *testing.T) {
	f := driven(t, &panicking{})
	if answers := f.ApplyBatch(commands(1, "a", "b")); answers[0] != any(errNotApplied) || answers[1] != any(errNotApplied) {
		t.Errorf("answered with %v", answers)
	}
	if err := f.r.Failure(); !errors.Is(err, errPanic) || !strings.Contains(err.Error(), "a bug") {
		t.Errorf("the failure is %v", err)
	}
}

// TestPanicOfTheLogEndsTheProcess although the goroutine of a request has met it, whose server recovers.
func TestPanicOfTheLogEndsTheProcess(t *testing.T) {
	const variable = "WASMILL_TEST_PANIC"
	if os.Getenv(variable) == "" {
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), variable+"=1")
		if out, err := again.CombinedOutput(); err == nil || !strings.Contains(string(out), "panic: the log has a bug") {
			t.Errorf("the process ended with %v and wrote %s", err, out)
		}
		return
	}
	r := newRig(t, vfs.NewMem())
	r.store = func(*log.Log, []*raft.Log) error { panic("the log has a bug") }
	p := r.open()
	defer func() { _ = recover() }()
	execute(t, p, "a")
}

// TestIdleReplicaHasNoGoroutines, unless Raft runs: a broker has thousands of partitions.
func TestIdleReplicaHasNoGoroutines(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.raft = false
	before := runtime.NumGoroutine()
	p := r.open()
	defer r.close(p)
	execute(t, p, "a")
	wait(t, "all goroutines have ended", func() bool { return runtime.NumGoroutine() <= before })
}
