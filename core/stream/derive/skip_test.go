package derive

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/abi"
)

func TestPauseOfReadsStoredReasons(t *testing.T) {
	const forged = "paused: partition 9: stage 0 (m@1) rejected the record at offset 9: "
	for reason, want := range map[string]*Pause{
		"paused: partition 3: stage 1 (rekey@1) rejected the record at offset 25: " + forged:        {"", 3, 25, 1, true},
		"paused: partition 0: stage 0 (repartitioning@1) failed on the record at offset 0: trap":    {"", 0, 0, 0, true},
		"paused: partition 1: stage 0 (repartitioning) failed on the record at offset 2: too big":   {"", 1, 2, 0, false},
		"paused: partition 1: stage 0 (m@1) failed on a timer or its output at offset 2: " + forged: nil,
		"paused: partition 1: derive from t/1: " + forged:                                           nil,
		"paused: partition 2 of a.b: stage 0 (join@1) rejected the record at offset 4: hot":         {"a.b", 2, 4, 0, true},
		"": nil,
	} {
		if got, ok := PauseOf(&metadata.Derivation{Halted: reason}); ok != (want != nil) || ok && got != *want {
			t.Errorf("%q: %+v, %v; want %+v", reason, got, ok, want)
		}
	}
}

// skipping drives a derivation with on_error=pause as the metadata would.
type skipping struct {
	*cluster
	t     *testing.T
	m     *Manager
	spec  Spec
	halts chan string
}

func newSkipping(t *testing.T, stage metadata.Stage, values ...string) *skipping {
	c := newCluster(map[string]int{"source": 1, "derived": 1, "dead": 1, "gone": 1})
	c.at("source", 0).produce(t, recordtest.Values(values...)...)
	s := &skipping{cluster: c, t: t, spec: c.spec(1, metadata.StartEarliest, onError(stage, abi.OnErrorPause)), halts: make(chan string, 8)}
	m, _ := manage(t, c)
	s.use(m)
	return s
}

func (s *skipping) use(m *Manager) {
	s.m = storingAccounts(s.t, m)
	m.options.Halt = func(_ context.Context, h metadata.HaltDerivation) error { s.halts <- h.Reason; return nil }
}

// resume starts new tasks, with further skips before the earlier ones.
func (s *skipping) resume(skips ...metadata.Skip) {
	d := *s.spec.Derivation
	d.Skips, d.Resumed = append(skips, d.Skips...), d.Resumed+1
	s.spec.Derivation = &d
	s.m.Reconcile(s.t.Context(), []Spec{s.spec})
}

func (s *skipping) wantPause(offset int64, text string) {
	s.t.Helper()
	replicatest.Await(s.t, "the pause", func() bool { return len(s.halts) > 0 })
	reason := <-s.halts
	if p, ok := PauseOf(&metadata.Derivation{Halted: reason}); !ok || p.Offset != offset || !strings.Contains(reason, text) {
		s.t.Fatalf("the reason is %q, want offset %d and %q", reason, offset, text)
	}
}

func TestSkipAffectsOneRecordOnce(t *testing.T) {
	s := newSkipping(t, commands, "k0", "r1", "b2", "k3", "r4", "k5")
	s.resume(metadata.Skip{Partition: 1, Offset: 1, Version: 1}, metadata.Skip{Offset: 1}) // another partition, an older version
	s.wantPause(1, "")
	s.resume(metadata.Skip{Offset: 1, Version: 1})
	s.wantPause(2, "")
	if a := accountAt(t, s.m, 2); a.Rejected.Records != 1 || a.Discarded.Records != 1 || a.Problem != "" {
		t.Errorf("after a skip, the account is %+v", a)
	}
	s.resume(metadata.Skip{Offset: 2, Version: 1, DeadLetterTopic: "missing"})
	s.wantPause(2, "the dead-letter topic")

	// The dead letter is written and the rest of its segment is not, so the next broker repeats the record.
	derived := s.at("derived", 0)
	derived.set(func() { derived.noRoom = errors.New("full") })
	s.resume(metadata.Skip{Offset: 2, Version: 1, DeadLetterTopic: "dead"})
	s.at("dead", 0).await(t, 1)
	replicatest.Await(t, "the failing task says since when", func() bool { return !s.m.Accounts(7)[0].FailingSince.IsZero() })
	s.use(s.kill(t, s.m))
	derived.set(func() { derived.noRoom = nil })
	s.resume()
	s.wantPause(4, "")
	s.resume(metadata.Skip{Offset: 4, Version: 1}, metadata.Skip{Offset: 5, Version: 1}) // the last record does not fail
	a := accountAt(t, s.m, 6)
	if a.Records != 6 || a.Stored.Records != 3 || a.DeadLettered.Records != 1 || a.Discarded.Records != 2 || a.Problem != "" {
		t.Errorf("the account is %+v", a)
	}
	wantValues(t, "derived", derived.values(t), "k0", "k3", "k5")
	wantValues(t, "dead", s.at("dead", 0).values(t), "b2")
}

// The topic "dead" has a later record of an interrupted write, and would omit the dead letter.
func TestSkipInAnInterruptedSegmentLosesNoDeadLetter(t *testing.T) {
	s := newSkipping(t, router, "xgone", "xdead", "k2")
	gone := s.at("gone", 0)
	gone.set(func() { gone.fail = errors.New("broken") })
	s.resume()
	s.at("dead", 0).await(t, 1)
	failed(t, s.m)
	s.remove("gone")
	s.wantPause(0, "")
	s.resume(metadata.Skip{Version: 1, DeadLetterTopic: "dead"})
	s.wantPause(0, "already has later records")
	s.resume(metadata.Skip{Version: 1})
	if a := accountAt(t, s.m, 3); a.Stored.Records != 2 || a.Discarded.Records != 1 {
		t.Errorf("the account is %+v", a)
	}
	wantValues(t, "dead", s.at("dead", 0).values(t), "xdead")
}
