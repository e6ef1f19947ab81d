package schema

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// numbered joins n copies of a text, in which # stands for the number of the copy.
func numbered(n int, text, separator string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.ReplaceAll(text, "#", fmt.Sprint(i+1))
	}
	return strings.Join(parts, separator)
}

func field(number protowire.Number, content string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), content))
}

func avroList(n int, element string) string {
	return string(binary.AppendVarint(nil, int64(n))) + strings.Repeat(element, n) + "\x00"
}

// within runs an operation with a limit in bytes.
func within(t *testing.T, limit int64, operation func(*workmem.Meter)) error {
	t.Helper()
	budgets := admission.Default().Schemas
	budgets.MaxBytes, budgets.Small, budgets.Large = limit, budgets.Small.Sub(0), budgets.Large.Sub(1)
	m := &workmem.Meter{Budgets: &budgets}
	return m.Run(t.Context(), func() { operation(m) })
}

// inExactProcess reports whether garbage collections stop the program, so that they count no garbage as live. If they do
// not, it runs the test in a process in which they do.
func inExactProcess(t *testing.T) bool {
	t.Helper()
	const setting = "gcstoptheworld=1"
	if os.Getenv("GODEBUG") == setting {
		return true
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "GODEBUG="+setting)
	out, err := child.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Error(err)
	}
	return false
}

// liveBytes returns the most live heap that it saw during an operation. On a busy machine it can miss the peak.
func liveBytes(operation func()) int64 {
	defer debug.SetGCPercent(debug.SetGCPercent(15))
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	runtime.GC()
	runtime.GC() // empties the pools
	metrics.Read(sample)
	before := sample[0].Value.Uint64()
	peak, done := before, make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { operation(); close(done) })
	defer wg.Wait()
	for {
		select {
		case <-done:
			return int64(peak - before)
		default:
			runtime.Gosched()
			metrics.Read(sample)
			peak = max(peak, sample[0].Value.Uint64())
		}
	}
}

const listProto = `syntax="proto3"; message M { repeated M m = 1; repeated int32 n = 2; string s = 3; }`

func TestChargesCoverMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("measures the heap")
	}
	if !inExactProcess(t) {
		return
	}
	compile := func(language Type, text string) func(*workmem.Meter) {
		return func(m *workmem.Meter) {
			_, _ = CompileWithin(m, Source{Definition: Definition{Type: language, Text: text}})
		}
	}
	check := func(language Type, text, payload string) func(*workmem.Meter) {
		s, value := compiled(t, language, text), append(slices.Clone(header), payload...)
		return func(m *workmem.Meter) { _ = s.Check(&Scratch{Meter: m}, value) }
	}
	change := func(language Type, text, payload string) func(*workmem.Meter) {
		s, value := compiled(t, language, text), append(slices.Clone(header), payload...)
		made, _ := s.AppendJSON(nil, value)
		made = []byte(strings.ReplaceAll(string(made), `"a"`, `"b"`))
		return func(m *workmem.Meter) { _, _ = s.Encode(&Scratch{Meter: m}, nil, made, value) }
	}
	long, fields := strings.Repeat("n", 2000), `syntax="proto3"; message M {`+numbered(4000, "string f# = #;", "")+"}"
	for name, operation := range map[string]func(*workmem.Meter){
		"JSON objects":     check(JSON, `{"items":{"type":"object"}}`, "["+numbered(40_000, `{"x":1}`, ",")+"]"),
		"JSON members":     check(JSON, `{"type":"object"}`, "{"+numbered(80_000, `"#":#`, ",")+"}"),
		"JSON errors":      check(JSON, `{"items":{"required":[`+numbered(100, `"f#"`, ",")+`]}}`, "["+numbered(5000, `{}`, ",")+"]"),
		"JSON numbers":     check(JSON, `{"items":{"anyOf":[{"type":"null"},{"minimum":0,"multipleOf":1}]}}`, "["+numbered(150_000, "1", ",")+"]"),
		"JSON unique":      check(JSON, `{"uniqueItems":true}`, "["+numbered(100_000, "#", ",")+"]"),
		"JSON validator":   check(JSON, `{"properties":{`+numbered(3000, `"f#":{"type":"string"}`, ",")+`}}`, "{}"),
		"JSON enum":        compile(JSON, `{"enum":[`+numbered(100_000, "#", ",")+`]}`),
		"JSON bounds":      compile(JSON, `{"anyOf":[`+numbered(2000, `{"minimum":1e9999}`, ",")+`]}`),
		"JSON properties":  compile(JSON, `{"properties":{`+numbered(3000, `"f#":{"type":"string","maxLength":9}`, ",")+`}}`),
		"JSON patterns":    compile(JSON, `{"properties":{`+numbered(1000, `"f#":{"pattern":"^\\pL{1,200}#$"}`, ",")+`}}`),
		"JSON addresses":   compile(JSON, `{"properties":{"`+long+`":{"anyOf":[`+numbered(2000, `{"const":#}`, ",")+`]}}}`),
		"JSON violations":  compile(JSON, `{"$schema":"https://json-schema.org/draft/2020-12/schema","anyOf":[`+numbered(5000, "#", ",")+`]}`),
		"Avro fields":      compile(Avro, recordOf(numbered(5000, `{"name":"f#","type":["null","int"],"default":null}`, ","))),
		"Avro symbols":     compile(Avro, `{"type":"enum","name":"E","symbols":[`+numbered(50_000, `"s#"`, ",")+`]}`),
		"Avro namespace":   compile(Avro, `{"type":"record","name":"`+long+`.R","fields":[`+numbered(2000, `{"name":"f#","type":["null","R"]}`, ",")+`]}`),
		"Avro escapes":     check(Avro, `"string"`, string(binary.AppendVarint(nil, 2<<20))+strings.Repeat("\x01", 2<<20)),
		"Avro change":      change(Avro, `{"type":"array","items":"string"}`, avroList(100_000, "\x02a")),
		"Protobuf fields":  compile(Protobuf, fields),
		"Protobuf binary":  compile(Protobuf, compiled(t, Protobuf, fields).Serialized),
		"Protobuf scope":   compile(Protobuf, `syntax="proto3"; message `+long+` { message N {} `+numbered(1000, "N f# = #;", "")+"}"),
		"Protobuf list":    check(Protobuf, listProto, "\x00"+strings.Repeat(field(1, field(3, "a")), 40_000)),
		"Protobuf numbers": check(Protobuf, listProto, "\x00"+field(2, strings.Repeat("\x01", 400_000))),
		"Protobuf change":  change(Protobuf, listProto, "\x00"+strings.Repeat(field(1, field(3, "a")), 15_000)),
	} {
		live := liveBytes(func() { operation(nil) })
		if err := within(t, live*3/4, operation); live > 1<<20 && !errors.Is(err, workmem.ErrTooLarge) {
			t.Errorf("%s: it takes %d KiB, and is charged less than three quarters of that", name, live>>10)
		}
		if err := within(t, 64<<20, operation); err != nil {
			t.Errorf("%s: it takes %d KiB: %v", name, live>>10, err)
		}
	}
}

