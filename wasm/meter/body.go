package meter

import (
	"math"

	"github.com/wasmill/wasmill/wasm/module"
)

// The cost of a function is that of the longest way through it, each loop passed once; it is charged at the
// entry. The cost of a loop is that of the longest way from its header to a branch back, charged at the
// header, except that a branch that is much farther than the nearest one pays for the difference itself: an
// interpreter's loop has a branch back for each instruction that it knows. Together they are never less than
// what runs: whatever way a call takes, cut every round of a loop out of it, and what remains passes each
// place once at most. All costs are known after a single pass, because the blocks of WebAssembly are nested:
// every way to a place in a loop comes through its header.
//
// A function with a dispatcher has its rare cases, such as panics, stack growth and write barriers, on the longest way, which
// is many times the usual one. It pays in steps instead: a little at the entry, its cost so far whenever that reaches a
// step, and the rest when it returns.

// body is what is known of the function that is being read. It is reused for the next one.
type body struct {
	in     module.Instruction
	blocks []block
	edits  []edit
	cost   int64 // of the longest way from the function's start, or its last step, to here; unreached when no way leads here
	most   int64 // the highest cost so far
	step   int64 // noSteps if the function pays everything in advance
	left   int64 // the highest cost of a branch out of the function, which cannot pay its rest
	calls  bool
	loops  bool // there is a branch back
}

const (
	unreached = -1
	noSteps   = math.MaxInt64
	// credit is the part of a step that is not paid at the entry.
	credit = 96
)

// stepOf is the step of a body with a dispatcher. It grows with the body, because the time to compile one grows with
// the square of its charges.
func stepOf(code []byte) int64 { return int64(max(128, len(code)/64)) }

// entryCost is what a function that has been read pays at its entry.
func (b *body) entryCost() int64 { return max(min(b.most, b.step-credit), b.left) }

// farther is by how much a branch back must cost more than the nearest one to have a charge of its own.
const farther = 64

type block struct {
	op    uint16
	start int64 // cost where the block begins
	exit  int64 // of the longest way to the block's end by a branch; unreached without one

	// Of a loop:
	edit              int   // its charge
	back              int   // the last of its branches back that can have charges, which are a list; 0 for none
	nearest, farthest int64 // their lowest and highest cost
}

// edit is a change of the code.
type edit struct {
	kind  editKind
	from  int // offset in the old module
	to    int // what lies between is left out
	value int64
	next  int // of a branch back: the one before it to the same loop; 0 for none
}

type editKind byte

const (
	loopCharge    editKind = iota // value: cost; 0 when nothing branches back
	backCharge                    // value: what a branch back costs beyond the loop's charge
	stepCharge                    // value: the cost since the last step
	restCharge                    // value: what a return costs beyond the entry's charge
	lengthCharge                  // value: by how much the length on the stack is shifted to the left
	functionIndex                 // value: the new one
	reference                     // value: the number of the function that is referred to
	memoryCharge                  // value: memory.fill or memory.copy, which are written anew
)

// read goes through a function's instructions, in r, and finds the costs and the edits.
func (w *rewriter) read(r *module.Reader, step int64) {
	b := &w.body
	*b = body{in: b.in, blocks: append(b.blocks[:0], block{op: module.OpBlock, exit: unreached}), edits: b.edits[:0], step: step}
	for len(b.blocks) > 0 {
		r.Next(&b.in)
		b.count()
		switch b.in.Op {
		case module.OpBlock, module.OpLoop, module.OpIf:
			b.open(r.Offset())
		case module.OpElse, module.OpEnd:
			b.close()
		case module.OpBrIf:
			b.branch(b.in.Index)
		case module.OpBr:
			if !b.branchBack(b.in.Index) {
				b.branch(b.in.Index)
			}
			b.cost = unreached
		case module.OpBrTable:
			for _, label := range b.in.Labels {
				b.branch(label)
			}
			b.cost = unreached
		case module.OpReturn, module.OpUnreachable:
			b.cost = unreached
		case module.OpCall:
			b.edits = append(b.edits, edit{functionIndex, b.in.Offset + 1, r.Offset(), int64(w.shifted(b.in.Index)), 0})
			b.calls = true
		case module.OpRefFunc:
			b.edits = append(b.edits, edit{reference, b.in.Offset, r.Offset(), int64(w.Referred[b.in.Index]), 0})
		case module.OpCallIndirect:
			b.calls = true
		case module.OpMemoryFill, module.OpMemoryCopy:
			b.edits = append(b.edits, edit{memoryCharge, b.in.Offset, r.Offset(), int64(b.in.Op), 0})
			b.calls = true
		default:
			if shift, ok := byLength(b.in.Op); ok {
				b.edits = append(b.edits, edit{lengthCharge, b.in.Offset, b.in.Offset, shift, 0})
			}
		}
	}
}

