package derive

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/abi"
)

// trapping are records on which the module commands fails.
func trapping(n int) []record.Record {
	return recordtest.Values(slices.Repeat([]string{"t"}, n)...)
}

// TestFailingModuleOnRepetition: a segment with many records that a module fails on is written in part. Its
// repetition, which finds the breaker open, derives the other records once, also those in batches behind.
func TestFailingModuleOnRepetition(t *testing.T) {
	deadLetter := commands
	deadLetter.OnError, deadLetter.DeadLetterTopic = abi.OnErrorDeadLetter, "dead"
	for _, stage := range []metadata.Stage{commands, deadLetter} {
		t.Run(string(stage.OnError), func(t *testing.T) {
			c := newCluster(map[string]int{"source": 1, "derived": 2, "dead": 1})
			m, _ := manage(t, c)
			source, broken := c.at("source", 0), c.at("derived", 1)
			broken.set(func() { broken.fail = errors.New("broken") })
			source.produce(t, append(byPartition("k", 2), trapping(70)...)...)
			source.produce(t, trapping(30)...)
			source.produce(t, byPartition("K", 2)...)
			m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, stage)})
			failed(t, m)
			broken.set(func() { broken.fail = nil })
			wantValues(t, "derived/0", c.at("derived", 0).await(t, 2), "k0", "K0")
			wantValues(t, "derived/1", broken.await(t, 2), "k1", "K1")
			if stage.OnError == abi.OnErrorDeadLetter {
				wantValues(t, "dead/0", c.at("dead", 0).await(t, 100), slices.Repeat([]string{"t"}, 100)...)
			}
			m.Close()
			if saved := source.positions[origin]; saved.Next != 104 {
				t.Errorf("the saved position is %d, want 104", saved.Next)
			}
		})
	}
}

// TestEndlessModulePauses: a module that does not come to an end, record after record, is not tried again and again. Another
// version of the derivation takes what it left.
func TestEndlessModulePauses(t *testing.T) {
	endless := commands
	endless.Limits.FuelPerRecord = abi.LeastFuel
	other := commands
	other.Module = "second"
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, _ := manage(t, c)
	source := c.at("source", 0)
	source.produce(t, recordtest.Values("K")...)
	source.produce(t, recordtest.Values(slices.Repeat([]string{"L"}, 20)...)...)
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, endless)})
	failed(t, m)
	progress, err := m.Progress(7)
	if err != nil {
		t.Fatal(err)
	}
	if why := progress[0].Err; !strings.Contains(why, "paused") || !strings.Contains(why, "commands@1") || !strings.Contains(why, "offset 16") {
		t.Errorf("the derivation says %q", why)
	}
	resumed, resting := c.spec(1, metadata.StartEarliest, endless), m.running[7].tasks[0]
	resumed.Resumed++
	if m.Reconcile(t.Context(), []Spec{resumed}); m.running[7].tasks[0] == resting {
		t.Error("resumed, it does not try again")
	}
	m.Reconcile(t.Context(), []Spec{c.spec(2, metadata.StartEarliest, other)})
	wantValues(t, "derived/0", c.at("derived", 0).await(t, 21), append([]string{"K"}, slices.Repeat([]string{"L"}, 20)...)...)
}
