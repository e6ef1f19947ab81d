package replica

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/transport"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(bothOrderers{m}) }

// bothOrderers runs the tests twice: what holds for groups of one server holds whether Raft runs there or not.
type bothOrderers struct{ *testing.M }

// raftEverywhere is whether Raft runs in groups of one server too.
var raftEverywhere bool

func (m bothOrderers) Run() int {
	if code := m.M.Run(); code != 0 || flag.Lookup("test.bench").Value.String() != "" {
		return code
	}
	const same = "Replica|Leader|Conflict|Join|Installation|Refused|Trimmed" // groups of several servers
	if err := flag.Set("test.skip", same); err != nil {
		panic(err)
	}
	raftEverywhere = true
	fmt.Println("again, with Raft in groups of one server")
	return m.M.Run()
}

// listing is a state machine that lists the commands it got. The answer to each is how many there are.
type listing struct {
	stall chan struct{} // if set, Apply waits until it is closed

	mu       sync.Mutex
	commands []string
	restored int
	passed   int
	refuse   string // the command that cannot be applied
	noMore   error  // why no snapshot can be restored
}

var errRefused = errors.New("this command cannot be applied")

func (m *listing) Apply(entries []Entry) (int, error) {
	if m.stall != nil {
		<-m.stall
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range entries {
		command := string(entries[i].Extensions)
		if command == m.refuse {
			return i, errRefused
		}
		m.commands = append(m.commands, command)
		entries[i].Answer = len(m.commands)
	}
	return len(entries), nil
}

func (m *listing) text() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Join(m.commands, ",")
}

func (m *listing) Snapshot() (io.WriterTo, error) { return strings.NewReader(m.text()), nil }

func (m *listing) Pass(entries []Entry) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.passed += len(entries)
	return nil
}

func (m *listing) Restore(r io.Reader, _ int64) error {
	b, err := io.ReadAll(r)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.noMore != nil {
		return m.noMore
	}
	m.commands = nil
	if len(b) > 0 {
		m.commands = strings.Split(string(b), ",")
	}
	m.restored++
	return err
}

// rig is what one replica keeps over restarts.
type rig struct {
	t        testing.TB
	id       raft.ServerID
	fs       vfs.FS
	stable   raft.StableStore
	machine  *listing
	connect  func(group string) group.Transport
	timing   group.Timing
	founders []raft.ServerID
	join     bool
	alone    bool  // Options.ApplyAlone
	raft     bool  // Raft runs from the start, whatever servers there are
	segment  int64 // size of the log's segments; 0: the default
	flush    log.FlushMode
	onChange func(State)
	catchUp  func(context.Context, int) error
	store    func(*log.Log, []*raft.Log) error // stands before the log's StoreLogs; may be nil

	replica   *Replica // set before it starts
	log       *log.Log
	snapshots *snapshot.Store
}

func newRig(t testing.TB, fsys vfs.FS) *rig {
	return &rig{
		t: t, id: "1", fs: fsys, raft: raftEverywhere, stable: raft.NewInmemStore(), machine: &listing{},
		connect: func(string) group.Transport { return transport.NewLocal("1") },
	}
}

// start starts a replica on the rig's files, with the rig's state machine, which begins empty.
func (r *rig) start() (*Replica, error) {
	r.t.Helper()
	replica, err := New(Options{
		Name: "partition orders/0", Group: "orders", ID: r.id, Transport: r.connect, Machine: r.machine,
		Timing: r.timing, OnChange: r.onChange, CatchUp: r.catchUp,
		Founders: r.founders, Join: r.join, ApplyAlone: r.alone,
	})
	if err != nil {
		r.t.Fatal(err)
	}
	r.replica = replica
	replica.needsRaft.Store(r.raft)
	if r.log, r.snapshots, err = r.openStores(replica.Fail); err != nil {
		r.t.Fatal(err)
	}
	var entries Log = r.log
	if r.store != nil {
		entries = interceptedLog{r.log, r.store}
	}
	if err := replica.Start(Stores{Log: entries, Stable: r.stable, Snapshots: r.snapshots}); err != nil {
		return nil, errors.Join(err, r.log.Close())
	}
	return replica, nil
}

// interceptedLog is a log whose entries go through a function first.
type interceptedLog struct {
	*log.Log
	store func(*log.Log, []*raft.Log) error
}

func (l interceptedLog) StoreLogs(entries []*raft.Log) error { return l.store(l.Log, entries) }

func (l interceptedLog) StoreUnsynced(entries []*raft.Log) (bool, error) {
	return false, l.StoreLogs(entries)
}

func (r *rig) openStores(onFailed func(error)) (*log.Log, *snapshot.Store, error) {
	l, err := log.Open(r.fs, "data", log.Options{OnFailed: onFailed, SegmentBytes: r.segment, Flush: r.flush})
	if err != nil {
		return nil, nil, err
	}
	s, err := snapshot.Open(r.fs, "data/snapshots", snapshot.Options{Retain: 2})
	if err != nil {
		return nil, nil, errors.Join(err, l.Close())
	}
	return l, s, nil
}

