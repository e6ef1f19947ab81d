//go:build !race

package plugins_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// BenchmarkPlugins takes batches of 64 KiB through each plugin, of records like those of the benchmarks "transforms".
func BenchmarkPlugins(b *testing.B) {
	for _, c := range []struct{ name, does, config string }{
		{"redact", "nothing", `{"mask":["card"]}`},
		{"redact", "mask", `{"mask":["from"]}`},
		{"redact", "hash", `{"hash":["from"],"key":"0123456789abcdef"}`},
		{"filter", "key", `{"keep":"key startsWith 'key-'"}`},
		{"filter", "value", `{"keep":"value.level == 'error'"}`},
		{"filter", "three", `{"keep":"value.level == 'error' and (value.from == 'x' or not value.card exists)"}`},
		{"cel", "value", `{"keep":"value.level == 'error'"}`},
		{"route", "none", `{"routes":[{"when":"value.level == 'info'","to":"t"}]}`},
		{"pii", "mask", `{}`},
		{"validate", "valid", `{"schema":{"required":["message","level"],"properties":{"level":{"type":"string"}}}}`},
		{"project", "two", `{"fields":{"text":"message","level":"level"}}`},
		{"project", "flatten", `{"flatten":"."}`},
		{"rename", "one", `{"fields":{"from":"sender"}}`},
		{"cast", "nothing", `{"fields":{"level":"string"}}`},
		{"rekey", "one", `{"fields":["from"]}`},
		{"enrich", "field", `{"by":"value.level","table":{"error":3},"field":"severity"}`},
		{"sample", "half", `{"percent":50}`},
		{"dedupe", "value", `{"by":"value.message"}`},
		{"convert", "csv", `{"to":"csv","columns":["level","from","message"]}`},
	} {
		for _, size := range []int{100, 1024} {
			b.Run(fmt.Sprintf("%s/%s/%dB", c.name, c.does, size), func(b *testing.B) {
				const head, tail = `{"message":"`, `","from":"ann@x.org","level":"error"}`
				value := []byte(head + strings.Repeat("lorem ipsum ", 100)[:size-len(head)-len(tail)] + tail)
				records := make([]record.Record, 64<<10/size)
				for i := range records {
					records[i].Key, records[i].Value = []byte("key-1"), value
				}
				g := load(b, c.name, c.config)
				b.SetBytes(int64(len(records) * size))
				for b.Loop() {
					g.Run(records...)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(records)), "ns/record")
			})
		}
	}
}
