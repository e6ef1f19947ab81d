package tier

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

const (
	// maxLoads bounds the concurrent downloads. Prefetching uses at most half of them.
	maxLoads = 16
	// overdueAfter is how long readers wait for a download before they get an error. The download continues.
	overdueAfter = 5 * time.Second
	// failureAge is how long readers get the error of a download before it is repeated.
	failureAge = time.Second
	// bufferStep rounds the buffers of large blocks, so that one block's buffer suits the next.
	bufferStep = BlockBytes / 16
)

// cacheKey locates an extent's content.
type cacheKey struct {
	remote   partitionID
	object   ObjectID
	position int64
}

// entry is content that is loading, loaded or has failed. The cache's mutex covers its fields.
type entry struct {
	key  cacheKey
	size int64
	content
	err      error
	loadedAt time.Time     // zero while it loads
	overdue  bool          // it has been loading for overdueAfter
	unused   bool          // it was prefetched and has not been read
	element  *list.Element // in cache.loaded
	readers  atomic.Int32  // of its block; it rises only under the mutex
}

// lease is content whose block is not overwritten until release is called.
type lease struct {
	content
	from *entry
}

func (l lease) release() {
	if l.from != nil {
		l.from.readers.Add(-1)
	}
}

// cache downloads extents in the background and keeps the most recently used ones. Readers never wait in it, so a slow
// store holds neither their memory nor their other partitions.
type cache struct {
	lifetime context.Context
	limit    int64
	running  sync.WaitGroup

	mu      sync.Mutex // covers the fields below and all entries; a leaf lock
	entries map[cacheKey]*entry
	loaded  list.List // of *entry, the most recently used first
	bytes   int64     // of all entries
	unused  int64     // bytes of the unused entries
	loading struct {
		count, overdue int
		bytes          int64
	}
	changed chan struct{} // closed and replaced when a download ends or becomes overdue
}

func newCache(lifetime context.Context, limit int64) *cache {
	return &cache{lifetime: lifetime, limit: limit, entries: map[cacheKey]*entry{}, changed: make(chan struct{})}
}

// loader downloads content into an empty buffer.
type loader func(_ context.Context, buffer []byte) (content, error)

var errOverdue = errcode.New(errcode.TierUnavailable, "the tier store has not answered for %v; retry", overdueAfter)

// get returns content or an error, or else a channel after which to call it again. It starts a download if there is
// capacity. A prefetch starts one only while a good part of the capacity is free.
func (c *cache) get(key cacheKey, size int64, prefetch bool, load loader) (_ lease, again <-chan struct{}, _ error) {
	if size > BlockBytes {
		size += -size & (bufferStep - 1)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lifetime.Err() != nil {
		return lease{}, nil, errcode.New(errcode.ShuttingDown, "read the tier store: the broker is shutting down; retry in a moment")
	}
	e := c.entries[key]
	if e != nil && e.err != nil && time.Since(e.loadedAt) > failureAge {
		c.removeLocked(e)
		e = nil
	}
	switch {
	case e == nil && c.admitsLocked(size, prefetch):
		c.startLocked(&entry{key: key, size: size, unused: prefetch}, load)
		return lease{}, c.changed, nil
	case e == nil && c.loading.overdue > 0, e != nil && e.overdue:
		return lease{}, nil, errOverdue
	case e == nil, e.loadedAt.IsZero():
		return lease{}, c.changed, nil
	}
	if e.unused && !prefetch {
		e.unused, c.unused = false, c.unused-e.size
	}
	c.loaded.MoveToFront(e.element)
	if e.block == nil || prefetch {
		return lease{content: content{children: e.children}}, nil, e.err
	}
	e.readers.Add(1)
	return lease{e.content, e}, nil, nil
}

func (c *cache) admitsLocked(size int64, prefetch bool) bool {
	if prefetch {
		return c.loading.count < maxLoads/2 && c.loading.bytes+size <= c.limit/4 && c.unused+size <= c.limit/2
	}
	return c.loading.count == 0 || c.loading.count < maxLoads && c.loading.bytes+size <= c.limit/2
}

func (c *cache) startLocked(e *entry, load loader) {
	c.entries[e.key], c.bytes = e, c.bytes+e.size
	c.loading.count, c.loading.bytes = c.loading.count+1, c.loading.bytes+e.size
	if e.unused {
		c.unused += e.size
	}
	// The entry that was used last stays, so that readers make progress even if one block exceeds the limit.
	var buffer []byte
	for c.bytes > c.limit && c.loaded.Len() > 1 {
		old := c.loaded.Back().Value.(*entry)
		if c.removeLocked(old); int64(cap(old.block)) == e.size && old.readers.Load() == 0 {
			buffer = old.block[:0] // new memory would cost page faults and garbage collections
		}
	}
	c.running.Go(func() {
		timer := time.AfterFunc(overdueAfter, func() { c.markOverdue(e) })
		defer timer.Stop()
		if buffer == nil {
			buffer = make([]byte, 0, e.size)
		}
		loaded, err := load(c.lifetime, buffer)
		c.finish(e, loaded, err)
	})
}

func (c *cache) markOverdue(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.loadedAt.IsZero() {
		e.overdue = true
		c.loading.overdue++
		c.notifyLocked()
	}
}

func (c *cache) finish(e *entry, loaded content, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.overdue {
		c.loading.overdue--
	}
	c.loading.count, c.loading.bytes = c.loading.count-1, c.loading.bytes-e.size
	e.content, e.err, e.loadedAt, e.overdue, e.element = loaded, err, time.Now(), false, c.loaded.PushFront(e)
	c.notifyLocked()
}

func (c *cache) notifyLocked() {
	close(c.changed)
	c.changed = make(chan struct{})
}

func (c *cache) removeLocked(e *entry) {
	delete(c.entries, e.key)
	c.loaded.Remove(e.element)
	if c.bytes -= e.size; e.unused {
		c.unused -= e.size
	}
}

func (c *cache) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// wait returns when no download runs. The lifetime has ended, so none starts after the lock was held.
func (c *cache) wait() {
	c.size()
	c.running.Wait()
}
