package derive

import (
	"context"
	"errors"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// latestOf is a derivation from the latest record that was made when its source had some number of partitions.
func latestOf(c *cluster, partitions int32) Spec {
	spec := c.spec(1, metadata.StartLatest, commands)
	spec.SourcePartitions = partitions
	return spec
}

// kill ends the tasks of a manager without letting them save anything, and starts another manager.
func (c *cluster) kill(t *testing.T, m *Manager) *Manager {
	t.Helper()
	c.killed.Store(true)
	m.Close()
	c.killed.Store(false)
	again, _ := manage(t, c)
	return again
}

// wantDerived waits until the task of source/1 is at an offset, and compares what was derived.
func wantDerived(t *testing.T, c *cluster, m *Manager, next int64, want ...string) {
	t.Helper()
	if err := m.AwaitBegun(t.Context(), 7); err != nil { // until then the progress is where it would begin
		t.Fatal(err)
	}
	for at := int64(-1); at != next; {
		p, err := m.Progress(7)
		if err != nil || len(p) != 2 {
			t.Fatalf("%+v, %v", p, err)
		}
		at = p[1].NextOffset
	}
	wantValues(t, "derived", c.at("derived", 0).values(t), want...)
}

// TestBegunIsSaved: a derivation has not begun while a task cannot save where it begins. Once it has, no kill takes
// a record from it that is produced then.
func TestBegunIsSaved(t *testing.T) {
	c := newCluster(map[string]int{"source": 2, "derived": 1})
	m, _ := manage(t, c)
	source := c.at("source", 1)
	source.produce(t, recordtest.Values("k before")...)
	source.set(func() { source.fail = errors.New("disk full for a moment") })
	m.Reconcile(t.Context(), []Spec{latestOf(c, 2)})
	for failed := false; !failed; {
		p, _ := m.Progress(7)
		failed = p[1].Err != ""
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if err := m.AwaitBegun(gone, 7); !errors.Is(err, context.Canceled) {
		t.Errorf("while the beginning cannot be saved: %v", err)
	}
	source.set(func() { source.fail = nil })
	if err := m.AwaitBegun(t.Context(), 7); err != nil {
		t.Fatal(err)
	}
	if next, ok := source.savedPosition("derivation/7/1"); !ok || next != 1 {
		t.Errorf("the saved position is %d, %v", next, ok)
	}
	again := c.kill(t, m)
	source.produce(t, recordtest.Values("k after")...)
	again.Reconcile(t.Context(), []Spec{latestOf(c, 2)})
	wantDerived(t, c, again, 2, "k after")
}

// TestBegunLeavesOutWhatCannotBe: partitions that cannot be followed are not waited for, nor a derivation that is
// not here. One whose pipeline cannot be loaded has not begun.
func TestBegunLeavesOutWhatCannotBe(t *testing.T) {
	c := newCluster(map[string]int{"source": 2, "derived": 1})
	m, modules := manage(t, c)
	if err := m.AwaitBegun(t.Context(), 7); err != nil {
		t.Errorf("a derivation that is not here: %v", err)
	}
	spec := latestOf(c, 2)
	spec.Sources[1] = SourceAt{Number: 1, Err: errors.New("damaged")}
	m.Reconcile(t.Context(), []Spec{spec})
	if err := m.AwaitBegun(t.Context(), 7); err != nil {
		t.Error(err)
	}
	go func() {
		<-modules.compiling
		close(modules.compile)
	}()
	m.Reconcile(t.Context(), []Spec{c.spec(2, metadata.StartLatest, lost)})
	if err := m.AwaitBegun(t.Context(), 7); !errcode.Is(err, errcode.ModuleUnavailable) {
		t.Errorf("a pipeline that cannot be loaded: %v", err)
	}
}

// TestBegunWhenReplaced: who waits for a version that is replaced meanwhile learns that its beginning is saved, as
// its tasks save it when they end.
func TestBegunWhenReplaced(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, _ := manage(t, c)
	failFirstAttempt(t, c, m)
	old := m.mustRun(7).tasks[0]
	m.Reconcile(t.Context(), []Spec{c.spec(2, metadata.StartLatest, commands, commands)})
	select {
	case <-old.begun:
	default:
		t.Error("the version that was replaced has not begun")
	}
}

// TestAddedPartitionAfterAKill: a partition that was added to the source begins at its start, although the broker
// was killed before its task had saved anything.
func TestAddedPartitionAfterAKill(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, _ := manage(t, c)
	m.Reconcile(t.Context(), []Spec{latestOf(c, 1)})
	c.grow("source", 2)
	added := c.at("source", 1)
	added.set(func() { added.fail = errors.New("not the leader yet") })
	m.Reconcile(t.Context(), []Spec{latestOf(c, 1)})
	again := c.kill(t, m)
	added.set(func() { added.fail = nil })
	added.produce(t, recordtest.Values("k1")...)
	again.Reconcile(t.Context(), []Spec{latestOf(c, 1)})
	added.produce(t, recordtest.Values("k2")...)
	wantDerived(t, c, again, 2, "k1", "k2")
}

// TestAddedPartitionOpenedLate: a partition that was added and could not be opened then begins at its start too.
func TestAddedPartitionOpenedLate(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, _ := manage(t, c)
	m.Reconcile(t.Context(), []Spec{latestOf(c, 1)})
	c.grow("source", 2)
	spec := latestOf(c, 1)
	spec.Sources[1] = SourceAt{Number: 1, Err: errors.New("too many open files")}
	m.Reconcile(t.Context(), []Spec{spec})
	added := c.at("source", 1)
	added.produce(t, recordtest.Values("k1")...)
	m.Reconcile(t.Context(), []Spec{latestOf(c, 1)})
	added.produce(t, recordtest.Values("k2")...)
	wantDerived(t, c, m, 2, "k1", "k2")
}
