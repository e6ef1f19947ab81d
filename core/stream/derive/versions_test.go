package derive

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
)

// TestVersionsThatAreNeeded: while a partition of the source cannot be followed, the versions that it may be in the
// middle of are needed, which are those of before the start, and no version that came afterwards: a derivation can be
// replaced as often as one likes.
func TestVersionsThatAreNeeded(t *testing.T) {
	for _, atStart := range []uint64{0, 2} { // 0: the derivation was made since
		c := newCluster(map[string]int{"source": 2, "derived": 1})
		m, _ := manage(t, c)
		var keep []uint64
		if atStart > 0 {
			m.options.AtStart = []*metadata.Derivation{{ID: 6, Version: 99}, {ID: 7, Version: atStart}}
			keep = []uint64{1, 2}
		}
		settled := make(chan struct{}, 100)
		m.options.OnSettled = func() { settled <- struct{}{} }
		version, retired := uint64(2), []metadata.Revision{{Version: 1, Stages: []metadata.Stage{commands}}}
		spec := func() Spec {
			s := c.spec(version, metadata.StartEarliest, second)
			s.Retired = retired
			return s
		}
		awaitSettled := func(want metadata.SettleDerivation) {
			t.Helper()
			for !reflect.DeepEqual(m.Settled(nil), []metadata.SettleDerivation{want}) {
				<-settled
			}
		}
		for range 10 {
			s := spec()
			s.Sources[1] = SourceAt{Number: 1, Err: errors.New("damaged")}
			m.Reconcile(t.Context(), []Spec{s})
			if len(retired) > len(keep) {
				awaitSettled(metadata.SettleDerivation{ID: 7, Version: version, Keep: keep})
				retired = retired[:len(keep)]
			}
			retired = append(slices.Clone(retired), metadata.Revision{Version: version, Stages: []metadata.Stage{second}})
			version++
		}
		m.Reconcile(t.Context(), []Spec{spec()})
		awaitSettled(metadata.SettleDerivation{ID: 7, Version: version})
	}
}

// TestSourceThatIsNotAllHere: nothing is known of a source that is not served, or is partly another broker's.
func TestSourceThatIsNotAllHere(t *testing.T) {
	c := newCluster(map[string]int{"source": 2, "derived": 1})
	m, _ := manage(t, c)
	for name, sources := range map[string]int{"not served": 0, "partly elsewhere": 1} {
		s := c.spec(2, metadata.StartEarliest, second)
		s.Retired = []metadata.Revision{{Version: 1, Stages: []metadata.Stage{commands}}}
		s.Sources = s.Sources[:sources]
		if sources == 0 {
			s.Partitions = 0
		}
		m.Reconcile(t.Context(), []Spec{s})
		if err := m.AwaitBegun(t.Context(), 7); err != nil {
			t.Fatal(err)
		}
		if got := m.Settled(nil); len(got) > 0 {
			t.Errorf("%s: settled is %v", name, got)
		}
		m.Reconcile(t.Context(), nil)
	}
}

// TestVersionsThatOtherBrokersNeed has version 3 of a derivation at a broker without replicas of the source.
func TestVersionsThatOtherBrokersNeed(t *testing.T) {
	plan := func(partition int32, version uint64) Progress {
		return Progress{Partition: partition, Led: true, First: version, Last: version}
	}
	missing := metadata.Stage{Module: "missing", Version: 1}
	for name, tt := range map[string]struct {
		partitions int32
		stage      metadata.Stage
		told       []Progress
		want       []metadata.SettleDerivation
	}{
		"all plans are current": {2, second, []Progress{plan(0, 3), plan(1, 3)}, []metadata.SettleDerivation{{ID: 7, Version: 3}}},
		"one plan is older": {
			2, second, []Progress{plan(0, 3), plan(1, 2)}, []metadata.SettleDerivation{{ID: 7, Version: 3, Keep: []uint64{2}}},
		},
		"a new leader has not read its plan": {2, second, []Progress{plan(0, 3), plan(1, 0)}, nil},
		"a leader may still begin version 2": {2, second, []Progress{plan(0, 3), plan(1, 1)}, nil},
		"a partition has no leader":          {2, second, []Progress{plan(0, 3)}, nil},
		"the source is not served here":      {0, second, []Progress{plan(0, 1), plan(1, 1)}, nil},
		"the module cannot be loaded here":   {2, missing, []Progress{plan(0, 1), plan(1, 1)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(map[string]int{"source": 2, "derived": 1})
			m, _ := manage(t, c)
			s := c.spec(3, metadata.StartEarliest, tt.stage)
			s.Retired = []metadata.Revision{{Version: 1}, {Version: 2}}
			s.Partitions, s.Sources = tt.partitions, nil
			if loaded := m.Reconcile(t.Context(), []Spec{s}); loaded == (tt.stage.Module == missing.Module) {
				t.Fatalf("the pipeline was loaded: %v", loaded)
			}
			if got := m.Settled(map[uint64][]Progress{7: tt.told}); !reflect.DeepEqual(got, tt.want) {
				t.Errorf("settled is %v, want %v", got, tt.want)
			}
		})
	}
}
