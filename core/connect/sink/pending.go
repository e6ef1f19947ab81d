package sink

import "slices"

// pendingSet holds the entries without an outcome, in the order of their addition. It is not safe for concurrent use.
type pendingSet struct {
	slots []pendingSlot
	count int // of the slots that are not finished
}

// pendingSlot keeps the offset apart from the entry, whose memory can be released first.
type pendingSlot struct {
	offset int64 // or finishedSlot
	entry  *entry
}

const finishedSlot = -1

func (p *pendingSet) add(e *entry) {
	if len(p.slots) > 2*p.count {
		p.slots = slices.DeleteFunc(p.slots, func(s pendingSlot) bool { return s.offset == finishedSlot })
		for i, s := range p.slots {
			s.entry.slot = i
		}
	}
	e.slot, p.slots, p.count = len(p.slots), append(p.slots, pendingSlot{e.Offset, e}), p.count+1
}

func (p *pendingSet) has(e *entry) bool { return e.slot < len(p.slots) && p.slots[e.slot].entry == e }

// remove needs an entry that the set has.
func (p *pendingSet) remove(e *entry) {
	p.slots[e.slot], p.count = pendingSlot{offset: finishedSlot}, p.count-1
}

func (p *pendingSet) entries(yield func(*entry) bool) {
	for _, s := range p.slots {
		if s.entry != nil && !yield(s.entry) {
			return
		}
	}
}

// dropEntries keeps only the offsets. No entry may be added afterward.
func (p *pendingSet) dropEntries() {
	for i := range p.slots {
		p.slots[i].entry = nil
	}
}

func (p *pendingSet) offsets() (open spans) {
	for _, s := range p.slots {
		if s.offset != finishedSlot {
			open = open.extend(span{s.offset, s.offset + 1})
		}
	}
	return union(open)
}
