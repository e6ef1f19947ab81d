//go:build !race

package plugins_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// BenchmarkAggregate takes one bid per millisecond through aggregate. An auction gets about 16 bids.
func BenchmarkAggregate(b *testing.B) {
	for _, c := range []struct{ name, config string }{
		{"count", `{}`},
		{"tumbling", `{"size":"10s"}`},
		{"fields", `{"size":"10s","fields":["price"]}`},
		{"hopping", `{"size":"10s","advance":"2s"}`},
		{"top_groups", `{"size":"10s","advance":"2s","top_groups":1,"ties":true}`},
		{"top_records", `{"top_records":10,"rank_by":"value.price"}`},
		{"last", `{"last":["value"]}`},
		{"distinct", `{"size":"10s","distinct":["bidder"]}`},
		{"sessions", `{"gap":"10s"}`},
		{"threshold", `{"sliding":"1s","threshold":10}`},
	} {
		b.Run(c.name, func(b *testing.B) {
			rng, records := rand.New(rand.NewPCG(1, 2)), make([]record.Record, 50_000)
			for i := range records {
				auction := i/16 + rng.IntN(100)
				records[i] = record.Record{Key: fmt.Append(nil, auction), Timestamp: 1767225600000 + int64(i), Value: fmt.Appendf(nil,
					`{"auction":%d,"bidder":%d,"price":%d,"channel":"shop","url":"https://example.org/items/%[1]d"}`,
					auction, rng.IntN(1000), rng.IntN(1e6))}
			}
			p, account := newPartition(b, "aggregate"), &fuelAccount{}
			p.configure(c.config)
			var result pipeline.Result
			for b.Loop() {
				p.state.Table = state.NewTable(nil, state.Usage{})
				ctx := pipeline.WithState(engine.WithAccount(b.Context(), account), &p.state)
				for batch := range slices.Chunk(records, 500) {
					if err := p.pipeline.Run(ctx, pipeline.Input{Topic: "test", Records: batch}, &result); err != nil {
						b.Fatal(err)
					}
					p.state.Table.Commit()
				}
			}
			b.ReportMetric(float64(account.total.Load())/float64(b.N*len(records)), "fuel/record")
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(records)), "ns/record")
		})
	}
}
