// Package javascript turns a script into a module that is a transform like any other: the module of core, which holds the
// QuickJS engine, with the script as one more of its data segments. So a script is stored, validated, metered and run as
// what others compile.
//
// core is built by core/build.sh and stands in git. What a script sees is written down in sdk/js.
package javascript

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/wasmill/wasmill/wasm/module"
)

//go:embed core/core.wasm
var plainCore []byte

// stateCore also has wasmill.state. Its imports confine a module to derivations, so only scripts whose code
// contains stateAccessor get it.
//
//go:embed core/core-state.wasm
var stateCore []byte

const stateAccessor = "wasmill.state"

// MaxBytes is the size of the largest script, without its source map.
const MaxBytes = 4 << 20

// ErrScript means that bytes cannot be a script. Whether they are JavaScript is found out by running the module.
var ErrScript = errors.New("not a script")

// Module returns a module that runs a script. Errors in the script name it as file, unless it has an inline source map.
func Module(file string, script []byte) ([]byte, error) {
	source, sourceMap := cutSourceMap(script)
	switch {
	case len(script) == 0:
		return nil, fmt.Errorf("%w: %s is empty", ErrScript, file)
	case len(source) > MaxBytes:
		return nil, fmt.Errorf("%w: %s has %d bytes, the limit is %d", ErrScript, file, len(source), MaxBytes)
	case len(script)-len(source) > maxSourceMapBytes:
		return nil, fmt.Errorf("%w: the source map of %s has %d bytes, the limit is %d; omit its sourcesContent",
			ErrScript, file, len(script)-len(source), maxSourceMapBytes)
	case !utf8.Valid(script):
		return nil, fmt.Errorf("%w: %s is not UTF-8", ErrScript, file)
	}
	core, place := plainCore, placePlain
	code := withoutText(source)
	mentions := func(accessor string) bool { return bytes.Contains(code, []byte(accessor)) }
	if mentions(stateAccessor) {
		core, place = stateCore, placeState
	}
	p, err := place()
	if err != nil {
		return nil, err
	}
	table := newSourceTable(sourceMap)
	header := appendWords(nil, 0, len(table.positions)/positionBytes, len(table.names), len(file)+1+len(source))
	text := slices.Concat(header, table.positions, table.names, []byte(file+"\x00"), script) // see core/source.c
	b := append(make([]byte, 0, len(core)+len(text)+64), core[:p.imports]...)
	imports := core[p.importsBody:p.importsEnd]
	for bit, i := range optionalImports {
		if slices.ContainsFunc(i.accessors, mentions) {
			text[0] |= 1 << bit
		} else {
			imports = bytes.Replace(imports, i.name, i.unused, 1)
		}
	}
	b = append(section(b, module.SectionImport, imports), core[p.importsEnd:p.code]...)
	b = section(b, module.SectionDataCount, module.AppendU32(nil, p.segments+1))

	b = append(b, module.SectionCode)
	body := readSegment(p.segments)
	b = module.AppendU32(b, uint32(p.codeEnd-p.codeBody-(p.bodyEnd-p.body)+len(body)))
	b = append(b, core[p.codeBody:p.body]...)
	b = append(b, body...)
	b = append(b, core[p.bodyEnd:p.codeEnd]...)

	data := module.AppendU32(nil, p.segments+1)
	data = append(data, core[p.data:p.dataEnd]...)
	data = append(data, passive)
	data = module.AppendU32(data, uint32(len(text)))
	b = section(b, module.SectionData, append(data, text...))
	return append(b, core[p.dataEnd:]...), nil
}

// Script returns the script in a result of Module, also of an earlier release. It returns false for any other module.
func Script(wasm []byte) (script []byte, ok bool) {
	p, err := findPlaces(wasm)
	if err != nil {
		return nil, false
	}
	// The last segment ends with the name of the file, a zero byte and the script. A zero byte in the script cuts off its start.
	data := wasm[p.data:p.dataEnd]
	return data[bytes.LastIndexByte(data, 0)+1:], true
}

