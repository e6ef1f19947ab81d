package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

var quiet = slog.New(slog.DiscardHandler)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// machine is where a broker runs.
type machine struct {
	id, dir string
	peer    broker.PeerOptions
}

func newMachine(t *testing.T, id string) *machine {
	ln := must(net.Listen("tcp", peertest.FreeAddress(t)))
	t.Cleanup(func() { ln.Close() })
	return &machine{id, t.TempDir(), broker.PeerOptions{Listener: ln, Address: ln.Addr().String()}}
}

func (m *machine) open(t *testing.T) *broker.Broker {
	return must(broker.Open(t.Context(), broker.Options{
		DataDir: m.dir, BrokerID: m.id, Advertise: "http://" + m.peer.Address, Logger: quiet, Peer: m.peer,
	}))
}

// copy returns another machine with the same data.
func (m *machine) copy(t *testing.T) *machine {
	other := newMachine(t, m.id)
	for _, name := range []string{"metadata", "partitions"} {
		check(os.CopyFS(filepath.Join(other.dir, name), os.DirFS(filepath.Join(m.dir, name))))
	}
	for _, name := range []string{"wasmill.json", "stable.db"} {
		check(copyFile(vfs.OS(), filepath.Join(m.dir, name), filepath.Join(other.dir, name)))
	}
	return other
}

func (m *machine) recover(ctx context.Context, fsys vfs.FS, request Request, others ...*machine) error {
	dir, err := datadir.Open(fsys, m.dir, "test", "")
	if err != nil {
		return err
	}
	defer dir.Close()
	return Run(ctx, Options{
		Request: request, FS: fsys, Dir: dir, Peer: m.peer, Advertise: "http://" + m.peer.Address,
		IsEmpty: func(context.Context, string) bool { return true }, Report: io.Discard, Logger: quiet,
		Discover: func(context.Context) map[string]string {
			addresses := map[string]string{}
			for _, other := range others {
				addresses[other.id] = other.peer.Address
			}
			return addresses
		},
	})
}

// join makes the machine a member of a broker's cluster, without starting it.
func (m *machine) join(t *testing.T, b *broker.Broker) {
	joined := must(b.Admit(t.Context(), api.BrokerSpec{
		Directory: must(datadir.Identify(vfs.OS(), m.dir, "test")).Directory,
		HTTP:      "http://" + m.peer.Address, Peer: m.peer.Address, Knows: metadata.KnownVersion,
	}))
	check(datadir.Join(vfs.OS(), m.dir, "test", joined.ID, joined.ClusterID))
	m.peer.Others = joined.Brokers
}

// stoppedPair returns two stopped brokers with a replica each of the topic orders.
func stoppedPair(t *testing.T) (first, second *machine) {
	first, second = newMachine(t, "1"), newMachine(t, "2")
	a := first.open(t)
	second.join(t, a)
	b := second.open(t)
	must(a.CreateTopic(t.Context(), api.TopicSpec{Name: "orders", Replication: 2}))
	awaitLeader(t, a)
	check(errors.Join(b.Close(t.Context()), a.Close(t.Context())))
	return first, second
}

func awaitLeader(t *testing.T, b *broker.Broker) {
	for err := errors.New("not asked"); err != nil; check(t.Context().Err()) {
		_, err = b.ResolveOffset(t.Context(), "orders", 0, broker.OffsetSpec{At: broker.OffsetLatest})
	}
}

// killedAt stops all changes from the nth on, as a killed process does.
func killedAt(n int, killed func()) vfs.FS {
	return vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if !op.Mutates() || strings.Contains(op.Name, ".scratch") {
			return nil
		}
		if n--; n > 0 {
			return nil
		}
		killed()
		return vfs.ErrKilled
	})
}

// TestKilledRecoveryIsRepeatable kills the recovery of one survivor at each change of a file.
func TestKilledRecoveryIsRepeatable(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	original, _ := stoppedPair(t)
	request := Request{Lost: []string{"2"}}
	for n, killed := 1, true; killed; n++ {
		m := original.copy(t)
		killed = false
		_ = m.recover(t.Context(), killedAt(n, func() { killed = true }), request)
		if err := m.recover(t.Context(), vfs.OS(), request); err != nil {
			t.Fatalf("after a kill at change %d: %v", n, err)
		}
		b := m.open(t)
		if c := must(b.Cluster(t.Context())); len(c.Brokers) != 1 || c.Partitions != 1 || c.Leaderless != 0 {
			t.Errorf("after a kill at change %d: %+v", n, c)
		}
		check(errors.Join(b.Close(t.Context()), os.RemoveAll(m.dir)))
	}
}

