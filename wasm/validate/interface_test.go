package validate

import (
	"bytes"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestCheck(t *testing.T) {
	wasm := wasmtest.With(wasmtest.Parts{
		Memory:  [2]int{3, 100},
		Imports: [][4]string{{"wasmill_v1", "now", "", wasmtest.I64}, {"wasi_snapshot_preview1", "fd_write", wasmtest.I32 + wasmtest.I32 + wasmtest.I32 + wasmtest.I32, wasmtest.I32}},
		Fields:  func(c *wasmtest.Code) { c.I32(1) },
	})
	_, info, err := Check(wasm, Limits{})
	if err != nil {
		t.Fatal(err)
	}
	if info.ABI != "wasmill-v1" || info.Fields != abi.AllFields || info.Size != len(wasm) || info.MemoryMinBytes != 3<<16 ||
		info.HasInit || !info.HasFields || !info.UsesWASI {
		t.Errorf("got %+v", info)
	}
	if want := []string{"wasmill_v1.now", "wasi_snapshot_preview1.fd_write"}; !slices.Equal(info.Imports, want) {
		t.Errorf("imports %q, want %q", info.Imports, want)
	}
	if want := []string{"wasmill_alloc", "wasmill_process_v1", "wasmill_fields_v1"}; !slices.Equal(info.Exports, want) {
		t.Errorf("exports %q, want %q", info.Exports, want)
	}
}

// section is a module that consists of one section.
func section(id byte, body ...byte) []byte {
	return append([]byte{0, 'a', 's', 'm', 1, 0, 0, 0, id, byte(len(body))}, body...)
}

// lying is a section that announces 100 million entries.
func lying(id byte) []byte { return section(id, 0x80, 0xc2, 0xd7, 0x2f) }

type badModule struct {
	name string
	wasm []byte
	want error
	text string
}

func badModules() []badModule {
	good := wasmtest.Identity()
	with := func(change func(p *wasmtest.Parts)) []byte {
		p := wasmtest.Parts{}
		change(&p)
		return wasmtest.With(p)
	}
	imports := func(list ...[4]string) []byte {
		return with(func(p *wasmtest.Parts) { p.Imports = list })
	}
	command := wasmtest.New()
	command.Func("_start", "", "", 0, func(*wasmtest.Code) {})
	wrongType := wasmtest.New()
	wrongType.Func("wasmill_alloc", wasmtest.I64, wasmtest.I32, 0, func(c *wasmtest.Code) { c.I32(8) })
	wrongType.Func("wasmill_process_v1", wasmtest.I32+wasmtest.I32, wasmtest.I64, 0, func(c *wasmtest.Code) { c.I64(0) })
	return append(badPreambles(),
		badModule{"cut in a section", good[:len(good)-5], module.ErrTruncated, "upload the file again"},
		badModule{"cut in a section header", good[:9], module.ErrTruncated, "0 are left"},
		badModule{"no exports", []byte("\x00asm\x01\x00\x00\x00"), module.ErrMissingExport, "memory, wasmill_alloc(i32) -> i32, wasmill_process_v1(i32, i32) -> i64"},
		badModule{"no process", with(func(p *wasmtest.Parts) { p.NoProcess = true }), module.ErrMissingExport, "missing export: wasmill_process_v1(i32, i32) -> i64; build it with"},
		badModule{"no alloc", with(func(p *wasmtest.Parts) { p.NoAlloc = true }), module.ErrMissingExport, "wasmill_alloc"},
		badModule{"no memory", with(func(p *wasmtest.Parts) { p.NoMemory = true }), module.ErrMissingExport, "missing export: memory"},
		badModule{"a command", command.Bytes(), module.ErrMissingExport, "-buildmode=c-shared"},
		badModule{"wrong signature", wrongType.Bytes(), module.ErrWrongSignature, "export wasmill_alloc is (i64) -> i32, it must be (i32) -> i32"},
		badModule{"unknown import", imports([4]string{"env", "abort", wasmtest.I32, ""}), module.ErrUnknownImport, "env.abort"},
		badModule{"unknown host function", imports([4]string{"wasmill_v1", "kv_get", "", ""}), module.ErrUnknownImport, "wasmill_v1.kv_get"},
		badModule{"unknown WASI function", imports([4]string{"wasi_snapshot_preview1", "proc_fork", "", ""}), module.ErrUnknownImport, "proc_fork"},
		badModule{"host function with another type", imports([4]string{"wasmill_v1", "now", "", wasmtest.I32}), module.ErrWrongSignature, "is () -> i32, it must be () -> i64"},
		badModule{"memory import", section(2, 1, 1, 'e', 1, 'm', 2, 0, 1), module.ErrUnknownImport, "e.m (not a function)"},
		badModule{"memory over the limit", with(func(p *wasmtest.Parts) { p.Memory = [2]int{1025, 0} }), module.ErrMemory, "67174400 bytes at the start and the limit is 67108864"},
		badModule{"table over the limit", with(func(p *wasmtest.Parts) { p.Tables = []int{1 << 19, 1<<19 + 1} }), module.ErrTooLarge, "1048577 elements"},
		badModule{"many tables", with(func(p *wasmtest.Parts) { p.Tables = make([]int, 17) }), module.ErrTooLarge, "17 tables"},
		badModule{"shared memory", sharedMemory(), module.ErrMemory, "threads"},
		badModule{"64-bit memory", section(5, 1, 4, 1), module.ErrUnsupported, "64-bit"},
		badModule{"two memories", section(5, 2, 0, 1, 0, 1), module.ErrTooLarge, "2 memories"},
		badModule{"garbage-collected types", section(1, 1, 0x5f, 0), module.ErrUnsupported, "garbage-collected"},
		badModule{"tag section", section(13, 1, 0, 0), module.ErrUnsupported, "exceptions; build without them"},
		badModule{"tag import", section(2, 1, 1, 'e', 1, 't', 4, 0, 0), module.ErrUnsupported, "exceptions; build without them"},
		badModule{"exnref", section(1, 1, 0x60, 1, 0x69, 0), module.ErrUnsupported, "exceptions; build without them"},
		badModule{"unknown section", section(14), module.ErrMalformed, "section 14"},
		badModule{"section twice", append(section(1, 0), 1, 1, 0), module.ErrMalformed, "appears twice"},
		badModule{"bytes left over", section(1, 0, 0), module.ErrMalformed, "left over"},
		badModule{"number too long", section(1, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01), module.ErrMalformed, "longer than 32 bits"},
		badModule{"export of a type that is not there", section(7, 1, 13, 'w', 'a', 's', 'm', 'i', 'l', 'l', '_', 'a', 'l', 'l', 'o', 'c', 0, 9), module.ErrMalformed, "function 9 of 0"},
	)
}

func badPreambles() []badModule {
	return []badModule{
		{"nothing", nil, module.ErrNotWasm, "empty"},
		{"text", []byte("(module)"), module.ErrNotWasm, "not its text or source"},
		{"ELF", []byte("\x7fELF\x02\x01\x01\x00"), module.ErrNotWasm, "7f 45 4c 46"},
		{"component", []byte("\x00asm\x0d\x00\x01\x00"), module.ErrComponent, "this is a WebAssembly component; build a core module"},
		{"version 2", []byte("\x00asm\x02\x00\x00\x00"), module.ErrNotWasm, "only version 1"},
		{"half a preamble", []byte("\x00asm\x01"), module.ErrTruncated, "shorter than"},
	}
}

func sharedMemory() []byte {
	wasm := wasmtest.With(wasmtest.Parts{Memory: [2]int{1, 2}})
	return bytes.Replace(wasm, []byte{5, 4, 1, 1, 1, 2}, []byte{5, 4, 1, 3, 1, 2}, 1)
}

func TestCheckRefuses(t *testing.T) {
	for _, c := range badModules() {
		_, _, err := Check(c.wasm, Limits{})
		if !errors.Is(err, c.want) || !errors.Is(err, module.ErrInvalid) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: got %q, want %v with %q in it", c.name, err, c.want, c.text)
		}
	}
	if _, _, err := Check(make([]byte, 11), Limits{MaxBytes: 10}); !errors.Is(err, module.ErrTooLarge) {
		t.Errorf("a module over the size limit: %v", err)
	}
}

