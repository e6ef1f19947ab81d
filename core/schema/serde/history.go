package serde

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/schema"
)

// maxRenamesPerSchema bounds the stages for which a cached schema keeps its renames.
const maxRenamesPerSchema = 64

// renamesKey identifies a plan. The subject is empty for renames that depend on no history.
type renamesKey struct{ paths, subject string }

// cachedRenames are valid for one revision of the registry, and for any other with the same versions.
type cachedRenames struct {
	*schema.Renames
	revision uint64
	ids      [][]versionID // of each subject
	final    bool          // no registration can change them
}

// renamesCache belongs to one compiled schema. It is safe for concurrent use.
type renamesCache struct {
	mu      sync.Mutex
	entries map[renamesKey]cachedRenames
}

func (c *renamesCache) get(key renamesKey) cachedRenames {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries[key]
}

func (c *renamesCache) put(key renamesKey, r cachedRenames) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.entries, key)
	for other := range c.entries { // in random order
		if len(c.entries) < maxRenamesPerSchema {
			break
		}
		delete(c.entries, other)
	}
	if c.entries == nil {
		c.entries = map[renamesKey]cachedRenames{}
	}
	c.entries[key] = r
}

// renamesOf returns the session's renames for a value. Until consultHistory replaces them, they use only its schema.
func (c *stageCodec) renamesOf(value []byte) (*schema.Renames, int, error) {
	if id, err := schema.ID(value); err == nil {
		if renames := c.renames[id]; renames != nil {
			return renames, id, nil
		}
	}
	if err := c.resolve(); err != nil {
		return nil, 0, err
	}
	compiled, id, err := c.schemaOf(value, "")
	if err != nil {
		return nil, id, err
	}
	cache, key := &c.known[id].renames, renamesKey{paths: c.key.paths}
	cached := cache.get(key)
	if cached.Renames == nil {
		if cached.Renames, err = c.search(compiled, nil, compiled.Size()); err != nil {
			return nil, id, lackOfMemory(err)
		}
		cache.put(key, cached)
	}
	c.renames[id] = cached.Renames
	return cached.Renames, id, nil
}

// consultHistory returns renames that reflect every registration before the call. It asks the registry at most once, unless
// that has changed.
func (c *stageCodec) consultHistory(id int) (*schema.Renames, error) {
	e := c.known[id].entry
	cached := e.renames.get(c.key)
	if !cached.final {
		own, err := c.versionsOf(c.key.subject)
		if err == nil && (cached.Renames == nil || own.revision == 0 || own.revision != cached.revision) {
			cached, err = c.updateRenames(cached, id, own)
		}
		if err != nil {
			return nil, unavailable(fmt.Sprintf("the other versions of schema %d", id), err)
		}
	}
	c.renames[id] = cached.Renames
	return cached.Renames, nil
}

func (c *stageCodec) updateRenames(cached cachedRenames, id int, own subjectVersions) (cachedRenames, error) {
	e := c.known[id].entry
	ids, err := c.relatedVersions(id, own.list)
	if err == nil && (cached.Renames == nil || !slices.EqualFunc(ids, cached.ids, slices.Equal)) {
		cached.Renames, err = c.findRenames(e.Schema, id, ids)
	}
	if err != nil {
		return cached, err
	}
	cached.revision, cached.ids = own.revision, ids
	cached.final = c.renames[id].NeedsOnlyUnits() && indexOf(own.list, id) >= 0 &&
		!slices.ContainsFunc(c.plan.paths, func(p schema.Path) bool { return p.Compares && p.Since == 0 })
	e.renames.put(c.key, cached)
	return cached, nil
}

func indexOf(versions []versionID, id int) int {
	return slices.IndexFunc(versions, func(v versionID) bool { return v.id == id })
}

// relatedVersions returns the versions of the topic's subject. If id is not among them, as after a route or with another
// subject name strategy, it adds those of each subject that has it.
func (s *Session) relatedVersions(id int, own []versionID) ([][]versionID, error) {
	all := [][]versionID{own}
	if indexOf(own, id) >= 0 {
		return all, nil
	}
	e, _, err := s.fetch(id)
	if e == nil {
		return all, err
	}
	defer s.cache.release(e)
	for _, subject := range slices.Sorted(maps.Keys(e.subjects)) {
		versions, err := s.versionsOf(subject)
		if err != nil {
			return nil, err
		}
		all = append(all, versions.list)
	}
	return all, nil
}

func (c *stageCodec) findRenames(compiled *schema.Schema, id int, subjects [][]versionID) (*schema.Renames, error) {
	histories, loaded := make([]schema.History, len(subjects)), loadedVersions{Session: c.Session}
	defer loaded.release()
	for i, ids := range subjects {
		at := indexOf(ids, id)
		if at < 0 {
			histories[i] = schema.HistoryOf(loaded.add(ids), -1)
			continue
		}
		before, own := loaded.add(ids[:at]), schema.Version{Schema: compiled, Registered: ids[at].RegisteredMS, Deleted: ids[at].DeletedMS}
		histories[i] = schema.HistoryOf(slices.Concat(before, []schema.Version{own}, loaded.add(ids[at+1:])), len(before))
	}
	if loaded.err != nil {
		return nil, loaded.err
	}
	return c.search(compiled, histories, compiled.Size()+loaded.bytes)
}

// loadedVersions holds schemas during a search. It must be released.
type loadedVersions struct {
	*Session
	entries []*entry
	bytes   int
	err     error // the first failure
}

// add returns the schemas of the ids that still exist.
func (l *loadedVersions) add(ids []versionID) (versions []schema.Version) {
	for _, v := range ids {
		if l.err != nil {
			return nil
		}
		e := l.cache.get(l.ctx, v.id)
		if e == nil {
			e, _, l.err = l.fetch(v.id)
		}
		if e != nil {
			versions = append(versions, schema.Version{Schema: e.Schema, Registered: v.RegisteredMS, Deleted: v.DeletedMS})
			l.entries, l.bytes = append(l.entries, e), l.bytes+e.Size()
		}
	}
	return versions
}

func (l *loadedVersions) release() {
	for _, e := range l.entries {
		l.cache.release(e)
	}
}

// search finds renames in schemas of a total size. It lists their fields, which take a part of that size again.
func (c *stageCodec) search(compiled *schema.Schema, histories []schema.History, bytes int) (renames *schema.Renames, err error) {
	err = c.meter.Run(c.ctx, func() {
		if c.meter.Charge(bytes/4) == nil {
			renames = compiled.Renames(c.plan.paths, histories)
		}
	})
	return renames, err
}
