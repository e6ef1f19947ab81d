package meter

import "github.com/wasmill/wasmill/wasm/module"

// memory.fill and memory.copy become calls of functions that the rewriter adds, because each of them is one
// stretch of machine code however much it has to do: 64 MiB take 10 ms and more, in which nothing can
// preempt it and Go's collector keeps everybody waiting. The functions do it in pieces and ask the host in
// between.

// piece is how many bytes are filled or copied at a time: about 0.1 ms where the memory is new.
const piece = 64 << 10

// small is how many bytes are filled or copied at a cost that does not depend on them.
const small = 1 << 10

// maxStored is the size up to which stores fill an area faster than memory.fill does.
const maxStored = 256

// The parameters of both functions, and a local behind them.
const (
	to    = iota
	from  // of memory.fill: the byte
	count // bytes
	bulkFuel
)

// bulkFunctions is how many functions are added: none without a memory.
func (w *rewriter) bulkFunctions() uint32 { return 2 * uint32(len(w.Memories)) }

// smallOrCall writes memory.fill as a call, and memory.copy so that only large ones are calls:
//
//	if count <= small { instruction } else { call the function }
func (w *rewriter) smallOrCall(op uint16) {
	fill := uint32(len(w.Functions)) + 1 // behind the module's own functions and the import
	if op == module.OpMemoryFill {
		w.index(module.OpCall, fill)
		return
	}
	w.index(module.OpLocalTee, w.length)
	w.get(w.length)
	w.i32(small)
	w.op(opI32LeU, module.OpIf)
	w.b = module.AppendSigned(w.b, int64(len(w.Types))+bulkType)
	w.bulkOp(op)
	w.op(module.OpElse)
	w.index(module.OpCall, fill+1)
	w.op(module.OpEnd)
}

// memoryFill writes the body of
//
//	func(to, value, count i32) {
//		if count <= small { smallFill; return }
//		if count > piece && to+count <= memory.size {
//			do { charge(piece); memory.fill(to, value, piece); to += piece; count -= piece } while count > piece
//		}
//		charge(count); memory.fill(to, value, count)
//	}
//
// What does not fit into the memory is left to the last line, which traps before it writes anything, as the
// instruction does.
func (w *rewriter) memoryFill() {
	w.bulkBody(module.OpMemoryFill, func() {
		w.smallFill()
		w.onlyLarge()
		w.exceeds(to)
		w.forward(module.OpMemoryFill, to)
	})
}

// smallFill returns after a fill that the caller has paid for. wazero fills with a call of memmove for each doubling of the
// length, so short areas are filled with stores of 8 bytes, of which the last may overlap.
func (w *rewriter) smallFill() {
	const word, last = bulkFuel, count // these locals are free here
	const functionLabel = 4            // in the loop
	w.get(count)
	w.i32(small)
	w.op(opI32LeU, module.OpIf, noType, module.OpBlock, noType)
	w.get(count)
	w.i32(8)
	w.op(opI32Sub)
	w.i32(maxStored - 8)
	w.op(opI32GtU, module.OpBrIf, 0)
	w.exceeds(to)
	w.get(from)
	w.i32(0xff)
	w.op(opI32And, module.OpI64ExtendU)
	w.i64(0x0101010101010101)
	w.op(opI64Mul)
	w.index(module.OpLocalSet, word)
	w.get(to, count)
	w.op(opI32Add)
	w.i32(8)
	w.op(opI32Sub)
	w.index(module.OpLocalTee, last)
	w.get(word)
	w.op(opI64Store, 0, 0, module.OpLoop, noType)
	w.get(to, last)
	w.op(opI32GeU, module.OpBrIf, functionLabel)
	w.get(to, word)
	w.op(opI64Store, 0, 0)
	w.get(to)
	w.i32(8)
	w.op(opI32Add)
	w.index(module.OpLocalSet, to)
	w.op(module.OpBr, 0, module.OpEnd, module.OpEnd)
	w.get(to, from, count)
	w.bulkOp(module.OpMemoryFill)
	w.op(module.OpReturn, module.OpEnd)
}

