package transform

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

const (
	// viewCacheAge is how long a result is kept, and how long a view counts as shared after a repeated read.
	viewCacheAge = 10 * time.Second
	// viewEntryBytes is the approximate memory of an entry without its result.
	viewEntryBytes = 400
)

// viewCache lets the readers of a view share one run of its pipeline per batch. Readers always read the stored batch
// first, so an entry cannot bring back a deleted record. The oldest entries are evicted first.
//
// A view with one reader stores no results: its entries only detect that a batch is read twice. Eviction ignores use,
// because consumers follow each other through the log.
type viewCache struct {
	limit int64

	mu      sync.Mutex // guards the fields below, those of the entries, and Pipeline.sharedUntil
	entries map[viewKey]*viewEntry
	queue   []*viewEntry // oldest first; includes replaced entries
	bytes   int64
	expiry  *time.Timer // runs while the queue has entries
}

// viewKey identifies a run. The header has the offsets, leader epoch, length and checksum of the batch.
type viewKey struct {
	pipeline  *Pipeline
	partition int32
	tables    uint64 // see Pipeline.tableVersion
	header    [record.HeaderSize]byte
}

type viewEntry struct {
	key     viewKey
	created time.Time
	running bool
	done    chan struct{} // created by the first waiter, closed when the run ends
	evicted bool
	result  *viewResult // nil if it was not stored
}

// viewResult is the output for one whole batch. It is immutable.
type viewResult struct {
	unchanged bool // the output is the batch itself
	batches   []byte
}

// newViewCache returns nil for a limit of 0.
func newViewCache(limit int64) *viewCache {
	if limit <= 0 {
		return nil
	}
	return &viewCache{limit: limit, entries: map[viewKey]*viewEntry{}}
}

// find returns the result of another reader's run, and waits for it if necessary. Without one, the caller runs the
// pipeline itself and passes own, which may be nil, to finish.
func (c *viewCache) find(ctx context.Context, p *Pipeline, partition int32, b record.Batch) (_ *viewResult, own *viewEntry) {
	if c == nil {
		return nil, nil
	}
	tables, ready := p.tableVersion()
	if !ready { // the run waits for the table, or fails
		return nil, nil
	}
	key, now := viewKey{p, partition, tables, [record.HeaderSize]byte(b)}, time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e != nil {
		p.sharedUntil = now.Add(viewCacheAge)
	}
	if e == nil || !e.running && e.result == nil {
		return nil, c.add(key, now)
	}
	if e.running {
		if e.done == nil {
			e.done = make(chan struct{})
		}
		c.mu.Unlock()
		select {
		case <-e.done:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
	return e.result, nil
}

// finish ends the run of an entry. It copies the result, which is nil if other readers must not use it.
func (c *viewCache) finish(e *viewEntry, result *viewResult) {
	if e == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if result != nil && e.created.Before(e.key.pipeline.sharedUntil) {
		c.mu.Unlock()
		stored := &viewResult{result.unchanged, bytes.Clone(result.batches)}
		c.mu.Lock()
		if e.result = stored; !e.evicted {
			c.bytes += int64(cap(stored.batches))
			c.evict(e.created)
		}
	}
	if e.running = false; e.done != nil {
		close(e.done)
	}
}

func (c *viewCache) add(key viewKey, now time.Time) *viewEntry {
	e := &viewEntry{key: key, created: now, running: true}
	c.entries[key], c.queue = e, append(c.queue, e)
	c.bytes += viewEntryBytes
	c.evict(now)
	if c.expiry == nil {
		c.expiry = time.AfterFunc(viewCacheAge, c.expire)
	}
	return e
}

// evict removes entries until the limits of size and age hold.
func (c *viewCache) evict(now time.Time) {
	for len(c.queue) > 0 && (c.bytes > c.limit || now.Sub(c.queue[0].created) >= viewCacheAge) {
		e := c.queue[0]
		c.queue[0] = nil
		c.queue, e.evicted = c.queue[1:], true
		c.bytes -= viewEntryBytes
		if e.result != nil {
			c.bytes -= int64(cap(e.result.batches))
		}
		if c.entries[e.key] == e {
			delete(c.entries, e.key)
		}
	}
}

// expire frees the memory of an idle cache.
func (c *viewCache) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.evict(time.Now())
	if len(c.queue) > 0 {
		c.expiry.Reset(viewCacheAge)
		return
	}
	c.entries, c.queue, c.expiry = map[viewKey]*viewEntry{}, nil, nil
}
