// Package serde applies the schemas of the registry to records: it checks them for topics, and converts them for stages.
package serde

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

const (
	// maxAge is how long a deletion can go unnoticed while the registry is available.
	maxAge = 5 * time.Second
	// refreshWait is how long one request waits for the registry before it uses what is cached.
	refreshWait = time.Second
)

// Cache holds compiled schemas by id. It is safe for concurrent use.
type Cache struct {
	// Ask sends a request to the registry. It must be set before the first use.
	Ask func(context.Context, *registry.Request) (*registry.Answer, error)
	// Memory bounds the cache and its sessions. Nil means no limit.
	Memory *admission.Schemas

	compiling singleflight.Group
	versions  leasedVersions

	mu      sync.Mutex // guards the fields below
	entries map[int]*entry
	bytes   int // of entries
	live    int // of the schemas that have users
}

type entry struct {
	*compilation
	fingerprint string
	subjects    map[string]bool // that have it in a version that is not deleted
	bytes       int
	checked     atomic.Pointer[time.Time]
}

// compilation is shared by the successive entries of one schema.
type compilation struct {
	*schema.Schema
	renames renamesCache
	types   sync.Map // a cachedType for each Protobuf message, or for ""
	users   int      // the cache and sessions; guarded by Cache.mu
}

// limit bounds the cached schemas, and separately those that sessions still use after their eviction.
func (c *Cache) limit() int {
	if c.Memory == nil {
		return math.MaxInt
	}
	return int(min(c.Memory.CacheBytes, math.MaxInt))
}

// cached returns nil for an id that is not in the cache. The caller must release any other result.
func (c *Cache) cached(id int) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[id]
	if e != nil {
		c.retainLocked(e)
	}
	return e
}

func (c *Cache) retainLocked(e *entry) {
	if e.users++; e.users == 1 {
		c.live += e.Size()
	}
}

func (c *Cache) releaseLocked(e *entry) {
	if e.users--; e.users == 0 {
		c.live -= e.Size()
	}
}

// release ends a use of an entry, which may be nil.
func (c *Cache) release(e *entry) {
	if e == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.releaseLocked(e)
}

// store replaces an entry, or removes it if e is nil. The caller must release e.
func (c *Cache) store(id int, e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.evictLocked(id)
	if e == nil {
		return
	}
	for other := range c.entries { // in random order
		if c.bytes+e.bytes <= c.limit() {
			break
		}
		c.evictLocked(other)
	}
	if c.entries == nil {
		c.entries = map[int]*entry{}
	}
	c.entries[id], c.bytes = e, c.bytes+e.bytes
	c.retainLocked(e) // for the cache
	c.retainLocked(e) // for the caller
}

func (c *Cache) evictLocked(id int) {
	if e := c.entries[id]; e != nil {
		c.bytes -= e.bytes
		delete(c.entries, id)
		c.releaseLocked(e)
	}
}

// admit refuses another compilation while sessions use too many schemas that have been evicted. pinned is
// what the caller's session uses. Up to a bound it is exempt, because a retry would need the same schemas again.
func (c *Cache) admit(pinned int) error {
	if c.Memory != nil {
		pinned = int(min(int64(pinned), c.Memory.MaxBytes/2-c.Memory.CacheBytes*2))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.live-c.bytes-max(pinned, 0) <= c.limit() {
		return nil
	}
	return errcode.New(errcode.Overloaded, "the schemas in use exceed the cache of %d bytes; retry, or raise the broker's "+
		"--memory-limit or --max-in-flight-bytes", c.limit()).With("retry_after_ms", 1000)
}

func (c *Cache) compile(ctx context.Context, source *schema.Source, pinned int) (*compilation, error) {
	var compiled *schema.Schema
	var err error
	m := workmem.Meter{Budgets: c.Memory}
	lack := m.Run(ctx, func() {
		if err = c.admit(pinned); err == nil {
			compiled, err = schema.CompileWithin(&m, *source)
		}
	})
	if err := cmp.Or(lack, err); err != nil {
		return nil, err
	}
	return &compilation{Schema: compiled}, nil
}

// get returns a cached schema, or nil. The caller must release it. One caller at a time refreshes an old one.
func (c *Cache) get(ctx context.Context, id int) *entry {
	e := c.cached(id)
	if e == nil {
		return nil
	}
	if at := e.checked.Load(); time.Since(*at) > maxAge && e.checked.CompareAndSwap(at, new(time.Now())) {
		ctx, cancel := context.WithTimeout(ctx, refreshWait)
		defer cancel()
		if fresh, _, err := c.fetch(ctx, id, 0); err == nil {
			c.release(e)
			return fresh
		}
	}
	return e
}

// fetch asks the registry for a schema, which is nil if it does not exist. The caller must release it. No id is
// higher than lastID. See admit for pinned.
func (c *Cache) fetch(ctx context.Context, id, pinned int) (_ *entry, lastID int, err error) {
	answer, err := c.Ask(ctx, &registry.Request{Op: registry.GetID, ID: id})
	switch {
	case err != nil:
		return nil, 0, err
	case answer.Refusal != nil && answer.Refusal.Code == registry.SchemaNotFound:
		c.store(id, nil)
		return nil, answer.LastID, nil
	case answer.Refusal != nil:
		return nil, 0, answer.Refusal
	}
	e := &entry{fingerprint: answer.Fingerprint, subjects: map[string]bool{}}
	e.checked.Store(new(time.Now()))
	for _, v := range answer.Versions {
		e.subjects[v.Subject] = e.subjects[v.Subject] || !v.Deleted
		e.bytes += 64 + len(v.Subject)
	}
	old := c.cached(id)
	defer c.release(old)
	if old != nil && old.fingerprint == e.fingerprint {
		e.compilation = old.compilation
	} else {
		compiled, err, _ := c.compiling.Do(fmt.Sprint(id, e.fingerprint), func() (any, error) {
			return c.compile(ctx, answer.Source, pinned)
		})
		if err != nil {
			return nil, 0, fmt.Errorf("compile: %w", err)
		}
		e.compilation = compiled.(*compilation)
	}
	e.bytes += e.Size()
	c.store(id, e)
	return e, answer.LastID, nil
}
