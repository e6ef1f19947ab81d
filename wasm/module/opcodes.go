package module

import "fmt"

// The instructions of WebAssembly Core 2.0 by their codes. What is not here is refused: the meter cannot
// account for an instruction whose length it does not know.
var (
	plain  = plainInstructions()
	vector = vectorInstructions()

	bulk = [18]Immediate{
		0: NoImmediate, 1: NoImmediate, 2: NoImmediate, 3: NoImmediate, // truncations that saturate
		4: NoImmediate, 5: NoImmediate, 6: NoImmediate, 7: NoImmediate,
		8:  DataOfMemory,   // memory.init
		9:  DataIndex,      // data.drop
		10: TwoMemories,    // memory.copy
		11: MemoryIndex,    // memory.fill
		12: ElementOfTable, // table.init
		13: ElementIndex,   // elem.drop
		14: TwoTables,      // table.copy
		15: TableIndex,     // table.grow
		16: TableIndex,     // table.size
		17: TableIndex,     // table.fill
	}
)

func fill(table *[256]Immediate, from, to int, kind Immediate) {
	for i := from; i <= to; i++ {
		table[i] = kind
	}
}

func plainInstructions() (t [256]Immediate) {
	t[OpUnreachable], t[OpNop], t[OpElse], t[OpEnd], t[OpReturn] = NoImmediate, NoImmediate, NoImmediate, NoImmediate, NoImmediate
	t[OpBlock], t[OpLoop], t[OpIf] = BlockType, BlockType, BlockType
	t[OpBr], t[OpBrIf], t[OpBrTable] = Label, Label, Labels
	t[OpCall], t[OpCallIndirect] = FunctionIndex, Indirect
	t[0x1a], t[0x1b], t[0x1c] = NoImmediate, NoImmediate, SelectType // drop, select
	fill(&t, OpLocalGet, OpLocalTee, LocalIndex)
	fill(&t, OpGlobalGet, OpGlobalSet, GlobalIndex)
	fill(&t, 0x25, 0x26, TableIndex) // table.get, table.set
	fill(&t, 0x28, 0x3e, MemoryArgument)
	fill(&t, 0x3f, OpMemoryGrow, MemoryIndex)
	t[OpI32Const], t[OpI64Const], t[OpF32Const], t[OpF64Const] = constI32, constI64, const4, const8
	fill(&t, 0x45, 0xc4, NoImmediate) // comparisons, arithmetic, conversions
	t[OpRefNull], t[0xd1], t[OpRefFunc] = ReferenceType, NoImmediate, FunctionIndex
	return t
}

func vectorInstructions() (t [256]Immediate) {
	fill(&t, 0x00, 0xff, NoImmediate)
	fill(&t, 0x00, 0x0b, MemoryArgument)
	fill(&t, 0x0c, 0x0d, const16) // v128.const, i8x16.shuffle
	fill(&t, 0x15, 0x22, Lane)
	fill(&t, 0x54, 0x5b, MemoryLane)
	fill(&t, 0x5c, 0x5d, MemoryArgument)
	for _, gap := range []byte("\x9a\xa2\xa5\xa6\xaf\xb0\xb2\xb3\xb4\xbb\xc2\xc5\xc6\xcf\xd0\xd2\xd3\xd4\xe2\xee") {
		t[gap] = unknown
	}
	return t
}

// Exceptions names the extension for exception handling in errors, with the remedy.
const Exceptions = "exceptions; build without them (clang: -fno-exceptions and no setjmp, Rust: -C panic=abort)"

// unsupported names the extension that an instruction comes from, and what to do without it.
func unsupported(op uint16) string {
	var extension string
	switch {
	case op == 0x12 || op == 0x13:
		extension = "tail calls; build without them (clang: -mno-tail-call, Rust: -C target-feature=-tail-call)"
	case op >= 0x06 && op <= 0x0a || op == 0x18 || op == 0x19 || op == 0x1f:
		extension = Exceptions
	case op == 0x14 || op == 0x15 || op >= 0xd3 && op <= 0xd6 || op == 0xfb:
		extension = "typed references and garbage collection; build for WebAssembly 2.0"
	case op == 0xfe:
		extension = "threads; build without them (clang: -mno-atomics, Rust: -C target-feature=-atomics)"
	case op>>8 == prefixVector:
		extension = "relaxed SIMD; build for SIMD128 only"
	default:
		return fmt.Sprintf("instruction %#x is not known", op)
	}
	return fmt.Sprintf("instruction %#x belongs to %s", op, extension)
}
