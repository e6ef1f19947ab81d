package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const (
	i32 = wasmtest.I32
	i64 = wasmtest.I64
)

// forever is a function's code that never ends.
func forever(c *wasmtest.Code) { c.Forever().Unreachable() }

// logging logs a line at an address and then does something else.
func logging(then func(c *wasmtest.Code)) []byte {
	return wasmtest.With(wasmtest.Parts{
		Imports: [][4]string{{"wasmill_v1", "log", i32 + i32 + i32, ""}}, Data: "here",
		Process: func(c *wasmtest.Code) {
			c.I32(1).I32(wasmtest.DataAt).I32(4).Call(0)
			then(c)
		},
	})
}

// awaitLines waits until a module has said so many lines, and returns them.
func awaitLines(t *testing.T, c *client.Client, name string, n int) (lines []client.ModuleLogLine) {
	t.Helper()
	for after := int64(0); len(lines) < n; {
		more := must(c.ModuleLogs(deadline(t), name, after, patience))(t)
		if len(more) == 0 {
			t.Fatalf("%s said %d lines, want %d", name, len(lines), n)
		}
		lines, after = append(lines, more...), more[len(more)-1].Number
	}
	return lines
}

// While a module loops in all of its instances, and may go on for a quarter of an hour, everything else goes on: other
// topics, with and without modules, uploads, the deletion of its pipeline and of itself, and the end of the broker.
func TestLoopingModuleStopsNobody(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--shutdown-timeout", "1h", "--wasm-instances", "4"}})
	w := newWitness(t, b)
	c := b.Client(t)
	must(c.PutModule(deadline(t), "endless", logging(forever)))(t)
	topic(t, c, "stuck", 1)
	stage := client.Stage{Module: "endless", Limits: client.StageLimits{FuelPerRecord: abi.MostFuel}}
	must(c.SetPipeline(deadline(t), "stuck", []client.Stage{stage}))(t)

	var stuck sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	defer stuck.Wait()
	defer cancel()
	for range 6 { // more than there are instances
		stuck.Go(func() {
			req, err := http.NewRequestWithContext(ctx, "POST", b.URL+"/v1/topics/stuck/records", strings.NewReader("x"))
			if err != nil {
				t.Error(err)
				return
			}
			if resp, err := http.DefaultClient.Do(req); err == nil { // the broker ends, or this test
				resp.Body.Close()
				if resp.StatusCode < 300 {
					t.Errorf("a record went through an endless module: %s", resp.Status)
				}
			}
		})
	}
	awaitLines(t, c, "endless", 4)

	w.check(t, b)
	must(c.PutModule(deadline(t), "identity", wasmtest.Identity()))(t)
	topic(t, c, "other", 1)
	must(c.SetPipeline(deadline(t), "other", []client.Stage{{Module: "identity"}}))(t)
	for i := range 50 {
		produce(t, c, "other", 0, fmt.Sprint(i))
	}
	if err := c.DeletePipeline(deadline(t), "stuck"); err != nil {
		t.Fatal(err)
	}
	if err := c.DeleteModule(deadline(t), "endless", 0); err != nil {
		t.Fatal(err)
	}
	produce(t, c, "stuck", 0, "free again")
	w.check(t, b)
	b.Signal(t, syscall.SIGTERM)
	b.Wait(t)
	again := b.Restart(t)
	w.check(t, again)
}

// A call that loops ends when its client leaves, and its instance is free for others.
func TestLoopingCallEndsWithItsClient(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--wasm-instances", "1"}})
	c := b.Client(t)
	must(c.PutModule(deadline(t), "moody", logging(func(c *wasmtest.Code) {
		c.Get(1).I32(1000).Gt().If().Forever().End().I64(wasmtest.NoActions) // it loops on large records
	})))(t)
	topic(t, c, "moody", 1)
	stage := client.Stage{Module: "moody", Limits: client.StageLimits{FuelPerRecord: abi.MostFuel}}
	must(c.SetPipeline(deadline(t), "moody", []client.Stage{stage}))(t)

	ctx, leave := context.WithCancel(t.Context())
	left := make(chan error, 1)
	go func() {
		_, err := c.ProduceBatches(ctx, "moody", 0, batch(t, record.BuilderOptions{}, strings.Repeat("x", 1000)))
		left <- err
	}()
	awaitLines(t, c, "moody", 1)
	leave()
	if err := <-left; !errors.Is(err, context.Canceled) {
		t.Errorf("the client that left got %v", err)
	}
	must(c.ProduceBatches(deadline(t), "moody", 0, batch(t, record.BuilderOptions{}, "x")))(t)
}