// memoryCopy writes the body of the same for memory.copy. Where the areas overlap and the target is the
// higher one, the pieces are copied from the end.
func (w *rewriter) memoryCopy() {
	w.bulkBody(module.OpMemoryCopy, func() {
		w.onlyLarge()
		w.exceeds(to)
		w.exceeds(from)
		w.get(to, from)
		w.op(opI32GtU, module.OpIf, noType)
		w.backward()
		w.op(module.OpElse)
		w.forward(module.OpMemoryCopy, to, from)
		w.op(module.OpEnd)
	})
}

// Instructions on i32 and of the memory that only the rewriter writes.
const (
	opI64Store   = 0x37
	opMemorySize = 0x3f
	opI32Eqz     = 0x45
	opI32GtU     = 0x4b
	opI32LeU     = 0x4d
	opI32GeU     = 0x4f
	opI64GtU     = 0x56
	opI32Add     = 0x6a
	opI32Sub     = 0x6b
	opI32And     = 0x71
	opI64Add     = 0x7c
	opI64Mul     = 0x7e
)

// bulkBody writes a function that does large things with pieces, a block that may be left, before the rest.
func (w *rewriter) bulkBody(op uint16, pieces func()) {
	start := w.sized()
	w.fuel = bulkFuel
	w.op(1, 1, typeI64, module.OpBlock, noType)
	pieces()
	w.op(module.OpEnd)
	w.chargeLength(count, 0)
	w.get(to, from, count)
	w.bulkOp(op)
	w.op(module.OpEnd)
	w.end(start)
}

// onlyLarge leaves the block if one piece suffices.
func (w *rewriter) onlyLarge() {
	w.get(count)
	w.i32(piece)
	w.op(opI32LeU, module.OpBrIf, 0)
}

// exceeds leaves the block if what begins at address does not fit into the memory.
func (w *rewriter) exceeds(address uint32) {
	w.get(address)
	w.op(module.OpI64ExtendU)
	w.get(count)
	w.op(module.OpI64ExtendU, opI64Add, opMemorySize, 0, module.OpI64ExtendU)
	w.i64(16)
	w.op(module.OpI64Shl, opI64GtU, module.OpBrIf, 0)
}

// forward does piece by piece and moves the addresses up.
func (w *rewriter) forward(op uint16, addresses ...uint32) {
	w.op(module.OpLoop, noType)
	w.charge(piece)
	w.get(to, from)
	w.i32(piece)
	w.bulkOp(op)
	for _, a := range addresses {
		w.add(a, opI32Add)
	}
	w.add(count, opI32Sub)
	w.whileLarge()
}

func (w *rewriter) backward() {
	w.op(module.OpLoop, noType)
	w.charge(piece)
	w.add(count, opI32Sub)
	w.get(to, count)
	w.op(opI32Add)
	w.get(from, count)
	w.op(opI32Add)
	w.i32(piece)
	w.bulkOp(module.OpMemoryCopy)
	w.whileLarge()
}

func (w *rewriter) whileLarge() {
	w.get(count)
	w.i32(piece)
	w.op(opI32GtU, module.OpBrIf, 0, module.OpEnd)
}

// add adds a piece to a local, or takes it away.
func (w *rewriter) add(local uint32, op byte) {
	w.get(local)
	w.i32(piece)
	w.op(op)
	w.index(module.OpLocalSet, local)
}

func (w *rewriter) get(locals ...uint32) {
	for _, l := range locals {
		w.index(module.OpLocalGet, l)
	}
}

func (w *rewriter) bulkOp(op uint16) {
	w.op(byte(op>>8), byte(op), 0)
	if op == module.OpMemoryCopy {
		w.op(0)
	}
}