func TestExpansionsAreRefused(t *testing.T) {
	long := strings.Repeat("n", 200_000)
	for _, d := range []Definition{
		{Type: JSON, Text: `{"properties":{"` + long + `":{"anyOf":[` + numbered(5000, `{}`, ",") + `]}}}`},
		{Type: JSON, Text: `{"pattern":"` + strings.Repeat(`\\pL`, 100_000) + `"}`},
		{Type: Avro, Text: `{"type":"record","name":"` + long + `.R","fields":[` + numbered(5000, `{"name":"f#","type":["null","R"]}`, ",") + `]}`},
		{Type: Protobuf, Text: `syntax="proto3"; message ` + long + ` {` + numbered(5000, "int32 f# = #;", "") + "}"},
	} {
		err := within(t, 64<<20, func(m *workmem.Meter) { _, _ = CompileWithin(m, Source{Definition: d}) })
		if !errors.Is(err, workmem.ErrTooLarge) {
			t.Errorf("%s %.40s: %v", d.Type, d.Text, err)
		}
	}
	s := compiled(t, Avro, `{"type":"array","items":`+recordOf(`{"name":"a","type":"string","default":"`+long+`"}`)+`}`)
	made, original := []byte("["+numbered(5000, "{}", ",")+"]"), append(slices.Clone(header), 0)
	err := within(t, 8<<20, func(m *workmem.Meter) { _, _ = s.Encode(&Scratch{Meter: m}, nil, made, original) })
	if !errors.Is(err, workmem.ErrTooLarge) {
		t.Errorf("default values: %v", err)
	}
}

func TestComparisonsAreCharged(t *testing.T) {
	cycle := func(n int) *Schema {
		definitions := make([]string, n)
		for i := range n {
			definitions[i] = fmt.Sprintf(`"d%d":{"type":"array","items":{"$ref":"#/$defs/d%d"}}`, i, (i+1)%n)
		}
		return compiled(t, JSON, `{"$ref":"#/$defs/d0","$defs":{`+strings.Join(definitions, ",")+`}}`)
	}
	a, b := cycle(101), cycle(103)
	if err := within(t, 8<<20, func(m *workmem.Meter) { a.ReadsWithin(m, b) }); !errors.Is(err, workmem.ErrTooLarge) {
		t.Error(err)
	}
}

func TestPatternsBeyondTheKeptOnesApply(t *testing.T) {
	s := compiled(t, JSON, `{"properties":{`+numbered(300, `"f#":{"pattern":"^[a-z]{1,1000}#$"}`, ",")+`}}`)
	if s.Size() > 2*maxKeptPatternBytes {
		t.Errorf("the schema retains %d bytes", s.Size())
	}
	if err := s.Check(new(Scratch), framed("{"+numbered(300, `"f#":"a#"`, ",")+"}")); err != nil {
		t.Error(err)
	}
	for i := 1; i <= 300; i += 20 {
		err := s.Check(new(Scratch), framed(fmt.Sprintf(`{"f%d":"a0"}`, i)))
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("/f%d/pattern", i)) {
			t.Errorf("f%d: %v", i, err)
		}
	}
	for _, text := range []string{`^\pL{1,99}$|^1`, `(?i)^\pL{2,99}\Q.`} {
		p, err := (&patternSet{byText: map[string]*pattern{}}).add(nil, text)
		for _, value := range []string{"ab", "1x", "AB.", "-ab", ""} {
			if err != nil || p.String() != text || p.MatchString(value) != regexp.MustCompile(text).MatchString(value) {
				t.Errorf("%s on %q: %v", text, value, err)
			}
		}
	}
}

func BenchmarkCheck(b *testing.B) {
	for name, c := range map[string]struct {
		schema *Schema
		value  []byte
	}{
		"Avro":     {compiled(b, Avro, paymentAvro), payment("a@x.org", "x", "A")},
		"Protobuf": {compiled(b, Protobuf, orderProto), order("a@x.org", "pen", "ink")},
		"JSON": {
			compiled(b, JSON, `{"type":"object","required":["id"],"properties":{"id":{"type":"integer"},"mail":{"type":"string"}}}`),
			framed(`{"id":7,"mail":"a@x.org","tags":["a","b"]}`),
		},
	} {
		b.Run(name, func(b *testing.B) {
			w := &Scratch{Meter: &workmem.Meter{Budgets: &admission.Default().Schemas}}
			for b.Loop() {
				_ = w.Meter.Run(b.Context(), func() { _ = c.schema.Check(w, c.value) })
			}
		})
	}
}
