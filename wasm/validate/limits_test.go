package validate

import (
	"bytes"
	"errors"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// part is a section: its number, how many entries it has, and the entry, which is repeated.
type part struct {
	id    byte
	n     int
	entry []byte
}

func binaryOf(parts ...part) []byte {
	wasm := []byte("\x00asm\x01\x00\x00\x00")
	for _, p := range parts {
		body := append(module.AppendU32(nil, uint32(p.n)), bytes.Repeat(p.entry, p.n)...)
		wasm = append(module.AppendU32(append(wasm, p.id), uint32(len(body))), body...)
	}
	return wasm
}

// functions is a module of n functions with a number of i32 locals and code.
func functions(n, locals int, code []byte) []byte {
	body := module.AppendU32([]byte{1}, uint32(locals))
	body = append(append(append(body, 0x7f), code...), 0x0b)
	return binaryOf(part{1, 1, []byte{0x60, 0, 0}}, part{3, n, []byte{0}}, part{10, n, append(module.AppendU32(nil, uint32(len(body))), body...)})
}

// nestedLoops change as many locals.
func nestedLoops(n int) []byte {
	var code []byte
	for i := range n {
		local := module.AppendU32(nil, uint32(i))
		code = append(append(append(append(code, 0x03, 0x40, 0x20), local...), 0x21), local...)
	}
	return append(code, bytes.Repeat([]byte{0x41, 0, 0x0d, 0, 0x0b}, n)...)
}

// overLimit has a module for every limit that exceeds it, and what the error says.
var overLimit = map[string]struct {
	wasm []byte
	text string
}{
	"MaxBytes":           {append(binaryOf(), make([]byte, 64<<20)...), "the limit is 67108864; strip debug information"},
	"MaxMemoryBytes":     {wasmtest.With(wasmtest.Parts{Memory: [2]int{1025, 0}}), "67174400 bytes at the start"},
	"MaxTypes":           {binaryOf(part{1, 10_001, []byte{0x60, 0, 0}}), "10001 types"},
	"MaxValues":          {binaryOf(part{1, 1, append(append([]byte{0x60}, 0xe9, 0x07), make([]byte, 1001)...)}), "1001 values"},
	"MaxImports":         {binaryOf(part{1, 1, []byte{0x60, 0, 0}}, part{2, 257, []byte{0, 0, 0, 0}}), "257 imports"},
	"MaxFunctions":       {binaryOf(part{1, 1, []byte{0x60, 0, 0}}, part{3, 200_001, []byte{0}}), "200001 functions"},
	"MaxBodyBytes":       {functions(1, 0, make([]byte, 1<<20)), "split the function"},
	"MaxNesting":         {functions(1, 0, bytes.Repeat([]byte{0x02, 0x40}, 100_000)), "nested more than 10000 deep"},
	"MaxLocals":          {functions(1, 50_001, nil), "50001 locals"},
	"MaxAllLocals":       {functions(41, 50_000, nil), "more than 2000000 locals in all functions"},
	"MaxTables":          {binaryOf(part{4, 17, []byte{0x70, 0, 0}}), "17 tables"},
	"MaxTableElements":   {binaryOf(part{4, 2, []byte{0x70, 0, 0x81, 0x80, 0x20}}), "tables of 1048578 elements"},
	"MaxGlobals":         {binaryOf(part{6, 100_001, []byte{0x7f, 0, 0x41, 0, 0x0b}}), "100001 globals"},
	"MaxExports":         {binaryOf(part{7, 10_001, []byte{0, 0, 0}}), "10001 exports"},
	"MaxElementSegments": {binaryOf(part{9, 10_001, []byte{1, 0, 0}}), "10001 element segments"},
	"MaxSegmentElements": {binaryOf(part{9, 2001, append([]byte{5, 0x70, 100}, bytes.Repeat([]byte{0xd0, 0x70, 0x0b}, 100)...)}), "more than 200000 elements"},
	"MaxDataSegments":    {binaryOf(part{11, 100_001, []byte{1, 0}}), "100001 data segments"},
	"MaxCustomSections":  {append(binaryOf(), bytes.Repeat([]byte{0, 1, 0}, 1001)...), "more than 1000 custom sections"},
	"MaxCompileTime":     {functions(25, 300, nestedLoops(250)), "would take more than 20s"},
	"MaxBodyCompileTime": {functions(1, 1000, nestedLoops(1000)), "compiling the function would take about"},
}

// Hostile modules are refused, with little more memory than their own.
func TestEveryLimit(t *testing.T) {
	limits := reflect.TypeFor[Limits]()
	for i := range limits.NumField() {
		name := limits.Field(i).Name
		c, ok := overLimit[name]
		if !ok {
			t.Errorf("%s: no module exceeds it", name)
			continue
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, err := Check(c.wasm, Limits{})
		runtime.ReadMemStats(&after)
		if !errors.Is(err, module.ErrTooLarge) && !errors.Is(err, module.ErrMemory) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: got %v, want %q", name, err, c.text)
		}
		if took := after.TotalAlloc - before.TotalAlloc; took > 64<<10+uint64(16*len(c.wasm)) {
			t.Errorf("%s: %d bytes were allocated for a module of %d", name, took, len(c.wasm))
		}
	}
}

func TestUploadLimitsDoNotApplyToStoredModules(t *testing.T) {
	for name, c := range overLimit {
		_, err := Read(c.wasm, StoredLimits())
		if kept := strings.HasPrefix(name, "MaxTable"); errors.Is(err, module.ErrTooLarge) != kept {
			t.Errorf("%s: %v", name, err)
		}
	}
}
