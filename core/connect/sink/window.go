package sink

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
)

const (
	// minWindow and maxWindow bound the capacity of a window, in records. A saved position grows with it.
	minWindow, maxWindow = 4096, 10_000
	// entryBytes is the weight of an empty record.
	entryBytes = 300
)

// entry is a record that has been read and has no outcome yet.
type entry struct {
	Record
	size     int      // of its key, its headers, and its value or Row
	refusal  *Refusal // by the view or the Preparer
	withheld bool     // the view has failed, so Record has no contents
	slot     int      // in window.pending
	lane     *lane
	lease    *Lease    // of its weight
	attempts *attempts // nil until it is parked
}

func sizeOf(r *record.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// newEntry copies a record.
func newEntry(partition int32, offset int64, r *record.Record, p Prepared) *entry {
	e := &entry{Record: Record{Prepared: p, Partition: partition, Offset: offset}, size: sizeOf(r)}
	data := make([]byte, 0, e.size)
	if p.Row != nil {
		e.size += len(p.Row) - len(r.Value)
	}
	keep := func(b []byte) []byte {
		if b == nil {
			return nil
		}
		data = append(data, b...)
		return slices.Clip(data[len(data)-len(b):])
	}
	e.Timestamp, e.Key, e.Value = r.Timestamp, keep(r.Key), keep(r.Value)
	e.Headers = slices.Clip(slices.Clone(r.Headers))
	for i, h := range e.Headers {
		e.Headers[i] = record.RecordHeader{Key: keep(h.Key), Value: keep(h.Value)}
	}
	return e
}

// weightOf estimates the memory of a record's entry and of its copy in a request.
func weightOf(r *record.Record, p Prepared) int64 {
	return int64(2*(sizeOf(r)+len(p.Row)) + len(p.Route) + 100*len(r.Headers) + entryBytes)
}

func (e *entry) weight() int64 { return weightOf(&e.Record.Record, e.Prepared) }

// lane queues the records that must be delivered in order. At most one batch has records of a lane.
type lane struct {
	key     string
	shared  bool // it is in window.lanes, where later records find it
	held    bool // its batch has failed
	waiting []*entry
}

type outcome int

const (
	delivered outcome = iota
	deadLettered
	skipped
)

// window holds the pending records of one partition and decides which may be sent. It is safe for concurrent use.
type window struct {
	order               api.SinkOrder
	batchSize, capacity int // in records
	batchBytes          int // ends a batch before a record that would exceed it
	// Each signal has one receiver.
	hasReady, shrunk chan struct{}

	mu       sync.Mutex // guards the fields below
	ledger   ledger     // its open offsets are the unread ones
	pending  pendingSet
	weight   int64
	lanes    map[string]*lane
	ready    []*lane            // have waiting records and are in no batch
	failures map[int64]*Failure // by the first offset of the request
	backlogs map[string]spans   // by key; see backlog.go
	full     bool               // the reader waits for room
	wake     func()             // ends the reader's wait for new records
}

func newWindow(order api.SinkOrder, batchSize int, l ledger) *window {
	return &window{
		order: order, ledger: l, lanes: map[string]*lane{}, failures: map[int64]*Failure{},
		backlogs: map[string]spans{}, wake: func() {},
		batchSize: batchSize, capacity: min(max(2*batchSize, minWindow), maxWindow), batchBytes: max(batchSize<<10, 1<<20),
		hasReady: make(chan struct{}, 1), shrunk: make(chan struct{}, 1),
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// await waits until a condition, which runs under the lock, holds.
func (w *window) await(ctx context.Context, changed chan struct{}, holds func() bool) error {
	for ctx.Err() == nil {
		w.mu.Lock()
		ok := holds()
		w.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}

// room is what the next scan may add to a window.
type room struct {
	records int
	end     int64 // of their offsets
}

// awaitRoom waits until the window is empty, or at most half full with at most maxWeight, and has offsets to read.
func (w *window) awaitRoom(ctx context.Context, maxWeight int64) (r room, err error) {
	crowded := func() bool { return w.pending.count > w.capacity/2 || w.pending.count > 0 && w.weight > maxWeight }
	err = w.await(ctx, w.shrunk, func() bool {
		if crowded() && w.allHeldLocked() {
			w.evictLocked()
		}
		if w.full = crowded(); !w.full {
			w.resumeLocked()
			r = room{w.capacity - w.pending.count, w.readLimitLocked()}
			w.full = w.ledger.open[0].from >= r.end
		}
		return !w.full
	})
	return r, err
}

// awaitDrained waits until the window is empty. It reports whether no backlog precedes the unread records.
func (w *window) awaitDrained(ctx context.Context) (drained bool) {
	_ = w.await(ctx, w.shrunk, func() bool { // the caller checks the context
		w.full = w.pending.count > 0
		drained = !w.full && !w.resumeLocked()
		return !w.full
	})
	return drained
}

func (w *window) awaitReady(ctx context.Context) error {
	return w.await(ctx, w.hasReady, func() bool { return len(w.ready) > 0 })
}

// unread returns the offsets that have yet to be read.
func (w *window) unread() spans {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ledger.open
}

// skipTo is ledger.skipTo. Jobs skip the pending records.
func (w *window) skipTo(logStart int64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ledger.skipTo(logStart, time.Now())
}

// admit adds the result of a scan that ended at next.
func (w *window) admit(entries []*entry, filtered, next int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ledger.open = w.ledger.open.from(next)
	w.ledger.filtered += filtered
	for _, e := range w.divertLocked(entries) {
		e.lane = w.laneLocked(e)
		e.lane.waiting = append(e.lane.waiting, e)
		w.pending.add(e)
		w.weight += e.weight()
	}
	signal(w.hasReady)
}

// laneLocked finds the lane of an entry. A new lane is ready; an existing one is either ready or in a batch.
func (w *window) laneLocked(e *entry) *lane {
	var key []byte
	if w.order == api.SinkOrderKey {
		key = e.Key
	}
	shared := key != nil || w.order == api.SinkOrderPartition
	if l := w.lanes[string(key)]; shared && l != nil {
		return l
	}
	l := &lane{key: string(key), shared: shared}
	if shared {
		w.lanes[l.key] = l
	}
	w.ready = append(w.ready, l)
	return l
}

// take removes a batch of records with one route, in the order of their offsets. Its lanes are blocked until release.
func (w *window) take() (batch []*entry, lanes []*lane) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var bytes int
	var route *string
	var others []*lane // whose next records have another route
	fits := func(l *lane) bool {
		return len(l.waiting) > 0 && (len(batch) == 0 || len(batch) < w.batchSize && bytes+l.waiting[0].size <= w.batchBytes)
	}
	onRoute := func(e *entry) bool { return route == nil || e.refusal != nil || e.Route == *route }
	for len(w.ready) > 0 && fits(w.ready[0]) {
		l := shift(&w.ready)
		if !onRoute(l.waiting[0]) {
			others = append(others, l)
			continue
		}
		for lanes = append(lanes, l); fits(l) && onRoute(l.waiting[0]); {
			e := shift(&l.waiting)
			batch, bytes = append(batch, e), bytes+e.size
			if e.refusal == nil {
				route = &e.Route
			}
		}
	}
	if others != nil {
		w.ready = append(others, w.ready...)
	}
	slices.SortFunc(batch, func(a, b *entry) int { return cmp.Compare(a.Offset, b.Offset) })
	return batch, lanes
}

// preferNewest moves the last ready lane to the front.
func (w *window) preferNewest() {
	w.mu.Lock()
	defer w.mu.Unlock()
	newest := w.ready[len(w.ready)-1]
	copy(w.ready[1:], w.ready)
	w.ready[0] = newest
}

// shift removes the first element of a queue, and leaves no reference to it.
func shift[T any](queue *[]*T) *T {
	first := (*queue)[0]
	(*queue)[0], *queue = nil, (*queue)[1:]
	return first
}

// finish records the outcome of entries, and releases their memory.
func (w *window) finish(entries []*entry, o outcome) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var weight int64 // of consecutive entries with one lease
	for i, e := range entries {
		w.pending.remove(e)
		delete(w.failures, e.Offset)
		weight += e.weight()
		if i+1 == len(entries) || entries[i+1].lease != e.lease {
			e.lease.Release(weight)
			w.weight, weight = w.weight-weight, 0
		}
	}
	switch o {
	case delivered:
		w.ledger.delivered += int64(len(entries))
		w.ledger.refusedInRow = 0
	case skipped:
		w.ledger.skipped += int64(len(entries))
		w.ledger.skippedAt = time.Now().UnixMilli()
	case deadLettered:
		w.ledger.deadLettered += int64(len(entries))
		w.ledger.refusedInRow += int64(len(entries))
	}
	signal(w.shrunk)
}

// releaseMemory releases the memory of the pending records, which must no longer be delivered.
func (w *window) releaseMemory() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for e := range w.pending.entries {
		e.lease.Release(e.weight())
	}
	w.pending.dropEntries()
	w.lanes, w.ready = nil, nil
}

// leases visits the lease of each pending record, under the lock.
func (w *window) leases(yield func(*Lease) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for e := range w.pending.entries {
		if !yield(e.lease) {
			return
		}
	}
}

func (w *window) empty() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pending.count == 0
}

// release unblocks the lanes of a batch whose records are all finished.
func (w *window) release(lanes []*lane) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range lanes {
		l.held = false
		if len(l.waiting) > 0 {
			w.ready = append(w.ready, l)
			signal(w.hasReady)
		} else if l.shared {
			delete(w.lanes, l.key)
			if w.backlogs[l.key] != nil {
				signal(w.shrunk)
				w.wake()
			}
		}
	}
}

// snapshot returns the ledger with the pending records and the backlogs open, and the unread ones before logStart skipped.
func (w *window) snapshot(logStart int64) ledger {
	w.mu.Lock()
	l, pending, backlogs := w.ledger, w.pending.offsets(), slices.Collect(maps.Values(w.backlogs))
	w.mu.Unlock()
	l.open = union(append(backlogs, l.open)...)
	l.skipTo(logStart, time.Now())
	l.open = union(pending, l.open)
	return l
}
