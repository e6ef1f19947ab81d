package derive

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

func paused(s Spec) Spec {
	s.Paused = true
	return s
}

// TestPausedDerivationKeepsItsPlace: nothing is derived once a derivation is paused, on the next broker neither; what it lags
// behind is told, and a replaced version is needed no longer. When it is resumed it goes on from its place.
func TestPausedDerivationKeepsItsPlace(t *testing.T) {
	m, source, derived := restingTask(t)
	c := source.cluster
	m.Reconcile(t.Context(), []Spec{paused(c.spec(1, metadata.StartEarliest, commands))})
	source.produce(t, recordtest.Values("k1")...)
	var read chan struct{}
	source.set(func() { read, source.hold = source.held, make(chan struct{}); close(source.hold) })
	for version := uint64(1); version < 20; version++ {
		spec := paused(c.spec(version, metadata.StartEarliest, commands))
		m.Reconcile(t.Context(), []Spec{spec})
		if err := m.AwaitBegun(t.Context(), 7); err != nil {
			t.Fatal(err)
		}
		if p, err := m.Progress(7); err != nil || p[0].NextOffset != 1 || p[0].Lag != 1 {
			t.Fatalf("version %d, paused: %+v, %v; want offset 1 and a lag of 1", version, p, err)
		}
		for saved := version - 1; saved != version; { // its plan is saved: nobody is in the middle of the one before
			p, _ := m.Progress(7)
			saved = p[0].First
		}
		m = c.kill(t, m)
		select {
		case <-read:
			t.Fatalf("version %d reads its source while it is paused", version)
		default:
		}
	}
	source.set(func() { source.hold = nil })
	m.Reconcile(t.Context(), []Spec{c.spec(20, metadata.StartEarliest, commands)})
	wantValues(t, "derived", derived.await(t, 2), "k0", "k1")
}

// TestPauseKeepsTheFigures: a derivation that is paused and resumed is the same version, with what its stages did.
func TestPauseKeepsTheFigures(t *testing.T) {
	m, source, _ := restingTask(t)
	spec := source.cluster.spec(1, metadata.StartEarliest, commands)
	m.Reconcile(t.Context(), []Spec{paused(spec)})
	m.Reconcile(t.Context(), []Spec{spec})
	if stats := m.Pipeline(7).Stats(); len(stats) != 1 || stats[0].In != 1 {
		t.Errorf("resumed, the stages say %+v; want the record from before", stats)
	}
}

// TestStartAtAPlace: a derivation may begin at an offset or a time; where its source does not reach to that, at its end.
func TestStartAtAPlace(t *testing.T) {
	at := func(ms int64, value string) record.Record { return record.Record{Timestamp: ms, Value: []byte(value)} }
	for start, want := range map[string][]string{
		"0": {"k0", "k1", "k2", "new"}, "2": {"k2", "new"}, "99": {"new"},
		time.UnixMilli(1001).UTC().Format(time.RFC3339Nano): {"k2", "new"},
		time.UnixMilli(9999).UTC().Format(time.RFC3339Nano): {"new"},
	} {
		c := newCluster(map[string]int{"source": 1, "derived": 1})
		m, _ := manage(t, c)
		source := c.at("source", 0)
		source.produce(t, at(1000, "k0"))
		source.produce(t, at(1000, "k1"))
		source.produce(t, at(2000, "k2"))
		m.Reconcile(t.Context(), []Spec{c.spec(1, start, commands)})
		if err := m.AwaitBegun(t.Context(), 7); err != nil {
			t.Fatal(err)
		}
		source.produce(t, at(3000, "new"))
		wantValues(t, "from "+start, c.at("derived", 0).await(t, len(want)), want...)
	}
}
