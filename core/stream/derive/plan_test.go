package derive

import (
	"errors"
	"fmt"
	"math/rand"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// routed is the topic that modules route to when a value says so.
const routed = wasmtest.CommandTopic

// changing is a derivation whose topics grow and that is replaced and killed.
type changing struct {
	t        testing.TB
	rng      *rand.Rand
	cluster  *cluster
	manager  *Manager
	version  uint64
	stages   []metadata.Stage
	retired  []metadata.Revision
	produced int
	deleted  []*fakePartition // of topics that are gone
}

func (c *changing) reconcile() {
	c.t.Helper()
	spec := c.cluster.spec(c.version, metadata.StartEarliest, c.stages...)
	spec.Retired = slices.Clone(c.retired)
	if !c.manager.Reconcile(c.t.Context(), []Spec{spec}) {
		c.t.Fatal("not complete")
	}
}

// replace makes another version of the derivation, and keeps those that are not settled.
func (c *changing) replace(stages ...metadata.Stage) {
	for _, settled := range c.manager.Settled(nil) {
		c.retired = slices.DeleteFunc(c.retired, settled.Settles)
	}
	c.retired = append(c.retired, metadata.Revision{Version: c.version, Stages: c.stages})
	c.version, c.stages = c.version+1, stages
	c.reconcile()
}

// produce writes records that the first version of the module keeps or routes, as their first byte says, and the
// second as their second byte says.
func (c *changing) produce(n int) {
	number := c.rng.Intn(len(c.cluster.topics["source"]))
	var records []record.Record
	for range n {
		r := record.Record{Timestamp: 1, Value: fmt.Appendf(nil, "%c%c%d", "kx"[c.rng.Intn(2)], "kx"[c.rng.Intn(2)], c.produced)}
		if c.rng.Intn(8) > 0 {
			r.Key = fmt.Append(nil, c.rng.Intn(50))
		}
		records = append(records, r)
		c.produced++
	}
	c.cluster.at("source", number).produce(c.t, records...)
}

// grow adds at most one partition to a topic.
func (c *changing) grow(name string) {
	const most = 6
	c.cluster.grow(name, min(len(c.cluster.topics[name])+c.rng.Intn(2), most))
}

func (c *changing) someStage() metadata.Stage {
	stage := []metadata.Stage{commands, second}[c.rng.Intn(2)]
	stage.OnError, stage.DeadLetterTopic = abi.OnErrorDeadLetter, "dead"
	return stage
}

// remake deletes the topic that is routed to and makes another of that name.
func (c *changing) remake() {
	c.cluster.mu.Lock()
	c.deleted = append(c.deleted, c.cluster.topics[routed]...)
	c.cluster.mu.Unlock()
	c.cluster.remake(routed, 1+c.rng.Intn(3))
}

// kill ends the derivation after some appends, without a chance to save anything. What follows may be another
// version, and other numbers of partitions.
func (c *changing) kill(appends int) {
	c.t.Helper()
	c.cluster.alive.Store(int64(appends + 1))
	for !c.cluster.killed.Load() {
		c.produce(1 + c.rng.Intn(20))
		for !c.cluster.killed.Load() && !rests(c.t, c.manager) {
		}
	}
	c.manager.Close()
	c.cluster.alive.Store(0)
	c.cluster.killed.Store(false)
	if c.rng.Intn(2) == 0 {
		c.retired = append(c.retired, metadata.Revision{Version: c.version, Stages: c.stages})
		c.version, c.stages = c.version+1, []metadata.Stage{c.someStage()}
	}
	for _, name := range []string{"source", "derived", routed} {
		c.grow(name)
	}
	if c.rng.Intn(4) == 0 {
		c.remake()
	}
	options := c.manager.options
	options.AtStart = []*metadata.Derivation{{ID: 7, Version: c.version}}
	c.manager = NewManager(options)
	c.reconcile()
}

// rests reports whether the derivation has taken all of its source.
func rests(t testing.TB, m *Manager) bool {
	t.Helper()
	progress, err := m.Progress(7)
	if err != nil {
		t.Fatal(err)
	}
	return !slices.ContainsFunc(progress, func(p Progress) bool { return p.Lag != 0 })
}

func awaitRest(t testing.TB, m *Manager) {
	t.Helper()
	for !rests(t, m) {
	}
}

// check compares what was derived with what was produced. What was derived into a topic that is gone may be missing.
func (c *changing) check() {
	c.t.Helper()
	seen := map[string]int{}
	for _, name := range []string{"derived", routed, "dead"} {
		for number := range c.cluster.topics[name] {
			for _, value := range c.cluster.at(name, number).values(c.t) {
				seen[strings.TrimLeft(value, "kx")]++
			}
		}
	}
	gone := map[string]bool{}
	for _, p := range c.deleted {
		for _, value := range p.values(c.t) {
			gone[strings.TrimLeft(value, "kx")] = true
		}
	}
	for n := range c.produced {
		if times := seen[fmt.Sprint(n)]; times != 1 && (times > 1 || !gone[fmt.Sprint(n)]) {
			c.t.Errorf("record %d of %d was derived %d times", n, c.produced, times)
			return
		}
	}
}

// TestExactlyOnceThroughChanges: topics grow, and are deleted and made again, and the derivation is replaced, at random
// moments, and it is killed between the writes of a segment; every record of the source is derived once, by one version
// or another.
func TestExactlyOnceThroughChanges(t *testing.T) {
	anyManager, _ := manage(t, newCluster(nil))
	for seed := range int64(60) {
		c := &changing{
			t: t, rng: rand.New(rand.NewSource(seed)), version: 1,
			cluster: newCluster(map[string]int{"source": 1, "derived": 1, routed: 1, "dead": 2}),
		}
		c.stages = []metadata.Stage{c.someStage()}
		options := anyManager.options
		options.Topics = c.cluster
		c.manager = NewManager(options)
		c.reconcile()
		for range 20 {
			c.change()
		}
		awaitRest(c.t, c.manager)
		c.check()
		c.manager.Close()
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func (c *changing) change() {
	c.t.Helper()
	switch c.rng.Intn(7) {
	case 0:
		c.produce(1 + c.rng.Intn(20))
	case 1:
		c.grow([]string{"source", "derived", routed}[c.rng.Intn(3)])
		c.reconcile()
	case 2:
		c.replace(c.someStage())
	case 3, 4:
		c.kill(c.rng.Intn(8))
	case 5:
		awaitRest(c.t, c.manager)
		c.check()
	case 6:
		c.remake()
	}
}

// failed waits until the derivation's first task has failed.
func failed(t testing.TB, m *Manager) {
	t.Helper()
	for !hasFailed(t, m) {
	}
}

func hasFailed(t testing.TB, m *Manager) bool {
	t.Helper()
	progress, err := m.Progress(7)
	if err != nil {
		t.Fatal(err)
	}
	return len(progress) > 0 && progress[0].Err != ""
}

// TestOtherVersionTakesOver: what a version has written in part is finished by that version, and what comes
// behind it is another's, which is then the only one that is needed.
func TestOtherVersionTakesOver(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 2})
	m, _ := manage(t, c)
	source, broken := c.at("source", 0), c.at("derived", 1)
	records := byPartition("kd", 2) // the first version keeps them, the second drops them
	broken.set(func() { broken.fail = errors.New("broken") })
	source.produce(t, records...)
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	c.at("derived", 0).await(t, 1)
	failed(t, m)
	spec := c.spec(2, metadata.StartEarliest, second)
	spec.Retired = []metadata.Revision{{Version: 1, Stages: []metadata.Stage{commands}}}
	source.produce(t, byPartition("dk", 2)...)
	m.Reconcile(t.Context(), []Spec{spec})
	failed(t, m)
	if settled := m.Settled(nil); len(settled) > 0 {
		t.Errorf("while a segment is written in part, settled is %v", settled)
	}
	broken.set(func() { broken.fail = nil })
	for number := range 2 {
		got := c.at("derived", number).await(t, 2)
		wantValues(t, fmt.Sprint("derived/", number), got, fmt.Sprint("kd", number), fmt.Sprint("dk", number))
	}
	want := []metadata.SettleDerivation{{ID: 7, Version: 2}}
	if settled := m.Settled(nil); !reflect.DeepEqual(settled, want) {
		t.Errorf("afterwards settled is %v, want %v", settled, want)
	}
}

// TestVersionThatIsGone: what a version has written in part waits for that version, and says so; no other one
// goes on with it.
func TestVersionThatIsGone(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 2})
	m, _ := manage(t, c)
	source, broken := c.at("source", 0), c.at("derived", 1)
	broken.set(func() { broken.fail = errors.New("broken") })
	source.produce(t, byPartition("kk", 2)...)
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	c.at("derived", 0).await(t, 1)
	failed(t, m)
	m.Reconcile(t.Context(), nil)
	broken.set(func() { broken.fail = nil })
	m.Reconcile(t.Context(), []Spec{c.spec(2, metadata.StartEarliest, second)}) // without the first
	failed(t, m)
	wantValues(t, "derived/1", broken.values(t))
	spec := c.spec(3, metadata.StartEarliest, second)
	spec.Retired = []metadata.Revision{{Version: 1, Stages: []metadata.Stage{commands}}}
	m.Reconcile(t.Context(), []Spec{spec})
	wantValues(t, "derived/1", broken.await(t, 1), "kk1")
}

