package transform

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

var (
	narrowSeed      = flag.Uint64("narrow-seed", 1, "first seed of TestNarrowedValuesChangeNoResult")
	narrowPipelines = flag.Uint64("narrow-pipelines", 150, "seeds of TestNarrowedValuesChangeNoResult")
)

// avroVersions are two versions of a subject. The second renames "old" to "c".
var avroVersions = []string{avroSchema(`"name":"old"`), avroSchema(`"name":"c","aliases":["old"]`)}

func avroSchema(third string) string {
	return `{"type":"record","name":"R","fields":[{"name":"a","type":["null","string"],"default":null},` +
		`{"name":"b","type":{"type":"record","name":"B","fields":[{"name":"a","type":"string"},` +
		`{"name":"c","type":["null","int"],"default":null}]}},{` + third + `,"type":"string"},` +
		`{"name":"list","type":{"type":"array","items":"B"}},{"name":"map","type":{"type":"map","values":"boolean"}},` +
		`{"name":"kind","type":{"type":"enum","name":"E","symbols":["x","y"]}},{"name":"d","type":"double"},` +
		`{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}},` +
		`{"name":"value","type":["null","R"],"default":null}]}`
}

// pluginLoader knows some built-in plugins and avroVersions.
func pluginLoader(t *testing.T) *Loader { return pluginLoaderOf(t, plugins.Module) }

func pluginLoaderOf(t *testing.T, moduleOf func(name string) ([]byte, error)) *Loader {
	l := newLoader(t)
	image := l.Image()
	for _, name := range []string{"filter", "redact", "route", "split"} {
		wasm, err := moduleOf(name)
		if err != nil {
			t.Fatal(err)
		}
		add := metadata.AddModule{Name: name, SHA256: fmt.Sprintf("%x", sha256.Sum256(wasm)), Size: int64(len(wasm)), ABI: abi.Name}
		if image, _, err = metadata.Apply(image, metadata.Entry{At: time.UnixMilli(1), Command: add}); err != nil {
			t.Fatal(err)
		}
		l.Modules.(modules)[add.SHA256] = wasm
	}
	l.Image = func() *metadata.Image { return image }
	leader := registry.New(new(statelogtest.Log).Elect())
	for _, text := range avroVersions {
		r := &registry.Request{Op: registry.Register, Subject: "orders-value", Definition: schema.Definition{Text: text}}
		if answer, err := leader.Serve(t.Context(), r); err != nil || answer.Refusal != nil {
			t.Fatal(answer, err)
		}
	}
	l.UseSchemas(&serde.Cache{Ask: func(ctx context.Context, r *registry.Request) (*registry.Answer, error) {
		return leader.Serve(ctx, r)
	}})
	return l
}

// generator makes stages and records that often concern each other.
type generator struct {
	*rand.Rand
	avro bool
}

func (g generator) pick(from ...string) string { return from[g.IntN(len(from))] }

func (g generator) condition() string {
	c := g.pick("value.a", "value.b.a", "$.c", "value['x y']", "value . value.a", "value.list[*].a", "value.kind", "value.b", "key") +
		g.pick(" == 'x'", " != 'x'", " != null", " exists", " != 1", " contains 'y'", " != 'value.c'", ` != 'it\\'s'`)
	switch g.IntN(12) {
	case 0:
		return "not (" + c + " and " + g.condition() + ")"
	case 1, 2, 3:
		return c + " or " + g.condition()
	case 4:
		return c + " or " + g.pick("value contains 'y'", "value[*].a == 'x'", "value.c matches 'x'", "value.é == 'x'", "$ contains ' '")
	}
	return c
}

func (g generator) stage() metadata.Stage {
	s := metadata.Stage{Version: 1, Decode: g.avro}
	s.OnError = []abi.OnError{abi.OnErrorSkip, abi.OnErrorDrop, abi.OnErrorDeadLetter, abi.OnErrorReject}[g.IntN(4)]
	if s.OnError == abi.OnErrorDeadLetter {
		s.DeadLetterTopic = "dead"
	}
	config := `"on_invalid":"` + g.pick("reject", "drop", "keep") + `",`
	switch n := g.IntN(10); {
	case n < 3:
		s.Module, config = "filter", config+`"keep":"`+g.condition()+`"`
	case n < 6:
		s.Module = "route"
		config += fmt.Sprintf(`"copy":%t,"routes":[{"when":"%s","to":"one"},{"when":"%s","to":"two"}]`,
			g.IntN(3) > 0, g.condition(), g.condition())
	case n < 9 || g.avro:
		s.Module = "redact"
		config += fmt.Sprintf(`"key":"0123456789abcdef","replacement":"%s","keep_last":%d,"%s":["%s"],"%s":["%s"]`,
			g.pick("x", "[redacted]", `\"`), g.IntN(2), g.pick("mask", "mask", "remove"), g.pick("a", "b.a", "value.a", "$['x y']", "é"),
			"hash", g.pick("c", "list[].a", "$.b.c", "b", "value.list.c", "kind"))
	default:
		s.Module, config = "split", `"field":"list"`
	}
	s.Config = []byte("{" + config + "}")
	return s
}

