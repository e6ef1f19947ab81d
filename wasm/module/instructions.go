package module

// Instructions that programs treat apart; see the specification's index of instructions.
const (
	OpUnreachable  = 0x00
	OpNop          = 0x01
	OpBlock        = 0x02
	OpLoop         = 0x03
	OpIf           = 0x04
	OpElse         = 0x05
	OpEnd          = 0x0b
	OpBr           = 0x0c
	OpBrIf         = 0x0d
	OpBrTable      = 0x0e
	OpReturn       = 0x0f
	OpCall         = 0x10
	OpCallIndirect = 0x11
	OpLocalGet     = 0x20
	OpLocalSet     = 0x21
	OpLocalTee     = 0x22
	OpGlobalGet    = 0x23
	OpGlobalSet    = 0x24
	OpMemoryGrow   = 0x40
	OpI32Const     = 0x41
	OpI64Const     = 0x42
	OpF32Const     = 0x43
	OpF64Const     = 0x44
	OpI64GeS       = 0x59
	OpI64Sub       = 0x7d
	OpI64Shl       = 0x86
	OpI64ExtendU   = 0xad // i64.extend_i32_u
	OpRefNull      = 0xd0
	OpRefFunc      = 0xd2

	OpMemoryInit = prefixBulk<<8 | 8
	OpMemoryCopy = prefixBulk<<8 | 10
	OpMemoryFill = prefixBulk<<8 | 11
	OpTableInit  = prefixBulk<<8 | 12
	OpTableCopy  = prefixBulk<<8 | 14
	OpTableGrow  = prefixBulk<<8 | 15
	OpTableFill  = prefixBulk<<8 | 17
	OpV128Const  = prefixVector<<8 | 12

	prefixBulk   = 0xfc
	prefixVector = 0xfd
)

// Immediate says what follows an instruction's code.
type Immediate byte

// The kinds of immediates. Their values are in Instruction's fields, as far as anybody needs them.
const (
	unknown        Immediate = iota
	NoImmediate              // nothing
	BlockType                // type of a block, see Instruction.Block
	Label                    // Index: how many blocks out
	Labels                   // Labels; the last is the default
	FunctionIndex            // Index
	Indirect                 // Index: type; Second: table
	SelectType               // one value type
	LocalIndex               // Index
	GlobalIndex              // Index
	TableIndex               // Index
	MemoryArgument           // alignment and offset
	MemoryIndex              // always 0
	ReferenceType            // funcref or externref
	DataOfMemory             // Index: data segment; the memory is 0
	DataIndex                // Index
	TwoMemories              // always 0
	ElementOfTable           // Index: element segment; Second: table
	ElementIndex             // Index
	TwoTables                // Index, Second
	Lane                     // one byte
	MemoryLane               // alignment, offset, lane
	constI32
	constI64
	const4
	const8
	const16
)

// Instruction is one instruction of a function body or of a constant expression.
type Instruction struct {
	Op     uint16 // prefixed ones: prefix<<8 | code
	Kind   Immediate
	Block  byte // of BlockType: a value type, 0x40 for none, or 0 when Index is a function type
	Offset int  // in the module
	Index  uint32
	Second uint32
	Labels []uint32 // reused by the next instruction
}

// Next reads one instruction of WebAssembly Core 2.0, SIMD included. Others are errors.
func (r *Reader) Next(in *Instruction) {
	in.Offset = r.Offset()
	op := r.Byte()
	in.Op, in.Kind = uint16(op), plain[op]
	if in.Kind == NoImmediate {
		return
	}
	if op == prefixBulk || op == prefixVector {
		r.prefixed(in)
	}
	switch in.Kind {
	case NoImmediate:
	case LocalIndex, GlobalIndex, FunctionIndex, TableIndex, DataIndex, ElementIndex, Label:
		in.Index = r.U32()
	case constI32:
		r.Signed(32)
	case constI64:
		r.Signed(64)
	case MemoryArgument:
		r.memoryArgument()
	case BlockType:
		r.blockType(in)
	case Labels:
		in.Labels = in.Labels[:0]
		for range r.Count("labels", r.Left()) + 1 {
			in.Labels = append(in.Labels, r.U32())
		}
	case Indirect, ElementOfTable, TwoTables:
		in.Index, in.Second = r.U32(), r.U32()
	default:
		r.rare(in)
	}
}

