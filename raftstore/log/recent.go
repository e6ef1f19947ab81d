package log

import (
	"sync"

	"github.com/hashicorp/raft"
)

const recentEntries = 16

// recentHeads has the last entries that were appended, without their payloads. Raft reads each of them for every follower, and
// again as the predecessor of the next. It is empty until the first lookup, which a log without followers never makes.
type recentHeads struct {
	mu    sync.Mutex // covers slots; a leaf
	slots *[recentEntries]recentHead
}

// recentHead is valid for one description of a segment: a truncation or a compaction replaces that.
type recentHead struct {
	segment     *segment
	index, term uint64
	appendedAt  int64
}

// add ignores the entries whose payload Raft reads itself, and those without one.
func (r *recentHeads) add(s *segment, h *frameHeader) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.slots != nil && h.kind == raft.LogCommand && h.payloadLen() > 0 {
		r.slots[h.index%recentEntries] = recentHead{s, h.index, h.term, h.appendedAt}
	}
}

func (r *recentHeads) get(s *segment, index uint64, out *raft.Log) (found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.slots == nil {
		r.slots = new([recentEntries]recentHead)
	}
	h := &r.slots[index%recentEntries]
	if found = h.segment == s && h.index == index; found {
		*out = raft.Log{Index: index, Term: h.term, Type: raft.LogCommand, AppendedAt: appendedAtTime(h.appendedAt)}
	}
	return found
}
