// Package interpreter combines the module of an interpreter, its core, with a script. The script becomes one more data
// segment, so it is stored, validated, metered and run like any compiled module.
//
// A core exports wasmill_script(where, offset, size), whose body is replaced by one that copies a part of that segment. By
// convention the segment ends with the name of the script's file, a zero byte and the script.
package interpreter

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module"
)

// ErrScript means that bytes cannot be a script. Whether they are valid in their language is found out by running them.
var ErrScript = errors.New("not a script")

const exportScript = "wasmill_script"

// passive is the mode of a data segment that is copied by memory.init alone.
const passive = 1

// Import names an imported function.
type Import struct{ Module, Name string }

// Host names a function of the broker's ABI.
func Host(name string) Import { return Import{abi.ImportModule, name} }

// WASI names a function of WASI.
func WASI(name string) Import { return Import{abi.WASIModule, name} }

// StandIns maps imports to those that replace them.
type StandIns map[Import]Import

// span is a part of a core, as offsets.
type span struct{ start, end int }

type typedImport struct {
	Import
	typ uint32
}

// Core is the module of an interpreter. It is immutable.
type Core struct {
	wasm     []byte
	imported []typedImport
	segments uint32 // their number

	imports, code span // whole sections
	bodies        span // the content of the code section
	script        span // the body of exportScript, with its size
	data          span // the segments, without their number
}

// Open fails for a core that was built wrongly, and for any other module. The result refers to wasm.
func Open(wasm []byte) (*Core, error) {
	r, err := module.Open(wasm)
	if err != nil {
		return nil, fmt.Errorf("the interpreter: %w", err)
	}
	c := &Core{wasm: wasm}
	var function uint32
	for r.Left() > 0 && r.Err() == nil {
		begin := r.Offset()
		id, s := r.Byte(), r.Sized()
		end := s.Offset() + s.Left()
		switch id {
		case module.SectionImport:
			c.imports = span{begin, end}
			for n := s.U32(); n > 0 && s.Err() == nil; n-- {
				from, name, _, typ := s.Name(), s.Name(), s.Byte(), s.U32() // a core imports only functions
				c.imported = append(c.imported, typedImport{Import{string(from), string(name)}, typ})
			}
		case module.SectionExport:
			for n := s.U32(); n > 0 && s.Err() == nil; n-- {
				if name, _, index := s.Name(), s.Byte(), s.U32(); string(name) == exportScript {
					function = index
				}
			}
		case module.SectionCode:
			c.code, c.bodies = span{begin, end}, span{s.Offset(), end}
			s.U32()
			for n := uint32(len(c.imported)); n < function && s.Err() == nil; n++ {
				s.Sized()
			}
			c.script.start = s.Offset()
			s.Sized()
			c.script.end = s.Offset()
		case module.SectionData:
			c.segments = s.U32()
			c.data = span{s.Offset(), end}
		}
		if s.Err() != nil {
			return nil, fmt.Errorf("the interpreter: %w", s.Err())
		}
	}
	if function == 0 || c.data.start == 0 {
		return nil, errors.New("the interpreter has no place for a script; build it with its build.sh")
	}
	return c, nil
}

// Module returns the core with a segment.
//
// Older brokers, and stages without a capability, refuse some imports. standIns replaces those that the script does not
// need, and the core must then not call them. A stand-in must have the same type, unless the core imports it too and has
// only indirect calls of the function that it replaces.
func (c *Core) Module(segment []byte, standIns StandIns) []byte {
	body := readSegment(c.segments)
	return slices.Concat(slices.Concat(
		[][]byte{c.wasm[:c.imports.start]},
		section(module.SectionImport, c.importsWith(standIns)),
		[][]byte{c.wasm[c.imports.end:c.code.start]},
		section(module.SectionDataCount, module.AppendU32(nil, c.segments+1)),
		section(module.SectionCode, c.wasm[c.bodies.start:c.script.start], body, c.wasm[c.script.end:c.bodies.end]),
		section(module.SectionData, module.AppendU32(nil, c.segments+1), c.wasm[c.data.start:c.data.end],
			module.AppendU32([]byte{passive}, uint32(len(segment))), segment),
		[][]byte{c.wasm[c.data.end:]},
	)...)
}

func (c *Core) importsWith(standIns StandIns) []byte {
	const function = 0
	b := module.AppendU32(nil, uint32(len(c.imported)))
	for _, i := range c.imported {
		if standIn, replaced := standIns[i.Import]; replaced {
			i.Import = standIn
			if at := slices.IndexFunc(c.imported, func(other typedImport) bool { return other.Import == standIn }); at >= 0 {
				i = c.imported[at]
			}
		}
		b = append(module.AppendU32(b, uint32(len(i.Module))), i.Module...)
		b = append(module.AppendU32(b, uint32(len(i.Name))), i.Name...)
		b = module.AppendU32(append(b, function), i.typ)
	}
	return b
}

// section puts the header of a section before the parts of its content.
func section(id byte, parts ...[]byte) [][]byte {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	return append([][]byte{module.AppendU32([]byte{id}, uint32(size))}, parts...)
}

// readSegment is the body of exportScript, with its size:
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

// Segment returns the segment in a result of Module, also of an earlier release. It returns false for any other module.
func Segment(wasm []byte) (segment []byte, ok bool) {
	c, err := Open(wasm)
	if err != nil {
		return nil, false
	}
	for r := module.NewReader(wasm[c.data.start:c.data.end], 0); r.Left() > 0 && r.Err() == nil; {
		if r.Byte() == passive {
			return r.Sized().Rest(), r.Err() == nil
		}
		r.Byte() // the address of an active segment: i32.const, its value, end
		r.Signed(32)
		r.Byte()
		r.Sized()
	}
	return nil, false
}

// Script returns the script at the end of Segment. A zero byte in the script cuts off its start.
func Script(wasm []byte) (script []byte, ok bool) {
	segment, ok := Segment(wasm)
	return segment[bytes.LastIndexByte(segment, 0)+1:], ok
}