// The survivor cannot know which schema ids and transaction epochs the lost brokers have issued.
func TestRecoveryReusesNoSchemaIDOrEpoch(t *testing.T) {
	t.Parallel()
	var schemas []int
	var producers []record.Transaction
	issue := func(b *broker.Broker) {
		subject := strconv.Itoa(len(schemas))
		request := &registry.Request{Op: registry.Register, Subject: subject}
		request.Text = `{"type":"fixed","name":"f","size":1` + subject + `}`
		replicatest.Await(t, "the schema is registered", func() bool {
			answer, err := broker.NewSchemas(b).Serve(t.Context(), request)
			if err == nil {
				schemas = append(schemas, answer.Versions[0].ID)
			}
			return err == nil
		})
		replicatest.Await(t, "the transactional id is initialized", func() bool {
			next, err := b.InitTransactions(t.Context(), "app", api.TransactionInit{})
			if err == nil {
				producers = append(producers, next)
			}
			return err == nil
		})
	}
	m, lost := newMachine(t, "1"), newMachine(t, "2")
	b := m.open(t)
	issue(b)
	// The lost broker never runs, because the balancer would give it the only replicas of internal partitions.
	check(lost.peer.Listener.Close())
	lost.join(t, b)
	check(b.Close(t.Context()))
	m = m.copy(t)
	check(m.recover(t.Context(), vfs.OS(), Request{Lost: []string{"2"}}))
	b = m.open(t)
	issue(b)
	issue(b)
	check(b.Close(t.Context()))
	if !slices.Equal(schemas, []int{1, 100_002, 100_003}) {
		t.Errorf("the schema ids are %v", schemas)
	}
	if producers[1].ProducerID == producers[0].ProducerID || producers[2].ProducerID != producers[1].ProducerID {
		t.Errorf("the producers are %v, want one new id after the recovery", producers)
	}
}

// TestKilledBrokersAgree kills either of two survivors while the plan is stored and handed out, and starts it again.
func TestKilledBrokersAgree(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	first, second := stoppedPair(t)
	for victim := range 2 {
		for _, n := range []int{5, 8, 12} {
			pair := []*machine{first.copy(t), second.copy(t)}
			m, other := pair[victim], pair[1-victim]
			done := make(chan error)
			go func() { done <- other.recover(t.Context(), vfs.OS(), Request{}, m) }()
			life, kill := context.WithCancel(t.Context())
			_ = m.recover(life, killedAt(n, kill), Request{}, other)
			kill()
			again := make(chan error)
			go func() { again <- m.recover(t.Context(), vfs.OS(), Request{}, other) }()
			running := make([]*broker.Broker, 0, 2)
			for range 2 { // each starts when it is done, which the other may wait for
				select {
				case err := <-done:
					check(err)
					running = append(running, other.open(t))
				case err := <-again:
					check(err)
					running = append(running, m.open(t))
				}
			}
			awaitLeader(t, running[0])
			check(errors.Join(running[0].Close(t.Context()), running[1].Close(t.Context())))
			a, b := must(datadir.Identify(vfs.OS(), m.dir, "")), must(datadir.Identify(vfs.OS(), other.dir, ""))
			if a.Cluster != b.Cluster {
				t.Errorf("broker %s killed at change %d: clusters %s and %s", m.id, n, a.Cluster, b.Cluster)
			}
		}
	}
}

// TestLaggingReplicaDoesNotVote: by its old configuration, it could elect a leader that lacks records.
func TestLaggingReplicaDoesNotVote(t *testing.T) {
	t.Parallel()
	first, second := stoppedPair(t)
	all := survivors{}
	for _, m := range []*machine{first, second} {
		dir := must(datadir.Open(vfs.OS(), m.dir, "test", ""))
		all[m.id] = must(takeInventory(Options{FS: vfs.OS(), Dir: dir, Advertise: "http://h"}, must(dir.Identity())))
		check(dir.Close())
	}
	name := datadir.GroupName(1, 0)
	longest := all["2"].Replicas[name]
	longest.End.Term++
	longest.End.Index += 10
	all["2"].Replicas[name] = longest
	d := decision{Plan: *must(makePlan(Request{}, all, all.newest()))}
	dir := must(datadir.Open(vfs.OS(), first.dir, "test", ""))
	defer dir.Close()
	check(errors.Join(d.store(vfs.OS(), dir.Recovery()), apply(vfs.OS(), dir, "1", &d.Plan)))

	files := dir.Partition(datadir.Topic{Name: "orders", ID: 1}, 0)
	if stored := must(partition.Inspect(vfs.OS(), files)); stored.End.Index != all["1"].Replicas[name].End.Index {
		t.Errorf("the lagging log now ends at %+v", stored.End)
	}
	votes := must(stable.Open(vfs.OS(), dir.Stable()))
	snapshots := must(snapshot.Open(vfs.OS(), files+"/snapshots", snapshot.Options{Retain: 2}))
	l := must(log.Open(vfs.OS(), files, log.Options{SegmentBytes: 1 << 20}))
	if group.MayVote(votes.Group(name), l, snapshots) {
		t.Error("the lagging replica may vote")
	}
	check(errors.Join(votes.Close(), l.Close()))
}

