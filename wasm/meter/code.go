package meter

import "github.com/wasmill/wasmill/wasm/module"

const (
	typeI32     = 0x7f
	typeI64     = 0x7e
	typeFuncref = 0x70
	noType      = 0x40
)

// function copies the body of a function with its charges.
func (w *rewriter) function(r *module.Reader, index int) {
	step := int64(noSteps)
	if code := directJumps(r.Rest()); code != nil {
		r, step = module.NewReader(code, 0), stepOf(code)
	}
	start := w.sized()
	w.from(r)
	groups, locals := r.U32(), uint32(len(w.Signature(uint32(index)).Params))
	w.skipTo(r.Offset())
	for range groups {
		locals += r.U32()
		r.Byte()
	}
	first := r.Offset()
	w.read(r, step)

	w.fuel, w.length = locals, locals+1
	w.u32(groups + 2)
	w.copyTo(first)
	w.op(1, typeI64, 1, typeI32)
	if b := &w.body; b.calls || b.loops || b.most > freeCost {
		w.charge(b.entryCost())
	}
	for _, e := range w.body.edits {
		if (e.kind == loopCharge || e.kind == backCharge) && e.value == 0 {
			continue
		}
		w.copyTo(e.from)
		w.skipTo(e.to)
		switch e.kind {
		case loopCharge, stepCharge:
			w.charge(e.value)
		case backCharge, restCharge: // the loop's header, or the next charge of the caller, looks at what is left
			w.index(module.OpGlobalGet, uint32(w.Globals))
			w.i64(e.value)
			w.op(module.OpI64Sub)
			w.index(module.OpGlobalSet, uint32(w.Globals))
		case lengthCharge:
			w.index(module.OpLocalTee, w.length)
			w.chargeLength(w.length, e.value)
		case functionIndex:
			w.u32(uint32(e.value))
		case reference:
			w.index(module.OpGlobalGet, uint32(w.Globals)+1+uint32(e.value))
		case memoryCharge:
			w.smallOrCall(uint16(e.value))
		}
	}
	w.copyRest()
	w.end(start)
}

// charge takes cost from the fuel and calls the host when nothing is left:
//
//	fuel = global - cost
//	global = fuel
//	if fuel >= 0 {} else { global = fuel_out(fuel) }
//
// That the call stands in the else matters: wazero gives the code after an if the registers of its first
// branch. With the call there it keeps the variables of every loop in memory, and metering costs twice as much.
func (w *rewriter) charge(cost int64) {
	w.index(module.OpGlobalGet, uint32(w.Globals))
	w.i64(cost)
	w.settle()
}

// chargeLength does the same with what a local of type i32 holds, times 2^shift.
func (w *rewriter) chargeLength(local uint32, shift int64) {
	w.index(module.OpGlobalGet, uint32(w.Globals))
	w.index(module.OpLocalGet, local)
	w.op(module.OpI64ExtendU)
	if shift > 0 {
		w.i64(shift)
		w.op(module.OpI64Shl)
	}
	w.settle()
}

func (w *rewriter) settle() {
	global := uint32(w.Globals)
	w.op(module.OpI64Sub)
	w.index(module.OpLocalTee, w.fuel)
	w.index(module.OpGlobalSet, global)
	w.index(module.OpLocalGet, w.fuel)
	w.i64(0)
	w.op(module.OpI64GeS, module.OpIf, noType, module.OpElse)
	w.index(module.OpLocalGet, w.fuel)
	w.index(module.OpCall, uint32(w.ImportedFunctions))
	w.index(module.OpGlobalSet, global)
	w.op(module.OpEnd)
}
