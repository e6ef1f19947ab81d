package validate

import (
	"fmt"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module"
)

func (m *reading) section(id byte, r *module.Reader) error {
	switch id {
	case module.SectionCustom:
		return m.readCustom(r)
	case module.SectionType:
		m.readTypes(r)
	case module.SectionImport:
		m.readImports(r)
	case module.SectionFunction:
		for range r.Count("functions", m.limits.MaxFunctions-m.ImportedFunctions) {
			m.Functions = append(m.Functions, index(r, "type", len(m.Types)))
		}
	case module.SectionTable:
		for range r.Count("tables", m.limits.MaxTables) {
			m.readTable(r)
		}
	case module.SectionMemory:
		for range r.Count("memories", 1) {
			m.readMemory(r)
		}
	case module.SectionGlobal:
		for range r.Count("globals", m.limits.MaxGlobals) {
			readGlobalType(r)
			m.constant(r)
			m.Globals++
		}
	case module.SectionExport:
		for range r.Count("exports", m.limits.MaxExports) {
			m.readExport(r)
		}
	case module.SectionStart:
		index(r, "function", len(m.Functions))
	case module.SectionElement:
		for range r.Count("element segments", m.limits.MaxElementSegments) {
			m.readElements(r)
		}
	case module.SectionDataCount:
		m.announced = int(r.U32())
	case module.SectionCode:
		return m.readCode(r)
	case module.SectionData:
		for range r.Count("data segments", m.limits.MaxDataSegments) {
			m.readData(r)
		}
	}
	if r.Err() == nil && r.Left() > 0 {
		r.Fail(module.ErrMalformed, "%d bytes are left over", r.Left())
	}
	return r.Err()
}

// readCustom checks the name alone: what custom sections hold means nothing to the program.
func (m *reading) readCustom(r *module.Reader) error {
	r.Name()
	if m.custom++; m.custom > m.limits.MaxCustomSections {
		r.Fail(module.ErrTooLarge, "more than %d custom sections", m.limits.MaxCustomSections)
	}
	return r.Err()
}

// index reads the number of one of n things.
func index(r *module.Reader, what string, n int) uint32 {
	at := r.Offset()
	i := r.U32()
	known(r, at, what, i, n)
	return i
}

// known fails unless i is one of n things.
func known(r *module.Reader, offset int, what string, i uint32, n int) {
	if uint64(i) >= uint64(n) {
		r.FailAt(offset, module.ErrMalformed, "%s %d of %d", what, i, n)
	}
}

func (m *reading) readTypes(r *module.Reader) {
	values := func() string {
		types := r.Bytes(r.Count("values", m.limits.MaxValues))
		for _, t := range types {
			if !module.IsValueType(t) {
				r.FailValueType(t)
			}
		}
		return string(types)
	}
	for range r.Count("types", m.limits.MaxTypes) {
		if form := r.Byte(); r.Err() == nil && form != module.FormFunction {
			r.Fail(module.ErrUnsupported, "type form %#x; only functions are supported (no garbage-collected types)", form)
		}
		m.Types = append(m.Types, abi.Signature{Params: values(), Results: values()})
		if r.Err() != nil {
			return
		}
	}
}

func (m *reading) readImports(r *module.Reader) {
	for range r.Count("imports", m.limits.MaxImports) {
		i := Import{Module: string(r.Name()), Name: string(r.Name()), Kind: r.Byte()}
		switch i.Kind {
		case module.KindFunction:
			i.Type = index(r, "type", len(m.Types))
			m.Functions = append(m.Functions, i.Type)
			m.ImportedFunctions++
		case module.KindTable:
			m.readTable(r)
		case module.KindMemory:
			m.readMemory(r)
		case module.KindGlobal:
			readGlobalType(r)
			m.Globals++
		case module.KindTag:
			r.Fail(module.ErrUnsupported, "an imported tag belongs to %s", module.Exceptions)
		default:
			r.Fail(module.ErrUnsupported, "import kind %d is not known", i.Kind)
		}
		if r.Err() != nil {
			return
		}
		m.Imports = append(m.Imports, i)
	}
}

func (m *reading) readTable(r *module.Reader) {
	reference := r.ReferenceType()
	t := readBounds(r)
	t.Type = reference
	if m.tableSize += uint64(t.Min); r.Err() == nil && m.tableSize > uint64(m.limits.MaxTableElements) {
		r.Fail(module.ErrTooLarge, "tables of %d elements, the limit is %d", m.tableSize, m.limits.MaxTableElements)
	}
	m.Tables = append(m.Tables, t)
}

func (m *reading) readMemory(r *module.Reader) {
	const most = 1 << 16 // pages
	b := readBounds(r)
	if b.Min > most || b.Max > most {
		r.Fail(module.ErrMalformed, "a memory of %d to %d pages, the limit is %d", b.Min, b.Max, most)
	}
	if m.Memories = append(m.Memories, b); len(m.Memories) > 1 {
		r.Fail(module.ErrUnsupported, "more than one memory")
	}
}