func TestCheckRefusesSegments(t *testing.T) {
	const many = "\xff\xff\xff\xff\x0f" // 2^32-1
	for name, c := range map[string]struct {
		wasm []byte
		want error
		text string
	}{
		"constant without end": {section(6, 1, 0x7f, 0, 0x41, 0x80), module.ErrTruncated, "are left"},
		"long constant":        {section(6, append([]byte{1, 0x7f, 0}, bytes.Repeat([]byte{0x41, 0}, 40)...)...), module.ErrUnsupported, "more than one instruction"},
		"call in a constant":   {section(6, 1, 0x7f, 0, 0x10, 0, 0x0b), module.ErrUnsupported, "instruction 0x10"},
		"element form":         {section(9, 1, 8), module.ErrMalformed, "form 8"},
		"element count":        {section(9, append([]byte{1, 1, 0}, many...)...), module.ErrMalformed, "4294967295 elements are declared"},
		"data form":            {section(11, 1, 3), module.ErrMalformed, "form 3"},
		"data size":            {section(11, append([]byte{1, 1}, many...)...), module.ErrTruncated, "are left"},
		"bodies":               {section(10, 1, 2, 0, 0x0b), module.ErrMalformed, "1 function bodies for 0 functions"},
		"body size":            {append(section(1, 1, 0x60, 0, 0), append(section(3, 1, 0)[8:], section(10, append([]byte{1}, many...)...)[8:]...)...), module.ErrTruncated, "are left"},
		"locals":               {append(section(1, 1, 0x60, 0, 0), append(section(3, 1, 0)[8:], section(10, 1, 8, 1, 0xff, 0xff, 0xff, 0xff, 0x0f, 0x7f, 0x0b)[8:]...)...), module.ErrTooLarge, "4294967295 locals"},
	} {
		_, _, err := Check(c.wasm, Limits{})
		if !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: got %v, want %v with %q in it", name, err, c.want, c.text)
		}
	}
}

