package derive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func wantValues(t testing.TB, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %q, want %q", what, got, want)
	}
}

// byPartition makes a record for each partition of a topic, by key.
func byPartition(prefix string, partitions int32) []record.Record {
	records := map[int32]record.Record{}
	for i := 0; len(records) < int(partitions); i++ {
		key := fmt.Append(nil, prefix, i)
		number := record.PartitionForKey(key, partitions)
		records[number] = record.Record{Timestamp: 1, Key: key, Value: fmt.Append(nil, prefix, number)}
	}
	var sorted []record.Record
	for _, number := range slices.Sorted(maps.Keys(records)) {
		sorted = append(sorted, records[number])
	}
	return sorted
}

// TestDestinationsFailAndReturn: the position of one output cannot be read, another takes no appends, a third
// is not found. The others get their records once, and so do these when they are back, however many attempts
// there were.
func TestDestinationsFailAndReturn(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 4})
	m, _ := manage(t, c)
	broken := errors.New("broken")
	c.lose("derived/1", errcode.New(errcode.NotLeaderOrFollower, "led elsewhere"))
	c.at("derived", 2).set(func() { c.topics["derived"][2].fail = broken })
	source := c.at("source", 0)
	source.produce(t, byPartition("k", 4)...)
	if !m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)}) {
		t.Fatal("not complete")
	}
	wantValues(t, "derived/0", c.at("derived", 0).await(t, 1), "k0")
	wantValues(t, "derived/3", c.at("derived", 3).await(t, 1), "k3")
	for failed := false; !failed; { // the first attempt has its end
		progress, err := m.Progress(7)
		if err != nil || len(progress) != 1 || progress[0].NextOffset != 0 || progress[0].Lag != 4 {
			t.Fatalf("%+v, %v", progress, err)
		}
		failed = progress[0].Err != ""
	}
	source.produce(t, byPartition("K", 4)...)
	c.lose("derived/1", nil)
	c.at("derived", 2).set(func() { c.topics["derived"][2].fail = nil })
	for number := range 4 {
		wantValues(t, fmt.Sprint("derived/", number), c.at("derived", number).await(t, 2), fmt.Sprint("k", number), fmt.Sprint("K", number))
	}
	m.Close()
	if saved := source.positions["derivation/7/0"]; saved.Next != 8 {
		t.Errorf("the saved position is %d, want 8", saved.Next)
	}
}

// TestNothingIsWrittenUnseen: an output that has a part of a segment already, and whose position cannot be
// read, gets nothing although it takes appends. When it answers again it gets what it lacks, once.
func TestNothingIsWrittenUnseen(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, _ := manage(t, c)
	source, derived := c.at("source", 0), c.at("derived", 0)
	source.produce(t, recordtest.Values("k0", "k1")...)
	derived.produce(t, recordtest.Values("k0")...) // and then the broker was killed
	derived.set(func() {
		derived.positions[origin] = partition.OffsetPosition(origin, 1)
		derived.noAnswer = errors.New("not the leader just now")
	})
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	for failed := false; !failed; {
		progress, err := m.Progress(7)
		if err != nil || len(progress) != 1 {
			t.Fatalf("%+v, %v", progress, err)
		}
		failed = progress[0].Err != ""
	}
	wantValues(t, "while its position cannot be read", derived.values(t), "k0")
	derived.set(func() { derived.noAnswer = nil })
	wantValues(t, "derived", derived.await(t, 2), "k0", "k1")
}