func TestChoose(t *testing.T) {
	with := func(r replica) *inventory {
		return &inventory{contents: contents{Replicas: map[string]replica{"g": r}}}
	}
	p := planner{survivors: survivors{
		"1": with(replica{End: logEnd{2, 90}}), // longer, in an older term
		"2": with(replica{End: logEnd{3, 50}}),
		"3": with(replica{End: logEnd{3, 50}}),
		"4": with(replica{Problem: "damaged"}),
		"5": with(replica{End: logEnd{2, 90}, Snapshot: 60}),
		"6": with(replica{}),
	}}
	part, _ := p.choose("g")
	if part.Index != 50 || !slices.Equal(part.Voters, []string{"2", "3"}) ||
		!slices.Equal(part.Discard, []string{"4", "5"}) {
		t.Errorf("%+v", part)
	}
}

func TestAcceptRefusesOtherPlans(t *testing.T) {
	dir := must(datadir.Open(vfs.OS(), t.TempDir(), "test", ""))
	defer dir.Close()
	s := &session{Options: Options{FS: vfs.OS(), Dir: dir}, own: &inventory{Broker: "1"}}
	offer := func(cluster, digest string, request Request) error {
		return s.accept(must(json.Marshal(decision{Version: decisionVersion, Plan: plan{
			Request: request, Cluster: cluster, Brokers: map[string]member{"1": {Digest: digest}},
		}})))
	}
	if err := offer("A", "of other data", Request{}); !errcode.Is(err, errcode.VersionConflict) {
		t.Errorf("a plan for other data: %v", err)
	}
	if offer("A", s.own.digest(), Request{RecreateEmpty: true}) == nil || Pending(vfs.OS(), dir.Layout) {
		t.Error("a plan with other options was accepted")
	}
	check(errors.Join(offer("A", s.own.digest(), Request{}), offer("A", s.own.digest(), Request{})))
	if err := offer("B", s.own.digest(), Request{}); !errcode.Is(err, errcode.VersionConflict) {
		t.Errorf("a second plan: %v", err)
	}
}

const goldenDecision = `{"version":1,"agreed":true,"plan":{"request":{"lost":["3"],"recreate_empty":true},` +
	`"cluster":"C.1002.R","term":1002,"brokers":{"1":{"peer":"h:1","digest":"d"}},"image":"AQ==","voters":["1"],` +
	`"partitions":[{"topic":1,"number":2,"index":7,"voters":["1"],"discard":["2"],` +
	`"rewind":[{"origin":"derivation/1/0","next":5}]}],"report":"r"}}` + "\n"

func TestGolden(t *testing.T) {
	fsys := vfs.NewMem()
	check(vfs.ReplaceFile(fsys, "/plan", []byte(goldenDecision)))
	check(must(readDecision(fsys, "/plan")).store(fsys, "/plan"))
	if got := string(must(vfs.ReadFile(fsys, "/plan"))); got != goldenDecision {
		t.Error(got)
	}
}

// FuzzDecision: a file is refused, or is of the known version.
func FuzzDecision(f *testing.F) {
	f.Add([]byte(goldenDecision))
	f.Add([]byte(`{"version":2}`))
	f.Add([]byte(goldenDecision[:40]))
	f.Fuzz(func(t *testing.T, text []byte) {
		fsys := vfs.NewMem()
		check(vfs.ReplaceFile(fsys, "/plan", text))
		if d, err := readDecision(fsys, "/plan"); err == nil && d.Version != decisionVersion {
			t.Errorf("%+v", d)
		}
	})
}

// TestRecoveryEndsMaintenance: the survivor is alone afterward, and leads everything.
func TestRecoveryEndsMaintenance(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	first, second := newMachine(t, "1"), newMachine(t, "2")
	a := first.open(t)
	second.join(t, a)
	b := second.open(t)
	must(a.CreateTopic(t.Context(), api.TopicSpec{Name: "orders", Replication: 2}))
	awaitLeader(t, a)
	must(a.AlterBroker(t.Context(), "2", api.BrokerChange{Maintenance: new(true)}))
	check(errors.Join(b.Close(t.Context()), a.Close(t.Context())))
	survivor := second.copy(t)
	check(survivor.recover(t.Context(), vfs.OS(), Request{Lost: []string{"1"}}))
	recovered := survivor.open(t)
	defer recovered.Close(t.Context())
	if brokers := must(recovered.Brokers(t.Context())); len(brokers) != 1 || brokers[0].Maintenance {
		t.Errorf("the brokers are %+v", brokers)
	}
}