// A few bytes that announce millions of entries must cost a few bytes.
func TestLyingCountsAllocateNothing(t *testing.T) {
	for _, id := range []byte{1, 2, 3, 4, 5, 6, 7, 9, 10, 11} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, err := Check(lying(id), Limits{})
		runtime.ReadMemStats(&after)
		if !errors.Is(err, module.ErrMalformed) {
			t.Errorf("section %d: %v", id, err)
		}
		if n := after.TotalAlloc - before.TotalAlloc; n > 64<<10 {
			t.Errorf("section %d: %d bytes were allocated for %d", id, n, len(lying(id)))
		}
	}
}

// An upload that broke off is refused wherever it ended, except where the rest is a module too: here, without
// the data at the end.
func TestTruncated(t *testing.T) {
	good := wasmtest.Commands(0)
	var complete []int
	for n := range good {
		if _, _, err := Check(good[:n], Limits{}); err == nil {
			complete = append(complete, n)
		} else if !errors.Is(err, module.ErrInvalid) {
			t.Errorf("%d of %d bytes: %v", n, len(good), err)
		}
	}
	if len(complete) != 1 || good[complete[0]] != module.SectionData {
		t.Errorf("accepted after %d of %d bytes", complete, len(good))
	}
}

// What the meter does not know is refused, with what to do about it.
func TestUnsupportedInstructions(t *testing.T) {
	for want, code := range map[string][]byte{
		"tail calls; build without them":              {0x12, 0},
		"exceptions; build without them":              {0x06, 0x40},
		"threads; build without them":                 {0xfe, 0x03, 0},
		"typed references and garbage collection":     {0xfb, 0},
		"relaxed SIMD; build for SIMD128 only":        {0xfd, 0x80, 0x02},
		"instruction 0x27 is not known":               {0x27},
		"memory 1; a module has one memory":           {0x3f, 1},
		"byte 26, code section, function 0: instruct": {0x01, 0x16},
	} {
		_, err := Read(functions(1, 0, code), Limits{})
		if !errors.Is(err, module.ErrUnsupported) || !strings.Contains(err.Error(), want) {
			t.Errorf("code % x: got %v, want %q", code, err, want)
		}
	}
}

// wazero reads one byte of a vector instruction's code, the specification a number of any length. What is
// v128.const with 16 bytes of data to one is a shift, the end of a block and an endless loop to the other.
func TestOneReadingOfVectorCodes(t *testing.T) {
	hidden := []byte{0x0b, 0x03, 0x40, 0x0c, 0, 0x0b, 0x0b, 0, 0, 0, 0, 0, 0, 0, 0, 0} // end, loop, br 0, end
	code := func(code ...byte) []byte {
		return functions(1, 0, slices.Concat([]byte{0x02, 0x40, 0x41, 1, 0x0d, 0, 0xfd}, code, hidden, []byte{0x1a, 0x0b}))
	}
	if _, err := Read(code(0x0c), Limits{}); err != nil {
		t.Fatal(err)
	}
	for _, long := range [][]byte{{0x8c, 0}, {0x8c, 0x80, 0}, {0x8c, 0x80, 0x80, 0x80, 0}} {
		if _, err := Read(code(long...), Limits{}); !errors.Is(err, module.ErrMalformed) {
			t.Errorf("code % x: %v", long, err)
		}
	}
}

func FuzzCheck(f *testing.F) {
	f.Add(wasmtest.Identity())
	f.Add(wasmtest.Commands(1))
	for _, c := range badModules() {
		f.Add(c.wasm)
	}
	f.Fuzz(func(t *testing.T, wasm []byte) {
		_, info, err := Check(wasm, Limits{})
		if err != nil {
			if !errors.Is(err, module.ErrInvalid) {
				t.Errorf("%v is not an module.ErrInvalid", err)
			}
			return
		}
		if info.MemoryMinBytes > uint64(DefaultLimits().MaxMemoryBytes) || info.Size != len(wasm) || len(info.Exports) < 2 {
			t.Errorf("accepted with %+v", info)
		}
	})
}