// TestTopicMadeMeanwhile: a record whose topic did not exist when it was first sent on its way goes where it went,
// although the topic exists when the rest of its segment is written.
func TestTopicMadeMeanwhile(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, "dead": 1})
	m, _ := manage(t, c)
	source, broken := c.at("source", 0), c.at("derived", 0)
	broken.set(func() { broken.fail = errors.New("broken") })
	source.produce(t, recordtest.Values("x0", "k1")...)
	stage := commands
	stage.OnError, stage.DeadLetterTopic = abi.OnErrorDeadLetter, "dead"
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, stage)})
	c.at("dead", 0).await(t, 1)
	failed(t, m)
	c.grow(routed, 1)
	broken.set(func() { broken.fail = nil })
	source.produce(t, recordtest.Values("x2")...)
	wantValues(t, "derived", broken.await(t, 1), "k1")
	wantValues(t, routed, c.at(routed, 0).await(t, 1), "x2")
	wantValues(t, "dead", c.at("dead", 0).values(t), "x0")
}

// TestPlanOfTheVersionBefore: a position that was saved without a plan, and outputs that are ahead of it: what
// they have is not derived again, also in topics that only records are routed to.
func TestPlanOfTheVersionBefore(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, routed: 2})
	m, _ := manage(t, c)
	source, derived, other := c.at("source", 0), c.at("derived", 0), c.at(routed, 0)
	source.produce(t, recordtest.Values("k0", "x1")...)
	source.produce(t, recordtest.Values("k2", "x3")...)
	source.set(func() { source.positions[origin] = partition.OffsetPosition(origin, 0) })
	other.produce(t, recordtest.Values("x1")...) // and then the broker was killed
	other.set(func() { other.positions[origin] = partition.OffsetPosition(origin, 2) })
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	wantValues(t, "derived", derived.await(t, 2), "k0", "k2")
	wantValues(t, routed, other.await(t, 2), "x1", "x3")
}