func readBounds(r *module.Reader) Bounds {
	flags := r.Byte()
	if r.Err() == nil && flags > 3 {
		r.Fail(module.ErrUnsupported, "limits %#x; 64-bit memories are not supported", flags)
	}
	b := Bounds{Min: r.U32(), HasMax: flags&1 != 0, Shared: flags&2 != 0}
	if b.HasMax {
		if b.Max = r.U32(); r.Err() == nil && b.Max < b.Min {
			r.Fail(module.ErrMalformed, "a maximum of %d below the minimum of %d", b.Max, b.Min)
		}
	}
	return b
}

func readGlobalType(r *module.Reader) {
	r.ValueType()
	if mutable := r.Byte(); mutable > 1 {
		r.Fail(module.ErrMalformed, "mutability %d", mutable)
	}
}

func (m *reading) readExport(r *module.Reader) {
	e := Export{Name: string(r.Name()), Kind: r.Byte()}
	switch e.Kind {
	case module.KindFunction:
		e.Index = index(r, "function", len(m.Functions))
	case module.KindTable:
		e.Index = index(r, "table", len(m.Tables))
	case module.KindMemory:
		e.Index = index(r, "memory", len(m.Memories))
	case module.KindGlobal:
		e.Index = index(r, "global", m.Globals)
	default:
		r.Fail(module.ErrUnsupported, "export kind %d is not known", e.Kind)
	}
	if r.Err() == nil {
		m.Exports = append(m.Exports, e)
	}
}

// constant reads a constant expression: what a global, a segment's place or an element is.
func (m *reading) constant(r *module.Reader) {
	for range 2 {
		in := &m.body.in
		r.Next(in)
		switch in.Op {
		case module.OpEnd:
			return
		case module.OpI32Const, module.OpI64Const, module.OpF32Const, module.OpF64Const, module.OpV128Const, module.OpRefNull:
		case module.OpGlobalGet:
			known(r, in.Offset, "global", in.Index, m.Globals)
		case module.OpRefFunc:
			known(r, in.Offset, "function", in.Index, len(m.Functions))
		default:
			r.FailAt(in.Offset, module.ErrUnsupported, "instruction %#x in a constant", in.Op)
		}
		if r.Err() != nil {
			return
		}
	}
	r.Fail(module.ErrUnsupported, "a constant of more than one instruction")
}

// readElements follows the eight forms of an element segment: bit 0 is passive or declarative, bit 1 says
// that a table index or a declaration follows, bit 2 that entries are expressions and not indexes.
func (m *reading) readElements(r *module.Reader) {
	form := r.U32()
	if form > 7 {
		r.Fail(module.ErrMalformed, "element segment of form %d", form)
	}
	if form&1 == 0 {
		if form&2 != 0 {
			index(r, "table", len(m.Tables))
		} else {
			known(r, r.Offset(), "table", 0, len(m.Tables))
		}
		m.constant(r)
	}
	switch {
	case form&3 == 0:
	case form&4 != 0:
		r.ReferenceType()
	default:
		if kind := r.Byte(); kind != 0 {
			r.Fail(module.ErrMalformed, "elements of kind %d", kind)
		}
	}
	n := r.Count("elements", m.limits.MaxSegmentElements)
	if m.elementsRead += n; m.elementsRead > m.limits.MaxSegmentElements {
		r.Fail(module.ErrTooLarge, "more than %d elements", m.limits.MaxSegmentElements)
	}
	for range n {
		if form&4 != 0 {
			m.constant(r)
		} else {
			index(r, "function", len(m.Functions))
		}
		if r.Err() != nil {
			return
		}
	}
	m.elements++
}

func (m *reading) readData(r *module.Reader) {
	form := r.U32()
	switch form {
	case 2:
		index(r, "memory", len(m.Memories))
		m.constant(r)
	case 0:
		known(r, r.Offset(), "memory", 0, len(m.Memories))
		m.constant(r)
	case 1:
	default:
		r.Fail(module.ErrMalformed, "data segment of form %d", form)
	}
	r.Bytes(int(r.U32()))
	m.data++
}

func (m *reading) readCode(r *module.Reader) error {
	n := r.Count("function bodies", m.limits.MaxFunctions)
	if declared := len(m.Functions) - m.ImportedFunctions; n != declared {
		r.Fail(module.ErrMalformed, "%d function bodies for %d functions", n, declared)
		return r.Err()
	}
	for i := range n {
		if err := m.readBody(r.Sized(), m.ImportedFunctions+i); err != nil {
			return within(err, fmt.Sprintf("function %d", m.ImportedFunctions+i))
		}
	}
	m.bodies = n
	if r.Err() == nil && r.Left() > 0 {
		r.Fail(module.ErrMalformed, "%d bytes are left over", r.Left())
	}
	return r.Err()
}
