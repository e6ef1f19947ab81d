package engine

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const scriptText = "parse (geo.js)\ntransform (geo.js)\n"

// nested returns a module whose process function runs first, and then calls a function that runs second. It drops every
// record. stack, if set, is the body of abi.ExportStack, which can find scriptText at address 64. Function 0 is the import of now.
func nested(first, second, stack func(*wasmtest.Code)) []byte {
	m := wasmtest.New().Data(64, scriptText).Data(1024, "\x10\x00\x00\x00\x40\x00\x00\x00")
	m.Import(abi.ImportModule, abi.ImportNow, "", wasmtest.I64)
	inner := m.Func("", "", "", 3, second)
	m.Func(abi.ExportProcess, wasmtest.I32+wasmtest.I32, wasmtest.I64, 1, func(c *wasmtest.Code) {
		first(c)
		c.Call(inner).I64(1024<<32 | 16)
	})
	m.Func(abi.ExportAlloc, wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) { c.I32(2048) })
	if stack != nil {
		m.Func(abi.ExportStack, "", wasmtest.I64, 0, stack)
	}
	return m.Bytes()
}

// withNames appends a name section that calls the functions of nested inner and outer.
func withNames(wasm []byte) []byte {
	const names = "\x02\x01\x05inner\x02\x05outer"
	return append(append(wasm, module.SectionCustom, byte(7+len(names))), "\x04name\x01"+string(rune(len(names)))+names...)
}

func scriptStack(c *wasmtest.Code) { c.I64(64<<32 | int64(len(scriptText))) }

// spin makes a loop of some rounds in local 2.
func spin(rounds int32) func(*wasmtest.Code) {
	return func(c *wasmtest.Code) { c.Loop().Get(2).I32(1).Add().Set(2).I32(rounds).Get(2).Gt().BrIf(0).End() }
}

func TestFailuresNameTheirFunctions(t *testing.T) {
	const stop, native = "needs a higher fuel_per_record", "; in inner, called from outer"
	idle, trap := func(*wasmtest.Code) {}, func(c *wasmtest.Code) { c.Unreachable() }
	looping := func(stack func(*wasmtest.Code)) []byte { return withNames(nested(idle, forever, stack)) }
	damaged := looping(nil)
	damaged[len(damaged)-6] = 100 // the length of the second name
	e, _ := newEngine(t, Options{})
	for name, c := range map[string]struct {
		wasm []byte
		end  string
	}{
		"fuel stop":               {looping(nil), stop + native},
		"trap":                    {withNames(nested(idle, trap, nil)), "unreachable" + native},
		"no names":                {nested(idle, forever, nil), stop},
		"damaged names":           {damaged, stop + "; in inner"},
		"script":                  {looping(scriptStack), stop + "; in parse (geo.js), called from transform (geo.js)"},
		"stack export that loops": {looping(func(c *wasmtest.Code) { c.Forever().I64(0) }), stop + native},
		"that calls the host":     {looping(func(c *wasmtest.Code) { scriptStack(c.Call(0).Drop()) }), stop + native},
		"that is out of bounds":   {looping(func(c *wasmtest.Code) { c.I64(1<<60 | 8) }), stop + native},
	} {
		const limit = 1_000_000
		var use Usage
		p := newPool(t, e, c.wasm, PoolOptions{Limits: Limits{FuelPerRecord: limit}})
		_, err := p.Process(t.Context(), batch("a"), &use, &abi.Arena{}, nil)
		var guest *GuestError
		if !errors.As(err, &guest) || !strings.HasSuffix(guest.Reason(), c.end) {
			t.Errorf("%s: got %v, want ...%s", name, err, c.end)
		}
		if use.Fuel > limit+100 || use.Replaced != 1 {
			t.Errorf("%s: %d units of fuel and %d replaced instances", name, use.Fuel, use.Replaced)
		}
	}
}

// Each call is much shorter than the distance between samples, and spends a quarter of its fuel in the outer function.
func TestProfileShowsWhereFuelGoes(t *testing.T) {
	e, _ := newEngine(t, Options{})
	first, second := spin(250), spin(750)
	for name, c := range map[string]struct {
		wasm []byte
		want map[string]float64
	}{
		"names":    {withNames(nested(first, second, nil)), map[string]float64{"outer;": 0.25, "inner;outer;": 0.75}},
		"no names": {nested(first, second, nil), map[string]float64{"wasm-function[2];": 0.25, "wasm-function[1];wasm-function[2];": 0.75}},
		"script":   {nested(first, second, scriptStack), map[string]float64{"parse (geo.js);transform (geo.js);": 1}},
	} {
		got := profiledShares(t, e, c.wasm)
		for stack, share := range c.want {
			if got[stack] < share-0.05 || got[stack] > share+0.05 { // more than five standard deviations
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		}
	}
}

// profiledShares returns the fuel of each stack in a profile, as a share of the fuel that was used.
func profiledShares(t *testing.T, e *Engine, wasm []byte) map[string]float64 {
	t.Helper()
	var samples Profile
	ctx := WithProfile(t.Context(), &samples)
	m, err := e.Compile(t.Context(), wasm)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Release()
	p, err := m.Pool(ctx, PoolOptions{Private: true})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	var use Usage
	for in := batch("a"); use.Fuel < 20_000*sampleFuel; {
		if _, err := p.Process(ctx, in, &use, &abi.Arena{}, nil); err != nil {
			t.Fatal(err)
		}
	}
	var file bytes.Buffer
	if err := samples.Write(&file); err != nil {
		t.Fatal(err)
	}
	parsed, err := profile.Parse(&file)
	if err != nil {
		t.Fatal(err)
	}
	shares := map[string]float64{}
	for _, s := range parsed.Sample {
		stack := ""
		for _, l := range s.Location {
			stack += l.Line[0].Function.Name + ";"
		}
		shares[stack] += float64(s.Value[0]) / float64(use.Fuel)
	}
	return shares
}
