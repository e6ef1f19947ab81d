package sink

import (
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// The records behind a failing one would fill the window and stop all other keys. The window therefore evicts them, and
// keeps only their offsets as the backlog of their key. Later records of the key join the backlog. When the key has no
// pending record, the start of its backlog becomes unread again.
//
// Only the reader changes backlogs and the unread offsets, and it replaces a list instead of modifying it.

const (
	// pendingPlanBytes and fixedPlanBytes are what a pending record and the counters may take in a position.
	pendingPlanBytes, fixedPlanBytes = 4, 128
	// backlogPlanBytes is what the first span of a backlog may take in a position.
	backlogPlanBytes = 8
)

// evictLocked moves the records that wait in held lanes to backlogs. Records that were already sent stay, because they
// carry their attempts and their doubt.
func (w *window) evictLocked() {
	if w.order != api.SinkOrderKey {
		return
	}
	for _, l := range w.lanes {
		keep := len(l.waiting)
		for l.held && keep > 0 && l.waiting[keep-1].attempts == nil {
			keep--
		}
		var evicted spans
		for _, e := range l.waiting[keep:] {
			evicted = evicted.extend(span{e.Offset, e.Offset + 1})
			w.pending.remove(e)
			w.weight -= e.weight()
			e.lease.Release(e.weight())
		}
		if evicted != nil {
			l.waiting, w.backlogs[l.key] = slices.Clone(l.waiting[:keep]), union(w.backlogs[l.key], evicted)
		}
	}
}

// divertLocked adds the entries that follow the start of their key's backlog to that backlog, and returns the others.
func (w *window) divertLocked(entries []*entry) []*entry {
	if len(w.backlogs) == 0 {
		return entries
	}
	diverted := map[string]spans{}
	entries = slices.DeleteFunc(entries, func(e *entry) bool {
		backlog := w.backlogs[string(e.Key)]
		if e.Key == nil || backlog == nil || e.Offset < backlog[0].from {
			return false
		}
		diverted[string(e.Key)] = diverted[string(e.Key)].extend(span{e.Offset, e.Offset + 1})
		e.lease.Release(e.weight())
		return true
	})
	for key, offsets := range diverted {
		w.backlogs[key] = union(w.backlogs[key], offsets)
	}
	return entries
}

// resumeLocked makes the start of each backlog unread whose earlier records are finished, and reports whether there was one.
// A part is small enough to leave room for other keys.
func (w *window) resumeLocked() bool {
	var parts []spans
	for key, backlog := range w.backlogs {
		if w.lanes[key] != nil || backlog[0].from > w.ledger.open[0].from {
			continue
		}
		first, rest := backlog.cut(int64(w.capacity / 4))
		parts, w.backlogs[key] = append(parts, first), rest
		if rest == nil {
			delete(w.backlogs, key)
		}
	}
	if parts != nil {
		w.ledger.open = union(append(parts, w.ledger.open)...)
	}
	return parts != nil
}

// watchBacklogs has wake called when a backlog can be resumed. It returns false if it has resumed one at once.
func (w *window) watchBacklogs(wake func()) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wake = wake
	return !w.resumeLocked()
}

// readLimitLocked returns the end of the offsets that may be read. It excludes new records while the position has no room
// for further gaps.
func (w *window) readLimitLocked() int64 {
	open := w.ledger.open
	size := fixedPlanBytes + w.capacity*pendingPlanBytes + open.planBytes()
	for _, backlog := range w.backlogs {
		size += backlogPlanBytes + backlog.planBytes()
	}
	if size > partition.MaxPlanBytes {
		return open[len(open)-1].from
	}
	return endless
}