func (r *Reader) rare(in *Instruction) {
	switch in.Kind {
	case SelectType:
		if n := r.U32(); r.err == nil && n != 1 {
			r.FailAt(in.Offset, ErrMalformed, "select with %d types", n)
		}
		r.ValueType()
	case MemoryIndex:
		r.memoryIndex()
	case TwoMemories:
		r.memoryIndex()
		r.memoryIndex()
	case DataOfMemory:
		in.Index = r.U32()
		r.memoryIndex()
	case ReferenceType:
		r.ReferenceType()
	case Lane:
		r.Byte()
	case MemoryLane:
		r.memoryArgument()
		r.Byte()
	case const4:
		r.Bytes(4)
	case const8:
		r.Bytes(8)
	case const16:
		r.Bytes(16)
	default:
		r.FailAt(in.Offset, ErrUnsupported, "%s", unsupported(in.Op))
	}
}

// prefixed reads the second part of an instruction's code. It is a number that can be written in more than
// one way, and wazero reads a single byte of a vector instruction's (where there is a second one, it is 1,
// which it takes for a nop). A longer form than needed would be one program here and another one there, with
// loops that the meter does not see. Only the shortest is accepted.
func (r *Reader) prefixed(in *Instruction) {
	prefix := in.Op
	start := r.pos
	code := r.U32()
	if size := r.pos - start; r.err == nil && prefix == prefixVector && (size > 2 || size == 2 && code < 0x80) {
		r.FailAt(in.Offset, ErrMalformed, "the code of instruction %#x %#x is longer than needed", prefix, code)
		return
	}
	in.Op, in.Kind = prefix<<8|uint16(code), unknown
	switch {
	case code > 0xff:
		in.Op = prefix<<8 | 0xff // no instruction
	case prefix == prefixVector:
		in.Kind = vector[code]
	case code < uint32(len(bulk)):
		in.Kind = bulk[code]
	}
}

func (r *Reader) memoryArgument() {
	if align := r.U32(); align >= 32 {
		r.Fail(ErrMalformed, "alignment 2^%d", align)
	}
	r.U32()
}

func (r *Reader) memoryIndex() {
	if i := r.Byte(); i != 0 {
		r.Fail(ErrUnsupported, "memory %d; a module has one memory", i)
	}
}

func (r *Reader) blockType(in *Instruction) {
	in.Block, in.Index = 0, 0
	if r.pos >= len(r.b) {
		r.short(1)
		return
	}
	if b := r.b[r.pos]; b == 0x40 || IsValueType(b) {
		in.Block = b
		r.pos++
		return
	}
	v := r.Signed(33)
	if r.err == nil && v < 0 {
		r.FailAt(in.Offset, ErrUnsupported, "a block of type %d", v)
	}
	in.Index = uint32(v)
}

// IsValueType reports whether t is a number, a vector or a reference.
func IsValueType(t byte) bool { return t >= 0x7b && t <= 0x7f || IsReference(t) }

// IsReference reports whether t is funcref or externref.
func IsReference(t byte) bool { return t == 0x70 || t == 0x6f }

// ValueType reads the type of a value.
func (r *Reader) ValueType() byte {
	t := r.Byte()
	if r.err == nil && !IsValueType(t) {
		r.FailValueType(t)
	}
	return t
}

// FailValueType reports that t is not a supported value type.
func (r *Reader) FailValueType(t byte) {
	const exnref = 0x69
	if t == exnref {
		r.Fail(ErrUnsupported, "the type exnref belongs to %s", Exceptions)
		return
	}
	r.Fail(ErrUnsupported, "value type %#x is not known", t)
}

// ReferenceType reads funcref or externref.
func (r *Reader) ReferenceType() byte {
	t := r.Byte()
	if r.err == nil && !IsReference(t) {
		r.Fail(ErrUnsupported, "reference type %#x is not known", t)
	}
	return t
}