// count adds the instruction that has been read to the cost, and places the charges of a function that pays in steps.
func (b *body) count() {
	at, last := b.in.Offset, b.in.Op == module.OpEnd && len(b.blocks) == 1
	if last {
		b.left = b.blocks[0].exit
	}
	if b.cost == unreached {
		return
	}
	if b.cost >= b.step {
		b.edits = append(b.edits, edit{kind: stepCharge, from: at, to: at, value: b.cost})
		b.cost = 0
	}
	b.cost += cost(b.in.Op)
	b.most = max(b.most, b.cost)
	if rest := b.cost - (b.step - credit); rest > 0 && (last || b.in.Op == module.OpReturn) {
		b.edits = append(b.edits, edit{kind: restCharge, from: at, to: at, value: rest})
	}
}

func (b *body) open(offset int) {
	next := block{op: b.in.Op, start: b.cost, exit: unreached, edit: len(b.edits)}
	if b.in.Op == module.OpLoop {
		b.edits = append(b.edits, edit{kind: loopCharge, from: offset, to: offset})
	}
	b.blocks = append(b.blocks, next)
}

func (b *body) close() {
	top := &b.blocks[len(b.blocks)-1]
	if top.back != 0 {
		b.shareOut(top)
	}
	top.exit = max(top.exit, b.cost)
	switch {
	case b.in.Op == module.OpElse:
		top.op, b.cost = module.OpElse, top.start
		return
	case top.op == module.OpIf: // without else: the way past it
		top.exit = max(top.exit, top.start)
	}
	b.cost = top.exit
	b.blocks = b.blocks[:len(b.blocks)-1]
}

// branchBack notes a branch that is always taken, if it leads to the header of a loop.
func (b *body) branchBack(label uint32) bool {
	target := &b.blocks[len(b.blocks)-1-int(label)]
	if b.cost == unreached || target.op != module.OpLoop {
		return false
	}
	b.loops = true
	way := max(b.cost-target.start, 1) // a step can lie between, but the header must still look at the fuel
	if target.back == 0 {
		target.nearest = way
	}
	target.nearest, target.farthest = min(target.nearest, way), max(target.farthest, way)
	b.edits = append(b.edits, edit{kind: backCharge, from: b.in.Offset, to: b.in.Offset, value: way, next: target.back})
	target.back = len(b.edits) - 1
	return true
}

// shareOut divides the costs of a loop that ends between its header and its branches back.
func (b *body) shareOut(loop *block) {
	header := &b.edits[loop.edit].value
	*header = max(*header, min(loop.farthest, loop.nearest+farther))
	for i := loop.back; i != 0; i = b.edits[i].next {
		b.edits[i].value = max(b.edits[i].value-*header, 0)
	}
}

func (b *body) branch(label uint32) {
	if b.cost == unreached {
		return
	}
	target := &b.blocks[len(b.blocks)-1-int(label)]
	if target.op != module.OpLoop {
		target.exit = max(target.exit, b.cost)
		return
	}
	b.loops = true
	charge := &b.edits[target.edit].value
	*charge = max(*charge, b.cost-target.start, 1)
}