// TestPlanOfTheVersionBeforeWaits: a position was saved without a plan, and an output cannot be asked whether it is ahead
// of that. Nothing is derived before it can: when its topic grows meanwhile, what it has would go elsewhere again.
func TestPlanOfTheVersionBeforeWaits(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, routed: 1})
	m, _ := manage(t, c)
	source, derived, other := c.at("source", 0), c.at("derived", 0), c.at(routed, 0)
	moving := byPartition("x", 2)[1]
	source.set(func() { source.positions[origin] = partition.OffsetPosition(origin, 0) })
	other.produce(t, moving)
	other.set(func() { other.positions[origin] = partition.OffsetPosition(origin, 2) })
	c.lose(routed+"/0", errcode.New(errcode.NotLeaderOrFollower, "elsewhere just now"))
	source.produce(t, recordtest.Values("k0")...)
	derived.set(func() {
		derived.onAppend = func() { c.grow(routed, 2); source.produce(t, moving) }
	})
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	for !hasFailed(t, m) && !(source.Bounds().HighWatermark == 2 && rests(t, m)) {
	}
	c.lose(routed+"/0", nil)
	for source.Bounds().HighWatermark < 2 || !rests(t, m) {
	}
	wantValues(t, "derived", derived.values(t), "k0")
	wantValues(t, routed+"/0", other.values(t), "x1")
	wantValues(t, routed+"/1", c.at(routed, 1).values(t))
}