// stages returns a pipeline, and a copy whose stages have the default limits as limits of their own.
func (g generator) stages() (stages, limited []metadata.Stage) {
	for range 2 + g.IntN(3) {
		s := g.stage()
		stages = append(stages, s)
		s.Limits.FuelPerRecord = abi.DefaultFuelPerRecord
		limited = append(limited, s)
	}
	return stages, limited
}

// object takes its structure from shape, and its strings and numbers from g.
func (g generator) object(shape generator, depth int) string {
	space := shape.pick("", "", "", " ", "\n\t")
	var members []string
	for range shape.IntN(9 - 3*depth) {
		key := shape.pick("a", "a", "b", "b", "c", "c", "list", "value", "x y", "é", "other", "kind")
		if shape.IntN(60) == 0 {
			key = `\u0061`
		}
		value := g.pick(`"x"`, `"x"`, `"y"`, `"\u0078"`, `"a \"long\" text, with y"`, `""`)
		switch n := shape.IntN(6); {
		case n == 0:
			value = g.pick("1", "1.0", "-2e3", "null", "true", "[]", `{"a":"x"}`)
		case n == 1 && depth < 2:
			value = g.object(shape, depth+1)
		case n == 2 && depth < 2:
			value = "[" + g.object(shape, depth+1) + "," + space + g.object(shape, depth+1) + "]"
		}
		members = append(members, `"`+key+`"`+space+":"+space+value)
	}
	return space + "{" + space + strings.Join(members, space+","+space) + space + "}" + space
}

func (g generator) avroRecord(b []byte) []byte {
	text := func() {
		s := g.pick("x", "x", "y", "", "café \"y\"\n")
		b = append(binary.AppendVarint(b, int64(len(s))), s...)
	}
	optional := func(value func()) {
		if b = append(b, byte(2*g.IntN(2))); b[len(b)-1] != 0 {
			value()
		}
	}
	inner := func() {
		text()
		optional(func() { b = binary.AppendVarint(b, g.Int64N(1<<g.IntN(32))) })
	}
	block := func(item func()) {
		if n := g.IntN(3); n > 0 {
			b = append(b, []byte(g.pick(string(rune(2*n)), string(rune(2*n-1))+"\x00"))...) // the second form has a size
			for range n {
				item()
			}
		}
		b = append(b, 0)
	}
	optional(text)
	inner()
	text()
	block(inner)
	block(func() { text(); b = append(b, byte(g.IntN(2))) })
	b = append(binary.LittleEndian.AppendUint64(append(b, byte(2*g.IntN(2))), g.Uint64()), 2, byte(g.Uint32()))
	optional(func() { b = g.avroRecord(b) })
	return b
}

