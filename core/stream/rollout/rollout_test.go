package rollout

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// modules are bytes by their hash.
type modules map[string][]byte

func (m modules) Get(_ context.Context, hash string) ([]byte, error) { return m[hash], nil }

// compileModules returns a function that makes a pipeline of one module.
func compileModules(t testing.TB) func(wasm []byte, limits engine.Limits) *pipeline.Pipeline {
	t.Helper()
	e, err := engine.New(engine.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	source := modules{}
	return func(wasm []byte, limits engine.Limits) *pipeline.Pipeline {
		t.Helper()
		sum := sha256.Sum256(wasm)
		hash := hex.EncodeToString(sum[:])
		source[hash] = wasm
		p, err := pipeline.Compile(t.Context(), e, source, pipeline.Spec{
			Name: "test", Place: abi.PlaceWrite, Stages: []pipeline.StageSpec{{Module: "m", Version: 1, Hash: hash, Limits: limits}},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Close)
		return p
	}
}

func input(values ...string) pipeline.Input {
	in := pipeline.Input{Topic: "t", BaseOffset: -1, MayStay: true, Brief: true}
	for i, v := range values {
		in.Records = append(in.Records, record.Record{OffsetDelta: int32(i), Timestamp: 5, Key: fmt.Append(nil, "key", i), Value: []byte(v)})
	}
	return in
}

// TestShareIsStable: a percentage chooses about as many keys, always the same, and a larger one has all of a smaller one.
// The numbers are pinned: brokers of several versions may serve a topic, and a key must not change sides.
func TestShareIsStable(t *testing.T) {
	chosen := map[int]int{}
	for n := range 10_000 {
		r := &record.Record{Key: fmt.Appendf(nil, "customer-%d", n), Value: []byte("v")}
		had := false
		for _, percent := range []int{0, 1, 10, 50, 100} {
			has := Share{Percent: percent}.has(r)
			if had && !has {
				t.Fatalf("%s leaves the candidate when its share grows to %d %%", r.Key, percent)
			}
			if had = has; has {
				chosen[percent]++
			}
		}
	}
	for percent, n := range chosen {
		if want := 100 * percent; n < want*8/10 || n > want*12/10 {
			t.Errorf("%d %% are %d of 10,000 keys", percent, n)
		}
	}
	for key, want := range map[string]bool{"a": false, "b": false, "c": true, "customer-17": false} {
		if got := (Share{Percent: 50}).has(&record.Record{Key: []byte(key)}); got != want {
			t.Errorf("half of the keys with %q: %v, want %v", key, got, want)
		}
	}
	if keyed, plain := (&record.Record{Key: []byte("a")}), (&record.Record{Value: []byte("a")}); (Share{Percent: 50}).has(keyed) != (Share{Percent: 50}).has(plain) {
		t.Error("a record without a key does not go by its value")
	}
}

// TestShares: the candidate gets its share, the version in force the rest.
func TestShares(t *testing.T) {
	compile := compileModules(t)
	first, second := wasmtest.Commands(0), wasmtest.Commands(1) // "kd" is kept by the first, dropped by the second
	for name, tt := range map[string]struct {
		share   Share
		dropped bool
	}{
		"all by key": {Share{Percent: 100}, true}, "its partition": {Share{Partitions: []int32{0, 2}}, true}, "another partition": {Share{Partitions: []int32{1}}, false},
	} {
		for _, active := range []*pipeline.Pipeline{nil, compile(first, engine.Limits{})} {
			r := Divide(active, compile(second, engine.Limits{}), tt.share)
			defer r.Close()
			out := &pipeline.Result{}
			in := input("kd")
			in.Brief = false // so that there are verdicts
			if err := r.Run(t.Context(), in, out); err != nil {
				t.Fatal(err)
			}
			if got := out.Left() == 0; got != tt.dropped || got && out.Verdicts[0].Stage != active.StageCount() {
				t.Errorf("%s: dropped is %v: %+v", name, got, out.Verdicts)
			}
		}
	}
}

// beside compares a candidate that is loaded.
func beside(t testing.TB, active, candidate *pipeline.Pipeline) *Rollout {
	r := Compare(active, NewAllowance(), func(context.Context) (*pipeline.Pipeline, error) { return candidate, nil })
	for r.comparison.candidate.Load() == nil {
		runtime.Gosched()
	}
	return r
}

// settled waits until the comparison has dealt with n records.
func settled(r *Rollout, n int64) *Comparison {
	for {
		if c := r.Status().Comparison; c.Compared+c.Skipped >= n {
			return c
		}
	}
}

// TestComparison: what a candidate makes else of records is counted, with samples, and nothing of it is written.
func TestComparison(t *testing.T) {
	compile := compileModules(t)
	r := beside(t, compile(wasmtest.Commands(0), engine.Limits{}), compile(wasmtest.Commands(1), engine.Limits{}))
	defer r.Close()
	in, out := input("kk", "kd", "dk", "rr", "ke", "ek", "xx", "kt", "ee"), &pipeline.Result{}
	if err := r.Run(t.Context(), in, out); err != nil {
		t.Fatal(err)
	}
	if len(out.Own) != 6 || len(out.Routed) != 1 {
		t.Errorf("the version in force left %d records and routed %d", len(out.Own), len(out.Routed))
	}
	for i := range in.Records {
		clear(in.Records[i].Value) // they are the request's, which may be over
	}
	found := settled(r, 9)
	var got []string
	for _, d := range found.Samples {
		got = append(got, fmt.Sprintf("%s %v>%v %s", d.Key, d.Active, d.Candidate, strings.Join(d.Differs, ",")))
	}
	want := []string{
		"key1 kept>dropped verdict", "key2 dropped>kept verdict", "key4 kept>changed value", "key5 changed>kept value", "key7 kept>rejected verdict",
	}
	if found.Compared != 9 || found.Differing != int64(len(want)) || !slices.Equal(got, want) {
		t.Errorf("%+v:\n got %q\nwant %q", found, got, want)
	}
	if m := found.Samples[len(found.Samples)-1].Message; m != "unreachable" {
		t.Errorf("the candidate failed because of %q", m)
	}
}

// TestRewrittenAlike: a stage that writes records as they were makes the same of them as one that keeps them.
func TestRewrittenAlike(t *testing.T) {
	was := record.Record{Key: []byte("k"), Value: []byte("v"), Timestamp: 5, Headers: []record.RecordHeader{{Key: []byte("h")}}}
	kept, changed := digest{kind: pipeline.Kept}, digest{kind: pipeline.Changed}
	changed.add(&was, "", 0)
	if got := differences(&was, kept, changed); len(got) > 0 {
		t.Errorf("they differ in %q", got)
	}
	for part, change := range map[string]func(r *record.Record){
		"key": func(r *record.Record) { r.Key = nil }, "value": func(r *record.Record) { r.Value = []byte{} },
		"headers": func(r *record.Record) { r.Headers = nil }, "timestamp": func(r *record.Record) { r.Timestamp++ },
	} {
		other, d := was, digest{kind: pipeline.Changed}
		change(&other)
		d.add(&other, "", 0)
		if got := differences(&was, d, kept); !slices.Equal(got, []string{part}) {
			t.Errorf("another %s: they differ in %q", part, got)
		}
	}
}

// The dead letters of two versions name their own stage and module, which is no difference. Another reason is one.
func TestDeadLettersAlike(t *testing.T) {
	for header, differs := range map[string]bool{pipeline.HeaderModule: false, pipeline.HeaderStage: false, pipeline.HeaderMessage: true} {
		var both [2]digest
		for i := range both {
			both[i].add(&record.Record{Headers: []record.RecordHeader{{Key: []byte(header), Value: fmt.Append(nil, i)}}}, "dead", abi.ByKey)
		}
		if got := differences(nil, both[0], both[1]); (len(got) > 0) != differs {
			t.Errorf("another %s: they differ in %q", header, got)
		}
	}
}

// TestHostileCandidateHoldsNobodyUp: while a candidate loops on every record, runs of the version in force end, and what is
// not compared is counted. The rollout can be closed.
func TestHostileCandidateHoldsNobodyUp(t *testing.T) {
	compile := compileModules(t)
	loop := compile(wasmtest.Commands(0), engine.Limits{FuelPerRecord: 1 << 40, FuelPerBatch: 1 << 40})
	r := beside(t, compile(wasmtest.Identity(), engine.Limits{}), loop)
	defer r.Close()
	in, out := input(slices.Repeat([]string{"L"}, 100)...), &pipeline.Result{}
	const runs = 1000
	for range runs {
		if err := r.Run(t.Context(), in, out); err != nil || !out.Unchanged() {
			t.Fatalf("%v, unchanged %v", err, out.Unchanged())
		}
	}
	if c := r.Status().Comparison; c.Skipped < (runs-maxWaiting-1)*100 || c.Compared > 0 {
		t.Errorf("of %d records: %+v", runs*100, c)
	}
}

// TestWaitingBytesAreBounded: copies of records that wait for candidates take no more memory than they may, of one pipeline
// and of all, and it is given back.
func TestWaitingBytesAreBounded(t *testing.T) {
	in, out := input(slices.Repeat([]string{strings.Repeat("v", 1<<20)}, 3)...), &pipeline.Result{}
	out.Pass(in.Records)
	all := NewAllowance()
	waiting := 0
	for range 10 {
		c := &comparison{allowance: all, waiting: make(chan *batch, maxWaiting)} // nobody takes them
		c.candidate.Store(new(pipeline.Pipeline))
		for range 10 {
			c.offer(in, out)
		}
		if n := len(c.waiting); n > 2 || c.skipped.Load() != int64(10-n)*3 || c.bytes.Load() > maxOwnBytes {
			t.Errorf("%d batches wait with %d bytes, %d records were skipped", n, c.bytes.Load(), c.skipped.Load())
		}
		waiting += len(c.waiting)
		defer func() {
			for len(c.waiting) > 0 {
				c.skip(<-c.waiting)
			}
			if c.bytes.Load() != 0 {
				t.Errorf("%d bytes of nothing", c.bytes.Load())
			}
		}()
	}
	if waiting != 10 || all.bytes.Load() > maxWaitingBytes {
		t.Errorf("%d batches wait with %d bytes", waiting, all.bytes.Load())
	}
}

// TestCandidatesRest: one candidate works at a time, and then none for three times as long.
func TestCandidatesRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, begin := NewAllowance(), time.Now()
		var working, together atomic.Int32
		var wait sync.WaitGroup
		for range 5 {
			wait.Go(func() {
				for range 10 {
					all.begin(t.Context())
					since := time.Now()
					if working.Add(1) > 1 {
						together.Add(1)
					}
					time.Sleep(time.Second)
					working.Add(-1)
					all.end(t.Context(), since)
				}
			})
		}
		wait.Wait()
		if took := time.Since(begin); took != 200*time.Second || together.Load() > 0 {
			t.Errorf("50 seconds of work took %v; %d times two worked at once", took, together.Load())
		}
	})
}

// TestCandidateIsLoadedLater: while a candidate cannot be loaded records are written, and it is told why; then it is tried again.
func TestCandidateIsLoadedLater(t *testing.T) {
	compile := compileModules(t)
	active, candidate := compile(wasmtest.Identity(), engine.Limits{}), compile(wasmtest.Identity(), engine.Limits{})
	loads := make(chan error)
	r := Compare(active, NewAllowance(), func(context.Context) (*pipeline.Pipeline, error) { return candidate, <-loads })
	defer r.Close()
	loads <- errors.New("it is not here")
	for r.Status().Comparison.Problem != "it is not here" {
		runtime.Gosched()
	}
	in, out := input("v"), &pipeline.Result{}
	if err := r.Run(t.Context(), in, out); err != nil || r.Status().Comparison.Skipped != 1 {
		t.Fatalf("%v, %+v", err, r.Status().Comparison)
	}
	loads <- nil
	for r.comparison.candidate.Load() == nil {
		runtime.Gosched()
	}
	if err := r.Run(t.Context(), in, out); err != nil {
		t.Fatal(err)
	}
	if c := settled(r, 2); c.Compared != 1 || c.Problem != "" {
		t.Errorf("%+v", c)
	}
}
