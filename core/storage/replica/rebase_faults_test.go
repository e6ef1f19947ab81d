package replica

import (
	"bytes"
	"errors"
	"io"
	"math"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestRaftThatIsRenewedGetsNothing: between the new base and the new Raft the old one gets nothing of the log, and
// does not take that for a failure.
func TestRaftThatIsRenewedGetsNothing(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.raft = true
	renewed, connect := make(chan struct{}), r.connect
	r.connect = func(name string) group.Transport {
		if r.snapshots != nil && r.log.StartOffset() > 0 {
			<-renewed
		}
		return connect(name)
	}
	p := r.open()
	defer r.close(p)
	execute(t, p, "a")
	instance := p.raft.Load()
	served := &snapshots{Snapshots: r.snapshots, log: r.log, r: p}
	served.runs.Store(true)
	h := baseHeader{base: base{index: instance.LastIndex(), term: 1, offset: 9}, state: instance.LastIndex()}
	configuration := instance.GetConfiguration().Configuration()
	p.applied.Store(h.index - 1) // as if the last entry were not committed
	sink, err := served.Create(raft.SnapshotVersionMax, h.index, h.term, configuration, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write(append(h.encode(), "b"...)); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); !errors.Is(err, errRenewed) {
		t.Fatalf("got %v", err)
	}
	gate := storeGate{Log: r.log, r: p}
	var entry raft.Log
	if get, store := gate.GetLog(1, &entry), gate.StoreLogs([]*raft.Log{{Index: 1}}); get != raft.ErrLogNotFound || store == nil {
		t.Errorf("the log answers %v and %v", get, store)
	}
	wait(t, "the old Raft has ended", func() bool { return p.State() == Follower })
	close(renewed)
	if err := p.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	execute(t, p, "c")
	if r.machine.text() != "b,c" {
		t.Errorf("the state is %q", r.machine.text())
	}
}

// TestNothingIsTrimmedThatRaftReadsAgain: a replica is past a snapshot that it takes, and has newer ones of its
// own. Its owner must not drop what lies between before Raft has read it once more.
func TestNothingIsTrimmedThatRaftReadsAgain(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	for range 5 {
		execute(t, p, "x")
	}
	last, err := r.log.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	var entry raft.Log
	if err := r.log.GetLog(last-3, &entry); err != nil {
		t.Fatal(err)
	}
	expect := func(when string, want uint64) {
		t.Helper()
		if err := p.Trim(func(limit uint64) error {
			if limit != want {
				t.Errorf("%s entries up to %d may be dropped, want %d", when, limit, want)
			}
			return nil
		}); err != nil {
			t.Error(err)
		}
	}
	served := &snapshots{Snapshots: r.snapshots, log: r.log, r: p}
	served.runs.Store(true)
	raftsMachine := &fsm{r: p, index: last - 1}
	h := baseHeader{base: base{index: entry.Index, term: entry.Term}, state: entry.Index + 1}
	begin := func() raft.SnapshotSink {
		t.Helper()
		sink, err := served.Create(raft.SnapshotVersionMax, h.index, h.term, raft.Configuration{}, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := sink.Write(append(h.encode(), "x"...)); err != nil {
			t.Fatal(err)
		}
		return sink
	}
	expect("at first", math.MaxUint64)
	sink := begin()
	expect("while it comes", h.index)
	raftsMachine.ApplyBatch(commands(last, "y")) // what Raft had handed over before
	expect("before it is restored", h.index)
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	_, data, err := served.Open(sink.ID())
	if err != nil {
		t.Fatal(err)
	}
	if err := raftsMachine.Restore(data); err != nil {
		t.Fatal(err)
	}
	expect("restored", h.index)
	raftsMachine.ApplyBatch(commands(h.index+1, "x", "x"))
	expect("half way", h.index)
	raftsMachine.ApplyBatch(commands(last, "y"))
	expect("at the end", math.MaxUint64)
	if err := begin().Cancel(); err != nil {
		t.Fatal(err)
	}
	raftsMachine.ApplyBatch(commands(last+1, "z"))
	expect("after one that was given up", math.MaxUint64)
}

// TestSnapshotsThatAreRefused: nothing changes on a replica that cannot use what it gets.
func TestSnapshotsThatAreRefused(t *testing.T) {
	ms := startMembers(t, "a", "b", "c")
	ms.write(60)
	leader, c := ms.trim(), ms.follower()
	ms.expectEqual(leader, c)
	had, _, _ := c.snapshots.Newest() // it may have lagged while the leader dropped entries
	index, term, offset := leader.log.Base()
	send := func(h baseHeader, data []byte) error {
		meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: h.index, Term: h.term, Size: int64(len(data))}
		meta.Configuration = leader.r.raft.Load().GetConfiguration().Configuration()
		return ms.network.Install(leader.id, c.id, requestOf(leader, meta), bytes.NewReader(data))
	}
	good := baseHeader{base: base{index, term, offset}, state: index + 1}
	other := good
	other.term++
	elsewhere := good
	elsewhere.index++
	last, err := c.log.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	wait(t, "it has applied all", func() bool { return c.r.applied.Load() == last })
	latest := baseHeader{base: base{last, term + 1, c.log.EndOffset()}, state: last}
	for name, err := range map[string]error{
		"no header":          send(good, []byte("begin")),
		"nothing":            send(good, nil),
		"of another place":   send(good, elsewhere.encode()),
		"with another past":  send(other, other.encode()),
		"with another end":   send(latest, latest.encode()),
		"of a newer version": send(good, bytes.Replace(good.encode(), []byte("WMBASE01"), []byte("WMBASE02"), 1)),
	} {
		if err == nil {
			t.Errorf("a snapshot %s is taken", name)
		}
	}
	if has, _, _ := c.snapshots.Newest(); has != had {
		t.Errorf("it has a snapshot at %d", has)
	}
	ms.write(3)
	ms.expectEqual(leader, c)
}

// TestFailedRestoreEndsTheGroup: the log begins after what the state machine has. Nothing panics, the others go
// on, and a version that can read the snapshot finds it.
func TestFailedRestoreEndsTheGroup(t *testing.T) {
	ms := startMembers(t, "a", "b", "c")
	ms.write(20)
	c := ms.follower()
	ms.expectEqual(ms.leader(), c)
	ms.network.Cut(c.id)
	ms.write(60)
	leader := ms.trim()
	c.machine.mu.Lock()
	c.machine.noMore = errors.New("a state of a newer version")
	c.machine.mu.Unlock()
	ms.network.Heal(c.id)
	wait(t, "c fails", func() bool { return c.r.State() == Failed })
	if err := c.r.Failure(); !errors.Is(err, c.machine.noMore) || !errcode.Is(err, errcode.StorageFailed) {
		t.Errorf("got %v", err)
	}
	// Until Raft has ended it must neither apply nor store what lies after the gap.
	gate := storeGate{Log: c.log, r: c.r}
	var entry raft.Log
	if get, store := gate.GetLog(1, &entry), gate.StoreLogs([]*raft.Log{{Index: 1}}); get != errUnrestored || store != errUnrestored { //nolint:errorlint // these very values
		t.Errorf("the log answers %v and %v", get, store)
	}
	ms.write(3)
	ms.stop(c)
	ms.startAgain(c)
	ms.expectEqual(leader, c)
}

// TestReconcileRefusesALogThatDoesNotFit: what is no interrupted installation is damage.
func TestReconcileRefusesALogThatDoesNotFit(t *testing.T) {
	m := &member{rig: newRig(t, vfs.NewMem())}
	p := m.open()
	execute(t, p, "a")
	m.close(p)
	start := func(index uint64) error {
		t.Helper()
		l, err := log.Open(m.fs, "data", log.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(l.Reset(index, 2, 1), l.Close()); err != nil {
			t.Fatal(err)
		}
		p, err := m.start()
		if err == nil {
			m.close(p)
		}
		return err
	}
	newest, _, _ := m.snapshots.Newest()
	if err := start(newest - 1); !errors.Is(err, ErrLogShort) {
		t.Errorf("a log that ends before the newest snapshot: %v", err)
	}
	if err := start(newest + 1); !errors.Is(err, group.ErrHistoryGap) {
		t.Errorf("a log that begins after the newest snapshot: %v", err)
	}
	if err := start(newest); err != nil { // as after the entries that followed it were truncated
		t.Errorf("a log that begins, and ends, at the newest snapshot: %v", err)
	}
}

// TestStateAheadOfTheLog: the state machine as Raft drives it after a restore.
func TestStateAheadOfTheLog(t *testing.T) {
	m := &listing{}
	f := driven(t, m)
	restore := func(base, state uint64, commands string) {
		t.Helper()
		h := baseHeader{base: baseAt(base), state: state}
		if err := f.Restore(io.NopCloser(strings.NewReader(string(h.encode()) + commands))); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(text string, passed int, mayTake bool) {
		t.Helper()
		_, err := f.Snapshot()
		if m.text() != text || m.passed != passed || errors.Is(err, raft.ErrNothingNewToSnapshot) == mayTake {
			t.Errorf("state %q, %d passed, snapshot: %v; want %q, %d, %v", m.text(), m.passed, err, text, passed, mayTake)
		}
	}
	f.ApplyBatch(commands(1, "1", "2"))
	restore(3, 5, "1,2,3,4,5")
	expect("1,2,3,4,5", 0, false)
	f.ApplyBatch(commands(4, "4"))
	expect("1,2,3,4,5", 1, false)
	f.ApplyBatch(commands(5, "5", "6"))
	expect("1,2,3,4,5,6", 2, true)
	restore(2, 5, "1,2,3,4,5") // it has more already
	expect("1,2,3,4,5,6", 2, false)
	f.ApplyBatch(commands(3, "3", "4", "5", "6", "7"))
	expect("1,2,3,4,5,6,7", 6, true)
}

func baseAt(index uint64) base { return base{index: index, term: 1} }

// TestRemovedEntryIsNotApplied: the log answers without a term for entries that it had before a truncation.
func TestRemovedEntryIsNotApplied(t *testing.T) {
	m := &listing{}
	f := driven(t, m)
	if answers := f.ApplyBatch([]*raft.Log{{Index: 1, Type: raft.LogCommand}}); answers[0] != any(errNotApplied) {
		t.Errorf("it is answered with %v", answers[0])
	}
	if m.text() != "" || !errors.Is(f.r.Failure(), errRemoved) {
		t.Errorf("the state is %q, the failure %v", m.text(), f.r.Failure())
	}
}

// TestSnapshotInPlaceOfTheLastApplied: another entry than the newest that was applied cannot be committed.
func TestSnapshotInPlaceOfTheLastApplied(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	execute(t, p, "a")
	served := &snapshots{Snapshots: r.snapshots, log: r.log, r: p}
	served.runs.Store(true)
	h := baseHeader{base: base{index: p.applied.Load(), term: 99}, state: p.applied.Load()}
	sink, err := served.Create(raft.SnapshotVersionMax, h.index, h.term, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write(h.encode()); !errors.Is(err, errPast) {
		t.Errorf("got %v", err)
	}
	if err := sink.Cancel(); err != nil {
		t.Error(err)
	}
}