func (g generator) records() []record.Record {
	all, usual := make([]record.Record, 1+g.IntN(120)), g.Uint64()
	shapes := 1 << g.IntN(8)
	for i := range all {
		var value []byte
		if g.avro {
			value = g.avroRecord([]byte{0, 0, 0, 0, byte(1 + g.IntN(len(avroVersions)))})
		} else {
			value = []byte(g.object(generator{Rand: rand.New(rand.NewPCG(usual, uint64(g.IntN(shapes))))}, 0))
		}
		switch at := g.IntN(len(value)); g.IntN(30) {
		case 0:
			value = nil
		case 1:
			value = value[:at]
		case 2:
			value = slices.Concat([]byte("["), value, []byte("]"))
		case 3, 4, 5:
			value[at] = g.pick("\x00", "\xff", "\x03", "\x7f", `"`, `\`, ",", "}", "0", " ")[0]
		case 6:
			value = append(value, strings.Repeat(" ", 40<<10*g.IntN(2)+1)...)
		}
		all[i] = record.Record{Key: []byte(g.pick("x", "y")), Value: value, OffsetDelta: int32(i), Timestamp: 1}
	}
	return all
}

// transcript runs records, and describes the result and the accounts of the stages. It also returns the fuel.
func transcript(t *testing.T, l *Loader, stages []metadata.Stage, records []record.Record, out *pipeline.Result) (lines []string, fuel int64) {
	p := l.Load(t.Context(), Spec{Name: "orders", Topic: "orders", Place: abi.PlaceWrite, Stages: stages})
	defer p.Release()
	if p.Err() != nil {
		t.Fatal(p.Err())
	}
	in := pipeline.Input{Topic: "orders", Place: abi.PlaceWrite, BaseOffset: -1, Records: records}
	in.Leave = func(l *pipeline.Leaving) error {
		if l.Source%11 == 0 && !l.DeadLetter {
			return fmt.Errorf("cannot store %d bytes", len(l.Value))
		}
		return nil
	}
	for _, in.Trial = range []*engine.Trial{{}, nil} {
		if err := p.Run(t.Context(), in, out); err != nil {
			t.Fatal(err)
		}
		if in.Trial != nil {
			lines = append(lines, fmt.Sprint("metrics ", in.Trial.Metrics))
		}
	}
	for i, v := range out.Verdicts {
		lines = append(lines, fmt.Sprintf("record %d, %.400q: %+v %d", i, records[i].Value, v, out.Outcome(i)))
	}
	for _, e := range slices.Concat(out.Own, out.Routed) {
		headers := slices.DeleteFunc(slices.Clone(e.Headers), func(h record.RecordHeader) bool { return !strings.HasPrefix(string(h.Key), "wasmill.error") })
		lines = append(lines, fmt.Sprintf("from %d to %q: %t %d %q %q %t %q", e.Source, e.Topic, e.Intact, e.OffsetDelta, e.Key, e.Value, e.Value == nil, headers))
	}
	for _, s := range p.run.Stats() {
		fuel, s.Fuel, s.Took = fuel+s.Fuel, 0, 0
		lines = append(lines, fmt.Sprintf("%+v", s))
	}
	return append(lines, fmt.Sprintf("%+v", out.Faults)), fuel
}

func TestNarrowedValuesChangeNoResult(t *testing.T) { compareNarrowedWithWhole(t, pluginLoader(t)) }

// A stage keeps its stored module across an upgrade.
func TestModulesOfAnEarlierReleaseShareAParse(t *testing.T) {
	compareNarrowedWithWhole(t, pluginLoaderOf(t, func(name string) ([]byte, error) {
		if name == "split" {
			return plugins.Module(name)
		}
		return os.ReadFile("../../../plugins/testdata/v0.4.0/" + name + ".wasm")
	}))
}

// compareNarrowedWithWhole relies on a stage with limits of its own getting whole values, even if they equal the default limits.
func compareNarrowedWithWhole(t *testing.T, l *Loader) {
	out := new(pipeline.Result)
	cheaper := map[bool]uint64{}
	for seed := *narrowSeed; seed < *narrowSeed+*narrowPipelines; seed++ {
		g := generator{rand.New(rand.NewPCG(seed, 0)), seed%3 == 0}
		stages, limited := g.stages()
		records := g.records()
		want, wholeFuel := transcript(t, l, limited, records, out)
		got, fuel := transcript(t, l, stages, records, out)
		for i := range want {
			if i == len(got) || got[i] != want[i] {
				t.Fatalf("seed %d, stages %s:\ngot  %.1000s\nwant %.1000s", seed, describeStages(stages), got[min(i, len(got)-1)], want[i])
			}
		}
		if fuel < wholeFuel*9/10 {
			cheaper[g.avro]++
		}
	}
	if least := *narrowPipelines / 8; cheaper[false] < least || cheaper[true] < least {
		t.Errorf("only %d JSON and %d Avro pipelines used less fuel", cheaper[false], cheaper[true])
	}
}

func TestPlainStagesAfterADecodingOneGetTheWholeValue(t *testing.T) {
	filter := metadata.Stage{Module: "filter", Version: 1, Config: []byte(`{"keep":"value.kind exists","on_invalid":"keep"}`)}
	stages := []metadata.Stage{filter, filter, filter}
	stages[0].Decode = true
	value := generator{Rand: rand.New(rand.NewPCG(1, 1))}.avroRecord([]byte{0, 0, 0, 0, 2})
	p := pluginLoader(t).Load(t.Context(), Spec{Name: "orders", Topic: "orders", Place: abi.PlaceWrite, Stages: stages})
	defer p.Release()
	var out pipeline.Result
	err := p.Run(t.Context(), pipeline.Input{Place: abi.PlaceWrite, BaseOffset: -1, Records: []record.Record{{Value: value}}}, &out)
	if err != nil || !out.Unchanged() {
		t.Errorf("the verdicts are %+v: %v", out.Verdicts, err)
	}
}

func describeStages(stages []metadata.Stage) (text string) {
	for _, s := range stages {
		text += fmt.Sprintf("\n%s %s on_error=%s", s.Module, s.Config, s.OnError)
	}
	return text
}
