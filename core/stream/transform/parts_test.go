package transform

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/abi"
)

// rewritten describes what a write pipeline makes of an idempotent producer's batch, and counts the batches of its own partition.
func rewritten(t *testing.T, l *Loader, stages []metadata.Stage, batch record.Batch) (lines []string, batches int) {
	p := l.Load(t.Context(), Spec{Name: "orders", Topic: "orders", Place: abi.PlaceWrite, Stages: stages})
	defer p.Release()
	topics := fakeTopics{"one": topicOf("one", 1), "two": topicOf("two", 3), "dead": topicOf("dead", 1)}
	own := topicOf("orders", 1)
	own.MaxMessageBytes = partBytes
	made, err := NewRewriter(record.NewBudget(admission.Default().Unpack)).Rewrite(t.Context(),
		Unit{Pipeline: p, Topic: own, Batches: []Batch{{Data: batch}}, Topics: topics})
	if err != nil {
		t.Fatal(err)
	}
	defer made.Release()
	for _, o := range made.Routed {
		for _, r := range recordtest.Read(t, o.Data()) {
			lines = append(lines, fmt.Sprintf("%s/%d: %q %q", o.Topic.Name, o.Number, r.Key, r.Value))
		}
	}
	slices.Sort(lines) // the records that different stages route to one topic have no common order
	for _, r := range recordtest.Read(t, made.Data) {
		lines = append(lines, fmt.Sprintf("offset %d: %q %q", r.Offset, r.Key, r.Value))
	}
	var last record.Batch
	for last, err = range record.All(made.Data) {
		if batches++; err != nil || last.ContinuesProducer() != (batches > 1) {
			t.Fatalf("batch %d continues the producer's: %t (%v)", batches, last.ContinuesProducer(), err)
		}
	}
	for _, r := range made.Rejected {
		lines = append(lines, fmt.Sprint("rejected ", r))
	}
	return append(lines, fmt.Sprint(last.NextOffset(), made.Written, made.Added), fmt.Sprint("dropped ", made.Dropped)), batches
}

// Stages with limits of their own get large parts, even if the limits equal the defaults.
func TestSmallPartsChangeNoRecord(t *testing.T) {
	const seeds = 24
	l, divided := pluginLoader(t), 0
	for seed := range uint64(seeds) {
		g := generator{rand.New(rand.NewPCG(seed, 1)), seed%3 == 0}
		stages, limited := g.stages()
		var records []record.Record
		for len(records) < 1200 {
			records = append(records, g.records()...)
		}
		options := recordtest.Sequence(7, 0, 0)
		if seed%4 == 0 {
			options.Codec = record.CodecLZ4
		}
		batch := recordtest.Build(t, options, records...)
		want, whole := rewritten(t, l, limited, batch)
		got, batches := rewritten(t, l, stages, batch)
		for i := range want {
			if i == len(got) || got[i] != want[i] {
				t.Fatalf("seed %d, stages %s:\ngot  %.1000s\nwant %.1000s", seed, describeStages(stages), got[min(i, len(got)-1)], want[i])
			}
		}
		if batches > whole {
			divided++
		}
		if options.Codec != record.CodecNone && batches != whole {
			t.Errorf("seed %d: a compressed batch became %d, want %d", seed, batches, whole)
		}
	}
	if divided < 3 {
		t.Errorf("only %d of %d batches were divided", divided, seeds)
	}
}