// open starts a replica and waits until it is ready.
func (r *rig) open() *Replica {
	r.t.Helper()
	replica, err := r.start()
	if err == nil {
		err = replica.WaitReady(r.t.Context())
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return replica
}

func (r *rig) close(replica *Replica) {
	r.t.Helper()
	if err := errors.Join(replica.Close(), r.log.Close()); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) reopen(replica *Replica) *Replica {
	r.t.Helper()
	r.close(replica)
	r.machine = &listing{}
	return r.open()
}

// execute lets a replica carry out a command.
func execute(t testing.TB, r *Replica, command string) int {
	t.Helper()
	answer, err := r.Execute(t.Context(), Proposal{Op: "append", Extensions: []byte(command)})
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return answer.(int)
}

func wantCode(t testing.TB, err error, code errcode.Code) {
	t.Helper()
	if !errcode.Is(err, code) {
		t.Fatalf("error %v; want %v", err, code)
	}
}

// wait polls for what Raft does by its own timers.
func wait(t testing.TB, what string, done func() bool) {
	t.Helper()
	replicatest.Await(t, what, done)
}

// members are the replicas of one group.
type members struct {
	t       *testing.T
	network *replicatest.Network
	all     []*member
	segment int64 // of all logs; 0: the default
	timing  group.Timing
	written int // commands of write
}

type member struct {
	*rig
	r *Replica
}

// startThree starts a group of three voters, a, b and c. One of them leads, and all have applied that.
func startThree(t *testing.T) *members {
	t.Helper()
	ms := &members{t: t, network: replicatest.New("a", "b", "c"), timing: replicatest.Timing}
	for _, id := range []raft.ServerID{"a", "b", "c"} {
		ms.found(id)
	}
	ms.begin()
	return ms
}

// found starts a member that founds the group with the others.
func (ms *members) found(id raft.ServerID) *member {
	ms.t.Helper()
	m := ms.prepare(id)
	m.founders = ms.network.Founders(id)
	ms.add(m)
	return m
}

// prepare makes a member with empty stores.
func (ms *members) prepare(id raft.ServerID) *member {
	m := &member{rig: newRig(ms.t, vfs.NewMem())}
	m.id, m.connect, m.timing, m.segment = id, ms.network.Transport(id), ms.timing, ms.segment
	return m
}

// add starts a member.
func (ms *members) add(m *member) {
	ms.t.Helper()
	var err error
	if m.r, err = m.start(); err != nil {
		ms.t.Fatal(err)
	}
	ms.t.Cleanup(func() {
		m.release()
		m.close(m.r)
	})
	ms.all = append(ms.all, m)
}

// stop ends a member, which add, or startAgain, may start again.
func (ms *members) stop(m *member) {
	ms.t.Helper()
	m.close(m.r)
	ms.all = slices.DeleteFunc(ms.all, func(o *member) bool { return o == m })
}

// startAgain starts a member that was stopped. It begins with an empty state machine.
func (ms *members) startAgain(m *member) {
	ms.t.Helper()
	var err error
	m.machine = &listing{}
	if m.r, err = m.start(); err != nil {
		ms.t.Fatal(err)
	}
	ms.all = append(ms.all, m)
}

// begin commits a first command. All have applied it when it returns.
func (ms *members) begin() {
	ms.t.Helper()
	wait(ms.t, "the first command", func() bool {
		_, err := ms.leader().r.Execute(ms.t.Context(), Proposal{Op: "append", Extensions: []byte("begin")})
		return err == nil
	})
	for _, m := range ms.all {
		wait(ms.t, "all have begun", func() bool { return m.machine.text() == "begin" })
	}
}

// release ends a stall.
func (r *rig) release() {
	if r.machine.stall != nil {
		select {
		case <-r.machine.stall:
		default:
			close(r.machine.stall)
		}
	}
}

// leader waits for a member that is ready.
func (ms *members) leader() *member {
	ms.t.Helper()
	var leader *member
	wait(ms.t, "a leader", func() bool {
		for _, m := range ms.all {
			if m.r.State() == Ready {
				leader = m
			}
		}
		return leader != nil
	})
	return leader
}

// follower is a member that does not lead.
func (ms *members) follower() *member {
	ms.t.Helper()
	leader := ms.leader()
	return ms.all[slices.IndexFunc(ms.all, func(m *member) bool { return m != leader })]
}

// elect makes a member the leader, if it has all that was committed. It may not be ready yet.
func (ms *members) elect(m *member) {
	ms.t.Helper()
	ms.network.Elect(ms.t, m.id, func() bool { s := m.r.State(); return s == CatchingUp || s == Ready })
}
