package meter

import (
	"slices"

	"github.com/wasmill/wasmill/wasm/module"
)

// Go's compiler does not structure a function's control flow. It writes the basic blocks one after another, behind a
// dispatcher that also resumes goroutines:
//
//	global.get; local.set
//	block loop block ... block
//	  local.get pc; br_table
//	end ... end ...
//
// A call enters with pc = 0, and every jump is "i32.const n; local.set pc; br loop". Both have a known target, so they
// need not pass the br_table. Only labels change, and pc keeps its value, so any function of this form does what it did.
// Jumps back still pass the loop. See RATIONALE.md for why they do.

const pc = 0 // a local

// dispatcher describes the beginning of such a function. Labels are those at its br_table.
type dispatcher struct {
	at    int      // offset of local.get pc
	loop  int      // -1 if the function has no jumps
	table []uint32 // the last label is the default
}

// readDispatcher reads a body up to the end of the br_table, and reports whether it has the form.
func readDispatcher(r *module.Reader) (d dispatcher, ok bool) {
	for range r.U32() {
		r.U32()
		r.Byte()
	}
	var in module.Instruction
	next := func(op uint16) bool {
		r.Next(&in)
		return in.Op == op
	}
	if !next(module.OpGlobalGet) || !next(module.OpLocalSet) {
		return d, false
	}
	blocks := 0
	for d.loop = -1; (next(module.OpBlock) || in.Op == module.OpLoop && d.loop < 0) && in.Block == noType; blocks++ {
		if d.loop >= 0 || in.Op == module.OpLoop {
			d.loop++
		}
	}
	if d.at = in.Offset; in.Op != module.OpLocalGet || in.Index != pc || !next(module.OpBrTable) {
		return d, false
	}
	d.table = in.Labels
	return d, int(slices.Max(d.table)) < blocks
}

// directJumps returns a validated body in which calls and forward jumps skip the dispatcher. It returns nil if there is none.
func directJumps(code []byte) []byte {
	r := module.NewReader(code, 0)
	d, ok := readDispatcher(r)
	if !ok {
		return nil
	}
	o := output{src: code}
	o.copyTo(d.at)
	o.op(module.OpLocalGet, pc, opI32Eqz)
	o.index(module.OpBrIf, d.table[0])

	var in module.Instruction
	var constant uint32
	ended, depth := 0, 0 // the dispatcher's blocks that have ended, and other blocks that are open
	matched := 0         // instructions of a jump
	for ended <= d.loop {
		r.Next(&in)
		before := matched
		matched = 0
		switch in.Op {
		case module.OpBlock, module.OpLoop, module.OpIf:
			depth++
		case module.OpEnd:
			if depth == 0 {
				ended++
			} else {
				depth--
			}
		case module.OpI32Const:
			matched, constant = 1, uint32(module.NewReader(code[in.Offset+1:], 0).Signed(32))
		case module.OpLocalSet:
			if before == 1 && in.Index == pc {
				matched = 2
			}
		case module.OpBr:
			target := int(d.table[min(constant, uint32(len(d.table)-1))])
			if before == 2 && int(in.Index) == d.loop-ended+depth && target >= ended {
				o.copyTo(in.Offset)
				o.skipTo(r.Offset())
				o.index(module.OpBr, uint32(target-ended+depth))
			}
		}
	}
	o.copyRest()
	return o.b
}