// TestProgressDoesNotWait: while a task is stopped, and while a pipeline is compiled, the progress is answered
// at once.
func TestProgressDoesNotWait(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, modules := manage(t, c)
	source := c.at("source", 0)
	if !m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)}) {
		t.Fatal("not complete")
	}
	source.produce(t, recordtest.Values("k1")...)
	c.at("derived", 0).await(t, 1)
	leave := make(chan struct{})
	source.set(func() { source.hold = leave })
	source.produce(t, recordtest.Values("k2")...)
	<-source.held
	done := make(chan bool, 1)
	go func() { done <- m.Reconcile(context.Background(), []Spec{c.spec(2, metadata.StartEarliest, lost)}) }()
	<-modules.compiling
	if progress, err := m.Progress(7); err != nil || len(progress) != 1 || progress[0].NextOffset != 1 {
		t.Errorf("while the new version compiles: %+v, %v", progress, err)
	}
	close(modules.compile)
	for m.mustRun(7).ctx.Err() == nil { // the old one is told to stop, and cannot
	}
	if progress, err := m.Progress(7); err != nil || len(progress) != 1 {
		t.Errorf("while the old version stops: %+v, %v", progress, err)
	}
	source.set(func() { source.hold = nil })
	close(leave)
	if <-done {
		t.Error("a version that cannot be loaded counts as complete")
	}
	if progress, err := m.Progress(7); !errcode.Is(err, errcode.ModuleUnavailable) || len(progress) != 0 {
		t.Errorf("of a version that cannot be loaded: %+v, %v", progress, err)
	}
	// It goes on where it was as soon as it can be loaded, with the same version or another.
	if !m.Reconcile(t.Context(), []Spec{c.spec(3, metadata.StartEarliest, commands)}) {
		t.Error("not complete")
	}
	wantValues(t, "derived", c.at("derived", 0).await(t, 2), "k1", "k2")
	if !m.Reconcile(t.Context(), nil) {
		t.Error("not complete")
	}
	if progress, err := m.Progress(7); progress != nil || err != nil {
		t.Errorf("of a derivation that is gone: %+v, %v", progress, err)
	}
}

func (m *Manager) mustRun(id uint64) *derivation {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.running[id]
}

// TestSourceGrows: a derivation that begins at the latest record takes none before it of the partitions that
// there were, and all of those that are added; the tasks of the others go on without a restart. A partition
// that cannot be followed says so, and is followed from its latest record once it can.
func TestSourceGrows(t *testing.T) {
	c := newCluster(map[string]int{"source": 2, "derived": 1})
	m, _ := manage(t, c)
	reconcile := func(absent ...int32) {
		t.Helper()
		spec := c.spec(1, metadata.StartLatest, commands)
		for _, number := range absent {
			spec.Sources[number] = SourceAt{Number: number, Err: errors.New("damaged")}
		}
		if !m.Reconcile(t.Context(), []Spec{spec}) {
			t.Fatal("not complete")
		}
	}
	for number := range 2 {
		c.at("source", number).produce(t, recordtest.Values("k before")...)
	}
	reconcile(1)
	if err := m.AwaitBegun(t.Context(), 7); err != nil {
		t.Fatal(err)
	}
	progress, err := m.Progress(7)
	if err != nil || len(progress) != 2 || progress[0].NextOffset != 1 || progress[0].Err != "" || progress[1].Partition != 1 || progress[1].Err != "damaged" {
		t.Errorf("%+v, %v", progress, err)
	}
	first := m.mustRun(7).tasks[0]
	c.grow("source", 3)
	c.at("source", 2).produce(t, recordtest.Values("k in the new one")...)
	reconcile(1)
	wantValues(t, "derived", c.at("derived", 0).await(t, 1), "k in the new one")
	c.at("source", 1).produce(t, recordtest.Values("k while it was damaged")...)
	reconcile()
	c.at("source", 1).produce(t, recordtest.Values("k after")...)
	wantValues(t, "derived", c.at("derived", 0).await(t, 2), "k in the new one", "k after")
	if tasks := m.mustRun(7).tasks; len(tasks) != 3 || tasks[0] != first {
		t.Errorf("%d tasks, or others", len(tasks))
	}
	if progress, err = m.Progress(7); err != nil || len(progress) != 3 || progress[1].Err != "" || progress[2].Partition != 2 {
		t.Errorf("%+v, %v", progress, err)
	}
}