// TestPlanIsDurableFirst: when the first record is written by a plan, no power loss takes the plan, whatever the
// source's flush mode is and whoever saved it.
func TestPlanIsDurableFirst(t *testing.T) {
	for _, found := range []bool{false, true} {
		c := newCluster(map[string]int{"source": 1, "derived": 1, routed: 1})
		m, _ := manage(t, c)
		source := c.at("source", 0)
		source.set(func() { source.relaxed = true })
		if found {
			m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
			for saved := false; !saved; {
				_, saved = source.savedPosition(origin)
			}
			m.Reconcile(t.Context(), nil)
			source.produce(t, recordtest.Values("k")...)
			source.set(func() { source.synced, source.kept = 1, "" }) // the task ended before it made the plan durable
		}
		for _, name := range []string{"derived", routed} {
			c.at(name, 0).set(func() {
				c.at(name, 0).onAppend = func() {
					source.set(func() {
						if saved := source.positions[origin].Plan; saved == "" || source.kept != saved {
							t.Errorf("%s, plan found %v: records are written by a plan that may be lost", name, found)
						}
					})
				}
			})
		}
		m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
		source.produce(t, recordtest.Values("k0")...)
		c.at("derived", 0).await(t, 1)
		source.produce(t, recordtest.Values("x1")...)
		c.at(routed, 0).await(t, 1)
		m.Close()
	}
}

// TestUnreadableOutput: an output that cannot be asked for its position keeps no record from the others, after a
// restart too. But no plan is replaced before it can.
func TestUnreadableOutput(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 2, routed: 1})
	m, _ := manage(t, c)
	source := c.at("source", 0)
	reconcile := func(version uint64, stage metadata.Stage) {
		spec := c.spec(version, metadata.StartEarliest, stage)
		if version > 1 {
			spec.Retired = []metadata.Revision{{Version: 1, Stages: []metadata.Stage{commands}}}
		}
		m.Reconcile(t.Context(), []Spec{spec})
	}
	reconcile(1, commands)
	for saved := false; !saved; {
		_, saved = source.savedPosition(origin)
	}
	m.Reconcile(t.Context(), nil)
	c.lose("derived/1", errcode.New(errcode.StorageFailed, "damaged"))
	source.produce(t, byPartition("kk", 2)[0])
	reconcile(1, commands)
	wantValues(t, "derived/0", c.at("derived", 0).await(t, 1), "kk0")

	source.produce(t, recordtest.Values("xd")...) // routed to a topic that is not in the plan
	failed(t, m)
	wantValues(t, routed, c.at(routed, 0).values(t))
	reconcile(2, second)
	failed(t, m)
	c.lose("derived/1", nil)
	source.produce(t, recordtest.Values("dx")...)
	wantValues(t, "of the second version", c.at(routed, 0).await(t, 1), "dx")
	wantValues(t, "derived/1", c.at("derived", 1).values(t))
}
