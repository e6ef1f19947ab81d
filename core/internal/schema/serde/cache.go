// Package serde applies the schemas of the registry to records: it checks them for topics, and converts them for stages.
package serde

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/registry"
)

const (
	// maxAge is how long a deletion can go unnoticed while the registry is available.
	maxAge = 5 * time.Second
	// refreshWait is how long one request waits for the registry before it uses what is cached.
	refreshWait = time.Second
	// maxCachedBytes bounds the source text of the cached schemas.
	maxCachedBytes = 16 << 20
	minEntryBytes  = 2 << 10
)

// Cache holds compiled schemas by id. It is safe for concurrent use.
type Cache struct {
	// Ask sends a request to the registry. It must be set before the first use.
	Ask func(context.Context, *registry.Request) (*registry.Answer, error)

	compiling singleflight.Group

	mu      sync.Mutex // guards entries and bytes
	entries map[int]*entry
	bytes   int
}

type entry struct {
	*schema.Schema
	fingerprint string
	subjects    map[string]bool // that have it in a version that is not deleted
	renames     *renamesCache
	bytes       int
	checked     atomic.Pointer[time.Time]
}

// cached returns nil for an id that is not in the cache.
func (c *Cache) cached(id int) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries[id]
}

// store replaces an entry, or removes it if e is nil.
func (c *Cache) store(id int, e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.entries[id]; old != nil {
		c.bytes -= old.bytes
		delete(c.entries, id)
	}
	if e == nil {
		return
	}
	for other, evicted := range c.entries { // in random order
		if c.bytes+e.bytes <= maxCachedBytes {
			break
		}
		c.bytes -= evicted.bytes
		delete(c.entries, other)
	}
	if c.entries == nil {
		c.entries = map[int]*entry{}
	}
	c.entries[id], c.bytes = e, c.bytes+e.bytes
}

// get returns a cached schema, or nil. One caller at a time refreshes an old one.
func (c *Cache) get(ctx context.Context, id int) *entry {
	e := c.cached(id)
	if e == nil {
		return nil
	}
	if at := e.checked.Load(); time.Since(*at) > maxAge && e.checked.CompareAndSwap(at, new(time.Now())) {
		ctx, cancel := context.WithTimeout(ctx, refreshWait)
		defer cancel()
		if fresh, _, err := c.fetch(ctx, id); err == nil {
			return fresh
		}
	}
	return e
}

// fetch asks the registry for a schema, which is nil if it does not exist. No id is higher than lastID.
func (c *Cache) fetch(ctx context.Context, id int) (_ *entry, lastID int, err error) {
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
	e := &entry{fingerprint: answer.Fingerprint, subjects: map[string]bool{}, bytes: minEntryBytes + answer.Source.Size()}
	e.checked.Store(new(time.Now()))
	for _, v := range answer.Versions {
		e.subjects[v.Subject] = e.subjects[v.Subject] || !v.Deleted
		e.bytes += len(v.Subject)
	}
	if old := c.cached(id); old != nil && old.fingerprint == e.fingerprint {
		e.Schema, e.renames = old.Schema, old.renames
	} else {
		compiled, err, _ := c.compiling.Do(fmt.Sprint(id, e.fingerprint), func() (any, error) {
			return schema.CompileStored(*answer.Source)
		})
		if err != nil {
			return nil, 0, fmt.Errorf("compile: %w", err)
		}
		e.Schema, e.renames = compiled.(*schema.Schema), new(renamesCache)
	}
	c.store(id, e)
	return e, answer.LastID, nil
}