// TestSourceGrowsWithANewVersion: a derivation from the latest record that is replaced knows which partitions
// it has followed before. One that was added meanwhile is derived as a whole.
func TestSourceGrowsWithANewVersion(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, _ := manage(t, c)
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartLatest, commands)})
	c.grow("source", 2)
	added := c.at("source", 1)
	added.produce(t, recordtest.Values("k in the new one")...)
	m.Reconcile(t.Context(), []Spec{c.spec(2, metadata.StartLatest, commands, commands)})
	added.produce(t, recordtest.Values("k after")...)
	for derived := false; !derived; {
		progress, err := m.Progress(7)
		if err != nil || len(progress) != 2 {
			t.Fatalf("%+v, %v", progress, err)
		}
		derived = progress[1].NextOffset == 2
	}
	wantValues(t, "derived", c.at("derived", 0).values(t), "k in the new one", "k after")
}

// TestOrderPerKey: with as many partitions as the source the output keeps the numbers, otherwise the key
// decides, and records without one stay together.
func TestOrderPerKey(t *testing.T) {
	for outputs, want := range map[int]int32{2: 1, 3: record.PartitionForKey([]byte("key"), 3)} {
		c := newCluster(map[string]int{"source": 2, "derived": outputs})
		m, _ := manage(t, c)
		if !m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)}) {
			t.Fatal("not complete")
		}
		c.at("source", 1).produce(t, record.Record{Timestamp: 1, Key: []byte("key"), Value: []byte("k")})
		wantValues(t, "with a key", c.at("derived", int(want)).await(t, 1), "k")
		c.at("source", 1).produce(t, recordtest.Values("k without")...)
		keyless := c.at("derived", 1)
		n := 1
		if want == 1 {
			n = 2
		}
		if got := keyless.await(t, n); got[n-1] != "k without" {
			t.Errorf("without a key: %q", got)
		}
		m.Close()
	}
}

// TestCompactedSource: a derivation passes over the gaps that compaction leaves, also where it finishes what an earlier task has
// written in part, and at the end of the source.
func TestCompactedSource(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	source, derived := c.at("source", 0), c.at("derived", 0)
	for i := range 6 {
		source.produce(t, recordtest.Values(fmt.Sprint("k", i))...)
	}
	source.set(func() { source.batches = source.batches[4:5] })
	derived.set(func() { derived.positions[origin] = partition.OffsetPosition(origin, 3) })
	m, _ := manage(t, c)
	if !m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)}) {
		t.Fatal("not complete")
	}
	wantValues(t, "derived", derived.await(t, 1), "k4")
	for next := int64(0); next < 6; {
		progress, err := m.Progress(7)
		if err != nil || len(progress) != 1 || progress[0].Err != "" {
			t.Fatalf("%+v, %v", progress, err)
		}
		next = progress[0].NextOffset
	}
	source.produce(t, recordtest.Values("k6")...)
	wantValues(t, "derived", derived.await(t, 2), "k4", "k6")
}

// TestRetentionOvertakes: what retention has dropped is lost to the derivation, and it goes on behind it.
func TestRetentionOvertakes(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	source := c.at("source", 0)
	for i := range 4 {
		source.produce(t, recordtest.Values(fmt.Sprint("k", i))...)
	}
	source.positions["derivation/7/0"] = partition.OffsetPosition("derivation/7/0", 1)
	source.set(func() { source.logStart = 3 })
	m, _ := manage(t, c)
	if !m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)}) {
		t.Fatal("not complete")
	}
	wantValues(t, "derived", c.at("derived", 0).await(t, 1), "k3")
	if a := accountAt(t, m, 4); a.Missed.Records != 2 || a.Stored.Records != 1 || a.Discarded.Records != 2 || a.Problem == "" {
		t.Errorf("the account is %+v; want 2 missed offsets as a problem", a)
	}
}
