package deploy_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
)

var rekeyed = derivation("in", "merged", []api.Stage{{Module: "rekey", Config: []byte(`{"fields":["id"]}`)}})

// merging has a source with two partitions, and the compacted topic "table".
func merging(t *testing.T) *brokertest.Broker {
	t.Parallel()
	b := prepare(t, []*brokertest.Broker{brokertest.Start(t, broker.Options{})}, 2, "in", "merged", "log")
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "table", Config: map[string]string{"cleanup.policy": "compact"}}); err != nil {
		t.Fatal(err)
	}
	return b
}

// wantOrder checks that a derivation orders its rows, and what it reports.
func wantOrder(t *testing.T, b *brokertest.Broker, name, warning string) {
	t.Helper()
	d, err := b.Derivation(t.Context(), name)
	if s := b.Parts.Meta.Image().Derivation(name).Shuffle; err != nil || s == nil || !s.Merged || d.Paused ||
		(len(d.Warnings) == 0) != (warning == "") || !strings.Contains(strings.Join(d.Warnings, ""), warning) {
		t.Errorf("%+v is repartitioned as %+v: %v", d, s, err)
	}
}

func TestASwitchOrdersTheRowsOfStepsDownstream(t *testing.T) {
	last := derivation("merged", "table", []api.Stage{{Module: "pass"}})
	removed, changed := derivation("in", "merged", []api.Stage{{Module: "pass"}}), derivation("merged", "table", renames("a", "b"))
	for name, switches := range map[string][][]api.DeploymentChange{
		"together": {{last, rekeyed}}, "later": {{last}, {rekeyed}}, "removed": {{rekeyed, last}, {removed, changed}},
	} {
		t.Run(name, func(t *testing.T) {
			b := merging(t)
			for _, changes := range switches {
				deploy(t, b, changes...)
			}
			wantOrder(t, b, "table", "")
		})
	}
}

func TestRowsFromBeforeTheCompactionAreReportedUntilAReplay(t *testing.T) {
	b := merging(t)
	deploy(t, b, rekeyed, derivation("merged", "log", []api.Stage{{Module: "pass"}}))
	if _, err := b.AlterTopic(t.Context(), "log", api.TopicChange{Config: map[string]*string{"cleanup.policy": new("compact")}}); err != nil {
		t.Fatal(err)
	}
	wantOrder(t, b, "log", "before their topic was compacted")
	if _, err := b.AlterDerivation(t.Context(), "log", api.DerivationChange{StartFrom: api.StartEarliest}, nil); err != nil {
		t.Fatal(err)
	}
	wantOrder(t, b, "log", "")
}

// The keys that unique has seen are not those of its output.
func TestAStepWhoseStateCannotMovePausesUntilAReplay(t *testing.T) {
	b := merging(t)
	deploy(t, b, derivation("merged", "table", []api.Stage{
		{Module: "unique", Config: []byte(`{"within":"1d"}`)}, {Module: "unwrap", Config: []byte(`{"keys":true}`)},
	}))
	deploy(t, b, rekeyed)
	if d, err := b.Derivation(t.Context(), "table"); err != nil || !strings.Contains(d.PauseReason, "put the rows in order") {
		t.Fatalf("%+v, %v", d, err)
	}
	if _, err := b.AlterDerivation(t.Context(), "table", api.DerivationChange{StartFrom: api.StartEarliest}, nil); err != nil {
		t.Fatal(err)
	}
	wantOrder(t, b, "table", "")
}
