//go:build !race

// Package languages_test measures one transform, the example "total" of each SDK, in all languages and in Node.js:
//
//	go test ./benchmarks/languages -bench . -benchtime 2s -count 5
package languages_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/javascript"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/python"
)

const (
	orderCount = 5000
	batchSize  = 100
	script     = "../../sdk/js/examples/total.js"
)

var languages = []struct {
	name   string
	module func(testing.TB) []byte
}{
	{"c", func(t testing.TB) []byte { return read(t, "../../sdk/c/examples/total/total.wasm") }},
	{"rust", func(t testing.TB) []byte { return read(t, "../../sdk/rust/guests/total.wasm") }},
	{"assemblyscript", func(t testing.TB) []byte { return read(t, "../../sdk/assemblyscript/guests/total.wasm") }},
	{"go", func(t testing.TB) []byte {
		file := filepath.Join(t.TempDir(), "total.wasm")
		check(t, sdk.BuildGo(t.Context(), "../../sdk/go/examples/total", file))
		return read(t, file)
	}},
	{"javascript", func(t testing.TB) []byte {
		wasm, err := javascript.Module("total.js", read(t, script))
		check(t, err)
		return wasm
	}},
	{"python", func(t testing.TB) []byte {
		wasm, err := python.Module("total.py", read(t, "../../sdk/python/examples/total.py"), nil)
		check(t, err)
		return wasm
	}},
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t testing.TB, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	check(t, err)
	return content
}

// A stage is a write pipeline of one module, with the default limits, and the orders that it processes.
type stage struct {
	wasm     []byte
	pipeline *pipeline.Pipeline
	orders   []order
	records  []record.Record
	result   pipeline.Result
}

func (s *stage) Get(context.Context, string) ([]byte, error) { return s.wasm, nil }

func newStage(t testing.TB, wasm []byte) *stage {
	e, err := engine.New(engine.Options{})
	check(t, err)
	t.Cleanup(func() { check(t, e.Close(context.Background())) })
	s := &stage{wasm: wasm, orders: orders(orderCount)}
	spec := pipeline.StageSpec{Module: "total", Version: 1, Hash: fmt.Sprintf("%x", sha256.Sum256(wasm))}
	s.pipeline, err = pipeline.Compile(t.Context(), e, s, pipeline.Spec{
		Name: "orders", Topic: "orders", Place: abi.PlaceWrite, Stages: []pipeline.StageSpec{spec},
	})
	check(t, err)
	t.Cleanup(s.pipeline.Close)
	for i, o := range s.orders {
		s.records = append(s.records, record.Record{OffsetDelta: int32(i % batchSize), Value: []byte(o.value)})
	}
	return s
}

func (s *stage) run(t testing.TB, first int, trial *engine.Trial) {
	in := pipeline.Input{Topic: "orders", BaseOffset: -1, Records: s.records[first : first+batchSize], Trial: trial}
	check(t, s.pipeline.Run(context.Background(), in, &s.result))
	if len(s.result.Own) != batchSize {
		t.Fatalf("%d of %d records were kept: %+v", len(s.result.Own), batchSize, s.result.Faults)
	}
}

// trailingZeros matches what the languages print differently: 12.5 and 12.50, or 12 and 12.0.
var trailingZeros = regexp.MustCompile(`(\.0+|(\.[1-9])0)}$`)

// verify compares all outputs with the expected bytes, and returns the fuel per record.
func (s *stage) verify(t testing.TB) float64 {
	var trial engine.Trial
	for first := 0; first < orderCount; first += batchSize {
		s.run(t, first, &trial)
		for i, e := range s.result.Own {
			if o := s.orders[first+i]; trailingZeros.ReplaceAllString(string(e.Value), "$2}") != o.want {
				t.Fatalf("%s became\n%s, want\n%s", o.value, e.Value, o.want)
			}
		}
	}
	return float64(trial.Outcome.Fuel) / orderCount
}

func TestLanguagesAgree(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest in Go")
	}
	for _, l := range languages {
		t.Run(l.name, func(t *testing.T) { newStage(t, l.module(t)).verify(t) })
	}
}

// BenchmarkTotal reports the CPU time of the whole process per record. An operation is one pass over all orders.
func BenchmarkTotal(b *testing.B) {
	if runtime.GOOS != "linux" {
		b.Skip("reads CPU time from /proc")
	}
	for _, l := range languages {
		b.Run(l.name, func(b *testing.B) {
			s := newStage(b, l.module(b))
			fuel := s.verify(b)
			runtime.GC() // the compiler's garbage
			before := measure.ProcessorTime(os.Getpid())
			for b.Loop() {
				for first := 0; first < orderCount; first += batchSize {
					s.run(b, first, nil)
				}
			}
			report(b, s.orders, float64(measure.ProcessorTime(os.Getpid())-before))
			b.ReportMetric(fuel, "fuel/record")
		})
	}
	b.Run("node", benchmarkNode)
}

func report(b *testing.B, all []order, nanoseconds float64) {
	size := 0
	for _, o := range all {
		size += len(o.value)
	}
	b.ReportMetric(nanoseconds/float64(b.N*len(all)), "cpu-ns/record")
	b.ReportMetric(float64(size)/float64(len(all)), "B/record")
}

// benchmarkNode runs the same script in Node.js, after enough passes for its JIT compiler.
func benchmarkNode(b *testing.B) {
	const warmUpPasses = 20
	if _, err := exec.LookPath("node"); err != nil {
		b.Skip("needs Node.js")
	}
	all := orders(orderCount)
	values := make([]string, len(all))
	for i, o := range all {
		values[i] = o.value
	}
	node := exec.Command("node", "node.mjs", script)
	node.Stderr = os.Stderr
	stdin, err := node.StdinPipe()
	check(b, err)
	stdout, err := node.StdoutPipe()
	check(b, err)
	check(b, node.Start())
	defer func() { check(b, errors.Join(stdin.Close(), node.Wait())) }()

	requests, replies := json.NewEncoder(stdin), json.NewDecoder(stdout)
	run := func(passes int) float64 {
		var reply struct {
			Nanoseconds float64
			Output      string
		}
		check(b, requests.Encode(passes))
		check(b, replies.Decode(&reply))
		// Node.js rounds long integers, so only the end is compared.
		if want := all[len(all)-1].want; !strings.HasSuffix(reply.Output, want[strings.LastIndex(want, ","):]) {
			b.Fatalf("Node.js wrote %s, want %s", reply.Output, want)
		}
		return reply.Nanoseconds
	}
	check(b, requests.Encode(values))
	run(warmUpPasses)
	nanoseconds := 0.0
	for b.Loop() {
		nanoseconds += run(1)
	}
	report(b, all, nanoseconds)
}
