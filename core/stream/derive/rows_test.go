package derive

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
)

// countRows derives the number of rows of each group from "rows" into the two partitions of "counts".
func countRows(t *testing.T) *flow {
	f := loadBuiltins(t).newFlow(t, map[string]int{"rows": 1, "counts": 2})
	f.apply(metadata.PutDerivation{
		Name: "counts", Topic: "rows", Output: "counts", Stages: []metadata.Stage{builtinStage("aggregate", `{"by":"value.g"}`)},
		Stateful: []string{"aggregate@1"}, Reading: metadata.ReadsRows, Rows: &metadata.RowGrouping{By: "value.g"},
	})
	return f
}

// counts returns the rows of "counts", and its number of records.
func (f *flow) counts() (rows map[string]int, records int) {
	rows = map[string]int{}
	for number := range 2 {
		p := f.at("counts", number)
		p.mu.Lock()
		for _, b := range p.batches {
			for _, r := range recordtest.Read(f.t, b) {
				var total struct{ Count int }
				if delete(rows, string(r.Key)); r.Value != nil {
					f.check(json.Unmarshal(r.Value, &total))
					rows[string(r.Key)] = total.Count
				}
				records++
			}
		}
		p.mu.Unlock()
	}
	return rows, records
}

func rowOf(key, group int) record.Record {
	return record.Record{Timestamp: epoch, Key: fmt.Append(nil, key), Value: fmt.Appendf(nil, `{"g":"g%d"}`, group)}
}

func TestCombinedTotalsSurviveKills(t *testing.T) {
	const rounds, batch = 30, 20
	f, random, groups := countRows(t), rand.New(rand.NewPCG(1, 2)), map[int]int{}
	for range rounds {
		f.alive.Store(1 + random.Int64N(5))
		for range 3 {
			var records []record.Record
			for range batch {
				key := random.IntN(6)
				groups[key] = random.IntN(4)
				records = append(records, rowOf(key, groups[key]))
			}
			f.at("rows", 0).produce(t, records...)
		}
		f.awaitCaughtUp("counts")
		want := map[string]int{}
		for _, group := range groups {
			want[fmt.Sprint("g", group)]++
		}
		if got, _ := f.counts(); !maps.Equal(got, want) {
			t.Fatalf("the counts are %v, want %v", got, want)
		}
	}
	if _, records := f.counts(); records > rounds*3*4 {
		t.Errorf("%d batches have written %d records for four groups", rounds*3, records)
	}
}

// An earlier attempt has divided the batch, and its second write has reached only one partition. The whole batch does not change g0.
func TestRepetitionEndsACombinationAtTheOutputsPosition(t *testing.T) {
	f := countRows(t)
	d := f.image.Load().Derivation("counts")
	f.check(f.manager.AwaitBegun(t.Context(), d.ID))
	f.manager.Close()
	partitionOf := func(group int) int { return int(record.PartitionForKey(fmt.Append(nil, "g", group), 2)) }
	other := 1
	for partitionOf(other) == partitionOf(0) {
		other++
	}
	deletion := rowOf(1, 0)
	deletion.Value = nil
	f.at("rows", 0).produce(t, rowOf(1, 0), deletion, rowOf(2, other))
	for group, next := range map[int]int64{0: 1, other: 3} {
		total := record.Record{Timestamp: epoch, Key: fmt.Append(nil, "g", group), Value: []byte(`{"count":1}`)}
		_, err := f.at("counts", partitionOf(group)).Append(t.Context(), partition.Append{
			Data: recordtest.Build(t, record.BuilderOptions{}, total), Positions: []partition.Position{partition.OffsetPosition(step.Origin(d.ID, 0), next)},
		})
		f.check(err)
	}
	f.restart()
	f.awaitCaughtUp("counts")
	if rows, records := f.counts(); !maps.Equal(rows, map[string]int{fmt.Sprint("g", other): 1}) || records != 3 {
		t.Errorf("the counts are %v, in %d records", rows, records)
	}
}
