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
		{"lookup", "join", `{"table":"t","key":"value.level","into":"severity"}`},
		{"lookup", "list", `{"table":"t","key":"value.level","missing":"drop"}`},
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
				g.SetTable("t", map[string]string{"error": `{"rank":3,"page":true,"team":"operations"}`})
				b.SetBytes(int64(len(records) * size))
				for b.Loop() {
					g.Run(records...)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(records)), "ns/record")
			})
		}
	}
}

// BenchmarkEvents takes nested events of about 300 bytes through plugins. The events have one shape, or all differ in
// a key.
func BenchmarkEvents(b *testing.B) {
	const event = `{"id":%d,"type":"purchase","at":1767225600000,"user":{"name":"Ann Berg","email":"ann.berg@example.org"},` +
		`"card":"4000123412341234","region":"eu","total":129.95,"items":[{"sku":"A-10001","qty":2},` +
		`{"sku":"B-20002","qty":1}],"session%d":"9f86d081884c7d65","agent":"shop-android/7.1.9"}`
	for _, c := range []struct{ name, config string }{
		{"filter", `{"keep":"value.type != 'heartbeat'"}`},
		{"redact", `{"mask":["user.email","card"]}`},
		{"route", `{"routes":[{"when":"value.region == 'eu'","to":"x"}]}`},
		{"validate", `{"schema":{"required":["id","user"],"properties":{"total":{"minimum":0},"items":{"items":{"required":["sku"]}}}}}`},
	} {
		for _, shapes := range []int{1, 1000} {
			b.Run(fmt.Sprintf("%s/%dshapes", c.name, shapes), func(b *testing.B) {
				records := make([]record.Record, 1000)
				for i := range records {
					records[i].Value = fmt.Appendf(nil, event, i, i%shapes)
				}
				g := load(b, c.name, c.config)
				for b.Loop() {
					g.Run(records...)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(records)), "ns/record")
			})
		}
	}
}
