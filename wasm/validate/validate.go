// Package validate decides which uploads may go on to the compiler. Check is the whole of it: the binary
// is well formed and within limits (Read), and it has a transform's imports and exports.
//
// It relies on no number of the binary: every count is compared with the bytes that are left before
// anything is allocated or repeated for it. It also refuses what Wasmill's meter and wazero could read in
// two ways.
//
// What it leaves to wazero is whether the operands of instructions have the right types. wazero checks that
// in one pass over each body, with memory in proportion to it, and refuses the module; doing it twice would
// find nothing more. What wazero does next, making machine code, is in no proportion to the body, and its
// compiler cannot be interrupted. How long it will take is therefore estimated here and limited: see shape.
package validate

import (
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module"
)

// Module is what the sections of a binary declare. It keeps nothing of the binary.
type Module struct {
	Types     []abi.Signature
	Imports   []Import
	Functions []uint32 // type of every function, imported ones first
	Tables    []Bounds // imported ones first, as with all that can be imported
	Memories  []Bounds // pages
	Globals   int
	Exports   []Export

	ImportedFunctions int

	Referred  map[uint32]uint32 // functions that code takes references of, with numbers from 0 on
	MostTable uint32            // elements that a table may grow to
	HostBytes uint64            // of the host's memory that an instance takes beside its own; see cost.go

	elements  int // segments
	announced int // data segments, by the data count section; -1 without one
	data      int // data segments that were read
	bodies    int // functions that were read
}

// Import is an entry of the import section.
type Import struct {
	Module, Name string
	Kind         byte
	Type         uint32 // of a function
}

// Export is an entry of the export section.
type Export struct {
	Name  string
	Kind  byte
	Index uint32
}

// Bounds are the sizes that a table or a memory may have.
type Bounds struct {
	Min, Max uint32
	HasMax   bool
	Shared   bool
	Type     byte // of a table's elements
}

// Signature returns the type of a function.
func (m *Module) Signature(function uint32) abi.Signature { return m.Types[m.Functions[function]] }

// reading is the state of Read.
type reading struct {
	*Module
	limits       Limits
	custom       int
	allLocals    int
	tableSize    uint64        // elements of all tables
	elementsRead int           // of all segments
	tablesGrow   bool          // there is code for it
	compileTime  time.Duration // of the functions so far, estimated
	body         body
}

// Read checks that wasm is a module of WebAssembly Core 2.0 within limits, except for the types of operands
// (see the package). Errors of the format are of type *module.Error and say where.
func Read(wasm []byte, limits Limits) (*Module, error) {
	limits = limits.WithDefaults()
	if len(wasm) > limits.MaxBytes {
		return nil, fmt.Errorf("%w: %d bytes, the limit is %d; strip debug information (Go: -ldflags='-s -w')", module.ErrTooLarge, len(wasm), limits.MaxBytes)
	}
	sections, err := module.Open(wasm)
	if err != nil {
		return nil, err
	}
	m := &reading{Module: &Module{announced: -1}, limits: limits}
	last := 0
	for sections.Left() > 0 {
		start := sections.Offset()
		id := sections.Byte()
		if id == module.SectionTag {
			sections.FailAt(start, module.ErrUnsupported, "the tag section belongs to %s", module.Exceptions)
		} else if id != module.SectionCustom {
			at := order(id)
			if at <= last {
				sections.FailAt(start, module.ErrMalformed, "the %s is unknown, appears twice or is out of order", module.SectionName(id))
			}
			last = at
		}
		body := sections.Sized()
		if err := m.section(id, body); err != nil {
			return nil, within(err, module.SectionName(id))
		}
	}
	if err := m.complete(sections); err != nil {
		return nil, err
	}
	m.MostTable = uint32(limits.MaxTableElements / max(len(m.Tables), 1))
	m.HostBytes = m.hostBytes()
	return m.Module, nil
}

// order is the place of a section among the others, 0 when it has none. The count of data segments comes
// before the code that refers to them.
func order(id byte) int {
	switch {
	case id == module.SectionDataCount:
		return 2*module.SectionElement + 1
	case id <= module.SectionData:
		return 2 * int(id)
	}
	return 0
}

// complete checks that the sections which count each other are there.
func (m *reading) complete(end *module.Reader) error {
	if declared := len(m.Functions) - m.ImportedFunctions; m.bodies != declared {
		end.Fail(module.ErrMalformed, "%d function bodies for %d functions", m.bodies, declared)
	}
	if m.announced >= 0 && m.announced != m.data {
		end.Fail(module.ErrMalformed, "%d data segments, %d were declared", m.data, m.announced)
	}
	return end.Err()
}

// within says in which part of the module a fault is, from the inside out.
func within(err error, where string) error {
	var e *module.Error
	if errors.As(err, &e) {
		if e.Within != "" {
			where += ", " + e.Within
		}
		e.Within = where
	}
	return err
}