// optionalImports are kept only for scripts whose code contains an accessor: older brokers and stages without the
// capability refuse them. Other scripts get an unused import of the same type in their place, which the core never calls.
// The order is that of the bits in core/source.h.
var optionalImports = []struct {
	accessors    []string
	name, unused []byte
}{
	{[]string{"wasmill.principal"}, importName("wasmill_v1", "principal"), importName("wasi_snapshot_preview1", "args_sizes_get")},
	{[]string{"wasmill.table"}, importName("wasmill_v1", "table_get"), importName("wasi_snapshot_preview1", "path_readlink")},
	{[]string{"Intl", "toLocale"}, importName("wasmill_v1", "time_zone"), importName("wasi_snapshot_preview1", "fd_read")},
	{[]string{"paths"}, importName("wasmill_v1", "declare_fields"), importName("wasmill_v1", "random")},
}

func importName(from, name string) []byte {
	b := append(module.AppendU32(nil, uint32(len(from))), from...)
	return append(module.AppendU32(b, uint32(len(name))), name...)
}

func section(b []byte, id byte, content []byte) []byte {
	b = module.AppendU32(append(b, id), uint32(len(content)))
	return append(b, content...)
}

// passive is the mode of a data segment that is copied by memory.init alone.
const passive = 1

// readSegment is the body of core/script.c's function, with its size:
//
//	func(where, offset, size i32) { memory.init(where, offset, size) }
func readSegment(segment uint32) []byte {
	const (
		noLocals    = 0
		bulk        = 0xfc
		memoryInit  = 8
		firstMemory = 0
	)
	body := []byte{noLocals, module.OpLocalGet, 0, module.OpLocalGet, 1, module.OpLocalGet, 2, bulk, memoryInit}
	body = append(module.AppendU32(body, segment), firstMemory, module.OpEnd)
	return append(module.AppendU32(nil, uint32(len(body))), body...)
}

// places are offsets in core.
type places struct {
	imports                 int    // the import section, from its first byte
	importsBody, importsEnd int    // its content
	code                    int    // the code section, from its first byte
	codeBody, codeEnd       int    // its content
	body, bodyEnd           int    // the function of core/script.c, with its size
	data, dataEnd           int    // the segments, without their number
	segments                uint32 // their number
}

const exportScript = "wasmill_script"

var (
	placePlain = sync.OnceValues(func() (places, error) { return findPlaces(plainCore) })
	placeState = sync.OnceValues(func() (places, error) { return findPlaces(stateCore) })
)

// findPlaces fails for a core that was built wrongly, and for any other module.
func findPlaces(core []byte) (p places, err error) {
	r, err := module.Open(core)
	if err != nil {
		return p, fmt.Errorf("the JavaScript engine: %w", err)
	}
	var imported, function uint32
	for r.Left() > 0 {
		begin := r.Offset()
		id, s := r.Byte(), r.Sized()
		switch id {
		case module.SectionImport:
			p.imports, p.importsBody, p.importsEnd = begin, s.Offset(), s.Offset()+s.Left()
			imported = s.U32() // core imports functions alone
		case module.SectionExport:
			for range s.U32() {
				name, _, index := s.Name(), s.Byte(), s.U32()
				if string(name) == exportScript {
					function = index
				}
			}
		case module.SectionCode:
			p.code, p.codeBody, p.codeEnd = begin, s.Offset(), s.Offset()+s.Left()
			s.U32()
			for n := imported; n < function && s.Err() == nil; n++ {
				s.Sized()
			}
			p.body = s.Offset()
			s.Sized()
			p.bodyEnd = s.Offset()
		case module.SectionData:
			p.segments = s.U32()
			p.data, p.dataEnd = s.Offset(), s.Offset()+s.Left()
		}
		if s.Err() != nil {
			return p, fmt.Errorf("the JavaScript engine: %w", s.Err())
		}
	}
	if function == 0 || p.data == 0 {
		return p, errors.New("the JavaScript engine has no place for a script; build it with wasm/javascript/core/build.sh")
	}
	return p, nil
}
