package validate

import (
	"time"

	"github.com/wasmill/wasmill/wasm/module"
)

// body is what is kept between functions so that reading one allocates nothing.
type body struct {
	in     module.Instruction
	blocks []byte // the instructions that opened the blocks around
	shape  shape
}

// readBody checks the locals and instructions of one function.
func (m *reading) readBody(r *module.Reader, function int) error {
	if r.Left() > m.limits.MaxBodyBytes {
		r.Fail(module.ErrTooLarge, "%d bytes of code, the limit is %d; split the function", r.Left(), m.limits.MaxBodyBytes)
	}
	locals := len(m.Signature(uint32(function)).Params) + m.readLocals(r)
	b := &m.body
	b.blocks, b.shape = append(b.blocks[:0], module.OpBlock), shape{}
	for len(b.blocks) > 0 && r.Err() == nil {
		r.Next(&b.in)
		b.shape.add(&b.in, len(b.blocks))
		switch b.in.Kind {
		case module.NoImmediate:
			m.closeBlock(r)
		case module.LocalIndex:
			if int64(b.in.Index) >= int64(locals) {
				known(r, b.in.Offset, "local", b.in.Index, locals)
			}
		case module.BlockType:
			m.openBlock(r)
		default:
			m.checkIndexes(r, &b.in)
		}
	}
	if r.Err() == nil && r.Left() > 0 {
		r.Fail(module.ErrMalformed, "%d bytes after the function's end", r.Left())
	}
	m.limitCompilation(r, b.shape.compileTime(locals))
	return r.Err()
}

func (m *reading) limitCompilation(r *module.Reader, took time.Duration) {
	m.compileTime += took
	switch {
	case took > m.limits.MaxBodyCompileTime:
		r.Fail(module.ErrTooLarge, "compiling the function would take about %v, the limit is %v; split it into functions with fewer blocks and variables", took.Round(time.Second), m.limits.MaxBodyCompileTime)
	case m.compileTime > m.limits.MaxCompileTime:
		r.Fail(module.ErrTooLarge, "compiling the functions up to here would take more than %v", m.limits.MaxCompileTime)
	}
}

func (m *reading) readLocals(r *module.Reader) int {
	locals := uint64(0)
	for range r.Count("groups of locals", m.limits.MaxLocals) {
		locals += uint64(r.U32())
		r.ValueType()
	}
	if locals > uint64(m.limits.MaxLocals) {
		r.Fail(module.ErrTooLarge, "%d locals, the limit is %d", locals, m.limits.MaxLocals)
		return 0
	}
	if m.allLocals += int(locals); m.allLocals > m.limits.MaxAllLocals {
		r.Fail(module.ErrTooLarge, "more than %d locals in all functions", m.limits.MaxAllLocals)
	}
	return int(locals)
}

func (m *reading) openBlock(r *module.Reader) {
	b := &m.body
	if b.in.Block == 0 {
		m.typed(r, &b.in)
	}
	if b.blocks = append(b.blocks, byte(b.in.Op)); len(b.blocks) > m.limits.MaxNesting {
		r.Fail(module.ErrTooLarge, "blocks are nested more than %d deep; split the function", m.limits.MaxNesting)
	}
}

func (m *reading) closeBlock(r *module.Reader) {
	b := &m.body
	switch top := len(b.blocks) - 1; b.in.Op {
	case module.OpEnd:
		if b.blocks[top] == module.OpLoop {
			b.shape.loops--
		}
		b.blocks = b.blocks[:top]
	case module.OpElse:
		if b.blocks[top] != module.OpIf {
			r.Fail(module.ErrMalformed, "else without if")
		}
		b.blocks[top] = module.OpElse
	}
}

func (m *reading) checkIndexes(r *module.Reader, in *module.Instruction) {
	switch in.Kind {
	case module.Label:
		known(r, in.Offset, "block", in.Index, len(m.body.blocks))
	case module.Labels:
		for _, label := range in.Labels {
			known(r, in.Offset, "block", label, len(m.body.blocks))
		}
	case module.FunctionIndex:
		if known(r, in.Offset, "function", in.Index, len(m.Functions)); r.Err() == nil {
			m.body.shape.typed(m.Signature(in.Index))
			m.refer(in)
		}
	case module.GlobalIndex:
		known(r, in.Offset, "global", in.Index, m.Globals)
	case module.Indirect:
		m.typed(r, in)
		known(r, in.Offset, "table", in.Second, len(m.Tables))
	case module.TableIndex:
		known(r, in.Offset, "table", in.Index, len(m.Tables))
		m.tablesGrow = m.tablesGrow || in.Op == module.OpTableGrow
	case module.TwoTables:
		known(r, in.Offset, "table", in.Index, len(m.Tables))
		known(r, in.Offset, "table", in.Second, len(m.Tables))
	case module.ElementIndex:
		known(r, in.Offset, "element segment", in.Index, m.elements)
	case module.ElementOfTable:
		known(r, in.Offset, "element segment", in.Index, m.elements)
		known(r, in.Offset, "table", in.Second, len(m.Tables))
	case module.DataIndex, module.DataOfMemory:
		known(r, in.Offset, "data segment", in.Index, max(m.announced, 0))
	}
	if usesMemory(in.Kind) {
		known(r, in.Offset, "memory", 0, len(m.Memories))
	}
}

// refer gives a function a number when code first takes a reference of it.
func (m *Module) refer(in *module.Instruction) {
	if _, known := m.Referred[in.Index]; known || in.Op != module.OpRefFunc {
		return
	}
	if m.Referred == nil {
		m.Referred = map[uint32]uint32{}
	}
	m.Referred[in.Index] = uint32(len(m.Referred))
}

// typed checks the type of a block or of an indirect call.
func (m *reading) typed(r *module.Reader, in *module.Instruction) {
	if known(r, in.Offset, "type", in.Index, len(m.Types)); r.Err() == nil {
		m.body.shape.typed(m.Types[in.Index])
	}
}

func usesMemory(kind module.Immediate) bool {
	switch kind {
	case module.MemoryArgument, module.MemoryLane, module.MemoryIndex, module.TwoMemories, module.DataOfMemory:
		return true
	}
	return false
}