// hostile are modules that try to take more than they get, and what their records are rejected with.
func hostile() map[string]struct {
	wasm []byte
	says string
} {
	type module = struct {
		wasm []byte
		says string
	}
	process := func(code func(c *wasmtest.Code)) []byte { return wasmtest.With(wasmtest.Parts{Process: code}) }
	const fuel = "units of fuel"
	return map[string]module{
		"loop":          {process(forever), fuel},
		"loop in alloc": {wasmtest.With(wasmtest.Parts{Alloc: forever}), fuel},
		"recursion": {process(func(c *wasmtest.Code) { // two calls of itself, hundreds of levels deep, and no loop
			c.Get(1).I32(500).Gt().If().I64(0).Return().End()
			c.Get(0).Get(1).I32(1).Add().Call(1).Drop()
			c.Get(0).Get(1).I32(1).Add().Call(1)
		}), fuel},
		"stack overflow": {process(func(c *wasmtest.Code) { c.Get(0).Get(1).Call(1) }), "stack overflow"},
		"memory bomb": {process(func(c *wasmtest.Code) {
			c.Loop().I32(16).MemoryGrow().Drop().I32(0).I32(1).MemorySize().I32(1 << 16).Mul().MemoryFill().Br(0).End().Unreachable()
		}), fuel},
		"table bomb": {wasmtest.With(wasmtest.Parts{Tables: []int{1}, Process: func(c *wasmtest.Code) {
			c.Loop().TableGrow(0, 1<<16).Drop().Br(0).End().Unreachable()
		}}), fuel},
		"memory.fill": {wasmtest.With(wasmtest.Parts{Memory: [2]int{1024, 0}, Process: func(c *wasmtest.Code) {
			c.Loop().I32(0).I32(1).I32(64 << 20).MemoryFill().Br(0).End().Unreachable()
		}}), fuel},
		"log flood": {logging(func(c *wasmtest.Code) {
			c.Loop().I32(3).I32(0).I32(4096).Call(0).Br(0).End().Unreachable()
		}), fuel},
	}
}

// What a module tries costs the record that it tries it with, and neither other topics nor the broker's memory and log.
func TestHostileModules(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	w := newWitness(t, b)
	c := b.Client(t)
	var flooded time.Duration
	for name, tc := range hostile() {
		t.Run(name, func(t *testing.T) {
			name := strings.ReplaceAll(name, " ", "-")
			topic(t, c, name, 1)
			must(c.PutModule(deadline(t), name, tc.wasm))(t)
			stage := client.Stage{Module: name, Limits: client.StageLimits{FuelPerRecord: 100_000_000}}
			must(c.SetPipeline(deadline(t), name, []client.Stage{stage}))(t)
			if began := time.Now(); name == "log-flood" {
				defer func() { flooded = time.Since(began) }()
			}
			done := make(chan answer, 1)
			go func() {
				done <- call(t, b, "POST", "/v1/topics/"+name+"/records", []byte("x"), "Content-Type", "text/plain")
			}()
			w.check(t, b)
			a := <-done
			refusal{code: errcode.InvalidRecord}.expect(t, a)
			if !bytes.Contains(a.Body, []byte(tc.says)) || !bytes.Contains(a.Body, []byte(name+"@1")) {
				t.Errorf("the record was rejected with %s, which does not say %q or the module", a.Body, tc.says)
			}
			lines := awaitLines(t, c, name, 1)
			if last := lines[len(lines)-1]; !strings.Contains(last.Line, tc.says) && name != "log-flood" || len(lines) > 100 {
				t.Errorf("%d lines of log, the last is %+v", len(lines), last)
			}
		})
	}
	// A module may log 50 lines at once and 10 per second. Each has 4,096 zeros, which the log spells with four characters.
	const lineBytes, otherBytes = 4*4096 + 128, 64 << 10
	if n := len(b.Log()); n > (51+int(10*flooded.Seconds()))*lineBytes+otherBytes {
		t.Errorf("the broker's log has %d bytes after a flood of %v", n, flooded)
	}
	if _, peak := b.Memory(t); !harness.Raced && peak > 512<<20 {
		t.Errorf("the broker took %d bytes of memory", peak)
	}
	w.survive(t, b)
}

