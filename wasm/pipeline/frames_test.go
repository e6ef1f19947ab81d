package pipeline

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const counterFields = `{"fields":[{"name":"n","type":"i64"}]}`

func (f *fixture) declared(declaration string) StageSpec {
	return StageSpec{Module: "typed", Version: 1, Hash: f.shelf.put(wasmtest.Declared(declaration))}
}

// keyed takes pairs of a key and a value.
func keyed(pairs ...string) (in Input) {
	for i := 0; i < len(pairs); i += 2 {
		in.Records = append(in.Records, input(pairs[i+1]).Records...)
		in.Records[i/2].Key, in.Records[i/2].OffsetDelta = []byte(pairs[i]), int32(i/2)
	}
	in.Topic, in.BaseOffset = "t", -1
	return in
}

func TestFramesNeverLeaveAStage(t *testing.T) {
	f := newFixture(t, nil)
	const v = `{"x":1.0,"n":1}`
	p := f.compile(t, abi.PlaceWrite, f.declared(counterFields))
	got := mustRun(t, p, keyed("+", v, "=", v, "k", v, "i", v, "w", v, "+", `{"n":"1"}`, "r", v, "+", `{}`))
	if want := `ch ke ke ke ch re ro ch | 0:{"x":1.0,"n":2} 1:` + v + ` 2:` + v + ` 3:` + v + ` 4:w 7:{"n":1} | 6:` + v + `>other/-1`; show(got) != want {
		t.Errorf("got  %s\nwant %s", show(got), want)
	}
	if message := got.Verdicts[5].Message; message != `field "n": expected an integer, found a string` {
		t.Error(message)
	}
}

func TestFramesInAChainAndInSeveralCalls(t *testing.T) {
	f := newFixture(t, nil)
	p := f.compile(t, abi.PlaceView, f.declared(counterFields), f.declared(counterFields))
	const count = 300
	pad := strings.Repeat("x", 5*maxCallBytes/count)
	var pairs []string
	for i := range count {
		pairs = append(pairs, "+", fmt.Sprintf(`{"n":%d,"pad":"%s"}`, i, pad))
	}
	got := mustRun(t, p, keyed(pairs...))
	for i := range count {
		if want := fmt.Sprintf(`{"n":%d,"pad":"%s"}`, i+2, pad); string(got.Own[i].Value) != want {
			t.Fatalf("record %d: %.40s", i, got.Own[i].Value)
		}
	}
}

func TestAnInvalidFrameFailsOnlyItsRecord(t *testing.T) {
	f := newFixture(t, nil)
	stage := f.declared(`{"paths":["n"]}`)
	stage.OnError, stage.DeadLetterTopic = abi.OnErrorDeadLetter, "dead"
	in := keyed("+", `{"n":1}`, "=", `{"n":2}`, "=", "", "k", "")
	in.Records[2].Value, in.Records[3].Value = nil, nil // a null frame breaks the ABI
	got := mustRun(t, f.compile(t, abi.PlaceWrite, stage), in)
	if want := `| 1:{"n":2} 3: | 0:{"n":1}>dead/-1 2:>dead/-1`; !strings.HasSuffix(show(got), want) || !strings.Contains(got.Verdicts[0].Message, "invalid frame") {
		t.Errorf("got %s, %+v; want %s", show(got), got.Verdicts, want)
	}
}

func TestAnInvalidDeclarationRefusesTheModule(t *testing.T) {
	_, err := newFixture(t, nil).engine.Compile(t.Context(), wasmtest.Declared(`{"paths":["a..b"]}`))
	if !errors.Is(err, module.ErrInvalid) || !strings.Contains(err.Error(), "empty key") {
		t.Error(err)
	}
}
