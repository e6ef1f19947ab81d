package transform

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// storedByTopic runs units in turn, and returns the beginnings of the values that each topic gets, in the order of
// their appends.
func storedByTopic(t *testing.T, p *Pipeline, topic string, batches ...record.Batch) map[string][]string {
	t.Helper()
	topics := fakeTopics{wasmtest.CommandTopic: topicOf(wasmtest.CommandTopic, 1), "dead": topicOf("dead", 1)}
	stored := map[string][]string{}
	add := func(topic string, data []byte) {
		for _, s := range recordtest.Read(t, data) {
			stored[topic] = append(stored[topic], string(s.Value[:4]))
		}
	}
	for _, b := range batches {
		unit := Unit{Topics: topics, Pipeline: p, Topic: topicOf(topic, 1), Batches: []Batch{{Data: b}}}
		r, err := NewRewriter(record.NewBudget(admission.Default().Unpack)).Rewrite(t.Context(), unit)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range r.Routed {
			add(o.Topic.Name, Join(o.Batches))
		}
		add(topic, r.Data)
		checkSpan(t, b, r)
	}
	return stored
}

// checkSpan verifies that the output is valid and accounts for exactly the producer's sequences.
func checkSpan(t *testing.T, sent record.Batch, r Rewritten) {
	t.Helper()
	sequences, count, ended := int32(0), 0, false
	for b, err := range record.All(r.Data) {
		if err == nil && b.Count() > 0 {
			err = b.Validate(record.DefaultLimits())
		}
		if err != nil {
			t.Fatal(err)
		}
		if count += int(b.Count()); b.ProducerID() < 0 {
			ended = true
			continue
		}
		if ended || b.ContinuesProducer() != (sequences > 0) {
			t.Errorf("the producer's batch after %d sequences is out of place", sequences)
		}
		sequences += b.LastOffsetDelta() + 1
	}
	if count != r.Written || sent.HasSequence() && sequences != sent.Count() {
		t.Errorf("%d records for %d written, %d sequences for %d sent", count, r.Written, sequences, sent.Count())
	}
}

func TestOrderDoesNotDependOnBatching(t *testing.T) {
	// The second stage dead-letters what the first has made, and both route.
	stage := metadata.Stage{Module: "commands", Version: 1, OnError: abi.OnErrorDeadLetter, DeadLetterTopic: "dead"}
	skips := metadata.Stage{Module: "commands", Version: 1, OnError: abi.OnErrorSkip}
	loader := newLoader(t)
	var pipelines []*Pipeline
	for _, spec := range []Spec{
		{Stages: []metadata.Stage{stage}},
		{Stages: []metadata.Stage{skips, stage}},
		{Stages: []metadata.Stage{stage}, Candidate: &metadata.Candidate{Percent: 50, Stages: []metadata.Stage{stage, stage}}},
	} {
		spec.Name, spec.Version, spec.Place = "orders", 1, abi.PlaceWrite
		p := loader.Load(t.Context(), spec)
		if p.Err() != nil {
			t.Fatal(p.Err())
		}
		defer p.Release()
		pipelines = append(pipelines, p)
	}
	const seed = 9
	rng := rand.New(rand.NewPCG(seed, seed))
	for round := range 120 {
		options := record.BuilderOptions{Codec: record.Codec(rng.IntN(5))}
		if rng.IntN(2) == 0 {
			options.Producer = &record.Producer{ID: 7, BaseSequence: 5}
		}
		padding, n := 2, 1+rng.IntN(12)
		if round%20 == 0 { // the pipeline gets such a batch in parts
			padding, n, options.Codec = partBytes/3, 7, record.CodecLZ4
		}
		var records []record.Record
		var apart []record.Batch
		for i := range n {
			value := fmt.Sprintf("%c%03d%s", "kkkkddefFFxrb"[rng.IntN(13)], i, strings.Repeat(".", padding))
			records = append(records, record.Record{Timestamp: 1, Value: []byte(value)})
			apart = append(apart, recordtest.Build(t, options, records[i]))
		}
		// In the topic CommandTopic, the command x routes to the record's own partition.
		p, topic := pipelines[round%3], []string{"orders", wasmtest.CommandTopic}[rng.IntN(2)]
		want := storedByTopic(t, p, topic, apart...)
		if got := storedByTopic(t, p, topic, recordtest.Build(t, options, records...)); !reflect.DeepEqual(got, want) {
			t.Fatalf("round %d, %s to %s: one batch stores %v, several store %v", round, commandsOf(records), topic, got, want)
		}
	}
}

func TestAddedRecordsDisplaceLaterOnes(t *testing.T) {
	p := loadCommands(t, abi.PlaceWrite)
	for commands, want := range map[string][]int64{
		"kfk":   {0, 1, 2, 3, 4},
		"dFddk": {1, 2, 4},
		"dkdF":  {1, 3, 4},
	} {
		data := recordtest.Build(t, recordtest.Sequence(7, 1, 5), recordtest.Values(strings.Split(commands, "")...)...)
		r := rewriteInto(t, p, 1<<20, fakeTopics{}, Batch{Data: data})
		var got []int64
		next := int64(0)
		for b := range record.All(r.Data) {
			b.SetBaseOffset(next) // as the log does
			for _, s := range recordtest.Read(t, b) {
				got = append(got, s.Offset)
			}
			next = b.NextOffset()
		}
		if !slices.Equal(got, want) || !r.Added {
			t.Errorf("%s: offsets %v, want %v; added: %v", commands, got, want, r.Added)
		}
	}
}