// Modules that do not come to an end before there is a record are refused where they are named.
func TestEndlessStarts(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	w := newWitness(t, b)
	c := b.Client(t)
	start := wasmtest.New()
	start.Func("wasmill_alloc", i32, i32, 0, func(c *wasmtest.Code) { c.I32(8) })
	start.Func("wasmill_process_v1", i32+i32, i64, 0, func(c *wasmtest.Code) { c.I64(0) })
	start.Start(start.Func("", "", "", 0, forever))
	for name, wasm := range map[string][]byte{
		"start":       start.Bytes(),
		"_initialize": wasmtest.With(wasmtest.Parts{Initialize: forever}),
		"fields":      wasmtest.With(wasmtest.Parts{Fields: forever}),
	} {
		refusal{code: errcode.InvalidModule, says: []string{"units of fuel"}}.
			expect(t, call(t, b, "PUT", "/v1/modules/"+name, wasm, "Content-Type", typeWasm))
		w.check(t, b)
	}
	must(c.PutModule(deadline(t), "init", wasmtest.With(wasmtest.Parts{Init: forever})))(t)
	refusal{code: errcode.InvalidPipeline, says: []string{"init@1", "units of fuel"}}.
		expect(t, call(t, b, "PUT", "/v1/topics/"+witnessTopic+"/pipeline", []byte(`{"stages":[{"module":"init"}]}`), "Content-Type", typeJSON))
	w.check(t, b)
}

// However many push versions of one module at a time, each gets its own number, and equal bytes are one version.
func TestConcurrentUploads(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	var uploads sync.WaitGroup
	for i := range 12 {
		uploads.Go(func() {
			if _, err := c.PutModule(deadline(t), "shared", wasmtest.Commands(i%6)); err != nil {
				t.Error(err)
			}
		})
	}
	uploads.Wait()
	versions := must(c.ModuleVersions(deadline(t), "shared"))(t)
	hashes := map[string]bool{}
	for i, v := range versions {
		hashes[v.SHA256] = true
		if v.Version != i+1 {
			t.Errorf("version %d is number %d", i+1, v.Version)
		}
	}
	if len(hashes) != 6 {
		t.Errorf("there are %d different modules, want 6", len(hashes))
	}
}

// A stage without a version gets the one that was checked, also when another one is pushed during the check.
func TestPushDuringPipelineCheck(t *testing.T) {
	t.Parallel()
	c := harness.Start(t, harness.Options{}).ClientWith(t, client.Options{Timeout: patience}) // a retry would get version 2
	topic(t, c, "in", 1)
	refusing := wasmtest.With(wasmtest.Parts{Init: func(c *wasmtest.Code) { c.I32(1) }})
	must(c.PutModule(deadline(t), "compiled", refusing))(t)
	must(c.PutModule(deadline(t), "m", wasmtest.With(wasmtest.Parts{
		Imports: [][4]string{{"wasmill_v1", "log", i32 + i32 + i32, ""}},
		Init: func(c *wasmtest.Code) { // it logs a line and takes its time
			c.I32(1).I32(0).I32(1).Call(0).I32(50_000_000).Set(0).Loop().Get(0).I32(1).Sub().Tee(0).BrIf(0).End().I32(0)
		},
	})))(t)
	var set sync.WaitGroup
	defer set.Wait()
	set.Go(func() {
		if p, err := c.SetPipeline(deadline(t), "in", []client.Stage{{Module: "m"}}); err != nil || p.Stages[0].Version != 1 {
			t.Errorf("%+v, %v", p, err)
		}
	})
	awaitLines(t, c, "m", 1)
	must(c.PutModule(deadline(t), "m", refusing))(t)
}
