package transform

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/javascript"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// purchaseSchema is that of the job "total" in benchmarks/peers.
const purchaseSchema = `{"type":"record","name":"Purchase","fields":[` +
	`{"name":"id","type":"long"},{"name":"at","type":"long"},{"name":"type","type":"string"},` +
	`{"name":"customer","type":{"type":"record","name":"Customer","fields":[` +
	`{"name":"name","type":"string"},{"name":"email","type":"string"}]}},` +
	`{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[` +
	`{"name":"sku","type":"string"},{"name":"price","type":"double"},{"name":"quantity","type":"int"}]}}},` +
	`{"name":"session","type":"string"},{"name":"total","type":"double"}]}`

// purchase returns value n of purchaseSchema.
func purchase(n int) []byte {
	r := rand.New(rand.NewPCG(uint64(n), 0))
	b := binary.AppendVarint(binary.AppendVarint([]byte{0, 0, 0, 0, 1}, int64(n)), 1_700_000_000_000+int64(n))
	text := func(format string, args ...any) {
		s := fmt.Sprintf(format, args...)
		b = append(binary.AppendVarint(b, int64(len(s))), s...)
	}
	text("purchase")
	text("Customer %d", r.IntN(1e5))
	text("customer%d@example.com", r.IntN(1e5))
	items := 1 + r.IntN(3)
	b = binary.AppendVarint(b, int64(items))
	for range items {
		text("SKU-%05d", r.IntN(1e5))
		b = binary.LittleEndian.AppendUint64(b, math.Float64bits(float64(50+r.IntN(20_000))/100))
		b = binary.AppendVarint(b, 1+r.Int64N(5))
	}
	b = append(b, 0)
	text("%016x%016x", r.Uint64(), r.Uint64())
	return binary.LittleEndian.AppendUint64(b, 0)
}

// loadDecoding returns a write pipeline with one module, which decodes values of purchaseSchema.
func loadDecoding(t testing.TB, wasm []byte) *Pipeline {
	l := newLoader(t)
	add := metadata.AddModule{Name: "guest", SHA256: fmt.Sprintf("%x", sha256.Sum256(wasm)), Size: int64(len(wasm)), ABI: abi.Name}
	image, _, err := metadata.Apply(l.Image(), metadata.Entry{At: time.UnixMilli(1), Command: add})
	if err != nil {
		t.Fatal(err)
	}
	l.Modules.(modules)[add.SHA256], l.Image = wasm, func() *metadata.Image { return image }
	leader := registry.New(new(statelogtest.Log).Elect())
	r := &registry.Request{Op: registry.Register, Subject: "orders-value", Definition: schema.Definition{Text: purchaseSchema}}
	if answer, err := leader.Serve(t.Context(), r); err != nil || answer.Refusal != nil {
		t.Fatal(answer, err)
	}
	l.UseSchemas(&serde.Cache{Ask: leader.Serve})
	stages := []metadata.Stage{{Module: "guest", Version: 1, Decode: true}}
	p := l.Load(t.Context(), Spec{Name: "orders", Topic: "orders", Place: abi.PlaceWrite, Stages: stages})
	t.Cleanup(p.Release)
	if p.Err() != nil {
		t.Fatal(p.Err())
	}
	return p
}

func purchases(count int) pipeline.Input {
	in := pipeline.Input{Topic: "orders", Place: abi.PlaceWrite, BaseOffset: -1, Records: make([]record.Record, count)}
	for i := range in.Records {
		in.Records[i] = record.Record{Value: purchase(i), OffsetDelta: int32(i), Timestamp: 1}
	}
	return in
}

// The outputs of one record can be unchanged, spliced into Avro, written through JSON, or refused.
func TestDeclaredFieldsOfAvroGiveTheResultsOfWholeValues(t *testing.T) {
	const edits = `
function edit(order, out, n, emit) {
  emit();
  order.customer.email = "é" + n;
  order.total = n / 4;
  emit();
  if (n % 2 == 0) order.items.push({ sku: "new", price: 1, quantity: 2 });
  if (n % 5 == 0) order.items[0].quantity = 0.5;
  emit();
  order.items.pop();
  if (n % 3 == 0) emit();
}
`
	var results [2][]string
	for i, script := range []string{
		`export const paths = ["id", "customer.email", "items", "total"];
export function each(order, out) { edit(order, out, order.id, () => out.emit({})); }`,
		`export function transform(record, out) {
  const order = record.json();
  edit(order, out, order.id, () => out.emit({ value: order }));
}`,
	} {
		wasm, err := javascript.Module("edit.js", []byte(script+edits))
		if err != nil {
			t.Fatal(err)
		}
		in, out := purchases(100), new(pipeline.Result)
		in.Records[7].Value = in.Records[7].Value[:40]
		if err := loadDecoding(t, wasm).Run(t.Context(), in, out); err != nil {
			t.Fatal(err)
		}
		for _, e := range out.Own {
			results[i] = append(results[i], fmt.Sprintf("%d %q", e.Source, e.Value))
		}
		for _, v := range out.Verdicts {
			results[i] = append(results[i], v.Message)
		}
		if len(out.Own) < 200 {
			t.Fatalf("script %d has only %d outputs: %+v", i, len(out.Own), out.Verdicts[1])
		}
	}
	for i, want := range results[1] {
		if got := results[0][min(i, len(results[0])-1)]; got != want {
			t.Fatalf("got  %s\nwant %s", got, want)
		}
	}
}

// BenchmarkTotalOnAvro runs the stage of the job "total" with typed frames in Rust, and with dynamic ones in JavaScript.
func BenchmarkTotalOnAvro(b *testing.B) {
	for _, guest := range [][2]string{{"rust", "rust/guests/total.wasm"}, {"javascript", "js/examples/total.js"}} {
		b.Run(guest[0], func(b *testing.B) {
			wasm, err := os.ReadFile("../../../sdk/" + guest[1])
			if err == nil && guest[0] == "javascript" {
				wasm, err = javascript.Module("total.js", wasm)
			}
			if err != nil {
				b.Fatal(err)
			}
			p, in, out := loadDecoding(b, wasm), purchases(1000), new(pipeline.Result)
			b.ReportAllocs()
			for b.Loop() {
				if err := p.Run(b.Context(), in, out); err != nil || len(out.Own) != len(in.Records) {
					b.Fatal(err, out.Faults)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(in.Records)), "ns/record")
		})
	}
}
