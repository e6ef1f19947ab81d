package rows

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// BenchmarkChanges reports the time for a change of one of 100,000 rows, whose state is in memory.
func BenchmarkChanges(b *testing.B) {
	const rows, batch = 100_000, 500
	table := memoryTable{}
	for group := range 1000 {
		table[fmt.Sprint(group)] = `{"name":"a customer"}`
	}
	for _, stage := range []string{`filter {"keep":"value.n > 50"}`, `rekey {"fields":["id"]}`, sumByGroup, addRow} {
		step := newStep(b, table, stage)
		step.KeepsKeys, step.KeepsGroups = step.Stages.StageName(0) != "rekey@0", true
		b.Run(step.Stages.StageName(0), func(b *testing.B) {
			random, k := rand.New(rand.NewPCG(1, 1)), newTask(b, step)
			batches := make([][]record.Record, 4*rows/batch)
			for i := range batches {
				for range batch {
					id := random.IntN(rows)
					batches[i] = append(batches[i], rowsOf(fmt.Sprintf(`%d={"id":"o%[1]d","g":"%d","n":%d}`, id, random.IntN(1000), random.IntN(100)))...)
				}
				k.apply(batches[i])
			}
			for i := 0; b.Loop(); i++ {
				k.apply(batches[i%len(batches)])
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batch), "ns/change")
		})
	}
}
