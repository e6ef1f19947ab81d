package sink

import (
	"fmt"
	"slices"
)

// maxDetails bounds the responses that a window keeps, because the memory budget does not cover them.
const maxDetails = 32

// lanesOf returns the distinct lanes of a batch, in order.
func lanesOf(batch []*entry) (lanes []*lane) {
	seen := map[*lane]bool{}
	for _, e := range batch {
		if !seen[e.lane] {
			lanes, seen[e.lane] = append(lanes, e.lane), true
		}
	}
	return lanes
}

// hold returns the records of a batch that have no outcome. Their lanes stay blocked, and the others are released.
func (w *window) hold(batch []*entry, lanes []*lane) (rest []*entry) {
	w.mu.Lock()
	for _, l := range lanes {
		l.held = false
	}
	for _, e := range batch {
		if w.pending.has(e) {
			rest, e.lane.held = append(rest, e), true
		}
	}
	lanes = slices.DeleteFunc(lanes, func(l *lane) bool { return l.held })
	w.mu.Unlock()
	w.release(lanes)
	return rest
}

// split divides held records into batches that share no lane. If there is only one lane, the second half returns to it.
func (w *window) split(batch []*entry) [][]*entry {
	lanes := lanesOf(batch)
	if len(lanes) == 1 {
		w.mu.Lock()
		defer w.mu.Unlock()
		lanes[0].waiting = slices.Concat(batch[len(batch)/2:], lanes[0].waiting)
		return [][]*entry{slices.Clone(batch[:len(batch)/2])}
	}
	parts, partOf := make([][]*entry, 2), map[*lane]int{}
	for _, l := range lanes[len(lanes)/2:] {
		partOf[l] = 1
	}
	for _, e := range batch {
		parts[partOf[e.lane]] = append(parts[partOf[e.lane]], e)
	}
	return parts
}

// noteFailure keeps the failure of a held record until the record has an outcome.
func (w *window) noteFailure(e *entry, f Failure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.failures) >= maxDetails && e.Offset > w.firstFailedLocked() {
		f.Detail = ""
	}
	w.failures[e.Offset] = &f
	signal(w.shrunk) // the reader may now evict records
}

func (w *window) firstFailedLocked() int64 {
	first := int64(endless)
	for offset := range w.failures {
		first = min(first, offset)
	}
	return first
}

// failure returns the failure of the first held record, or nil.
func (w *window) failure(partition int32) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.failures) == 0 {
		return nil
	}
	offset := w.firstFailedLocked()
	return fmt.Errorf("partition %d, offset %d: %w", partition, offset, w.failures[offset])
}

// blocks reports whether a held record has a backlog, or whether unread records before end wait because the window is
// full of held records and of those behind them.
func (w *window) blocks(e *entry, end int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return e.lane.shared && w.backlogs[e.lane.key] != nil || w.full && w.ledger.open[0].from < end && w.allHeldLocked()
}

// allHeldLocked reports whether all pending records have failed or wait for one that has.
func (w *window) allHeldLocked() bool {
	if len(w.failures) == 0 {
		return false
	}
	for e := range w.pending.entries {
		if !e.lane.held {
			return false
		}
	}
	return true
}

// contains reports whether a pending record meets a condition, which runs under the lock.
func (w *window) contains(match func(*entry) bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for e := range w.pending.entries {
		if match(e) {
			return true
		}
	}
	return false
}
