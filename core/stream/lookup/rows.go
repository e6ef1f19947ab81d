package lookup

import (
	"context"
	"encoding/binary"
	"sync"
	"sync/atomic"

	"github.com/VictoriaMetrics/fastcache"

	"github.com/wasmill/wasmill/core/stream/statestore"
)

const (
	// Small entries are padded in the cache, which bounds the memory of its index. A table that is larger than the cache
	// gains less from it, and gets fewer entries.
	minCachedBytes, minOversizedBytes = 64, 256
	// cachedOverhead is about what the cache stores for a row besides its key and value.
	cachedOverhead = 24
	// maxCachedBytes is below the largest entry that the cache takes. Larger entries are always read from the store.
	maxCachedBytes = 60 << 10
	// idBytes is the length of rows.id at the start of each key.
	idBytes = 8
	// fieldBytes is about the size of a version without its spelling and value.
	fieldBytes = 22
)

// rowCache holds recent entries of all tables outside Go's heap. Its zero value caches nothing.
type rowCache struct {
	entries *fastcache.Cache
	bytes   int64
}

// rows is one copy of a table. It has one writer and any number of readers.
type rows struct {
	id    uint64 // unique in the process, so that the cache never returns entries of an earlier copy
	store *statestore.Copy
	cache rowCache

	names     atomic.Pointer[keyNames] // nil until a key with a schema has several fields
	oversized atomic.Bool              // the table has been larger than the cache
	fault     atomic.Pointer[error]    // why the copy is unusable

	// filling orders a reader's addition to the cache with the writer's changes. Otherwise the reader could replace a
	// changed entry by the one that it read before the change.
	filling sync.RWMutex
	writes  atomic.Uint64 // changes only under filling

	// Only the writer uses these.
	notify  func(pending map[string]entry) // follows a flush; may be nil
	usage   usage
	pending map[string]entry // by stored key; nil deletes
	size    int              // of pending, in bytes
	key     []byte
	entry   []byte // see latest
}

// storedKey appends the key of the cache and the store. Its first byte is below the store's upper bound.
func (r *rows) storedKey(dst, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64(dst, r.id), key...)
}

// get returns the entry of a stored key. It uses and updates *buffer.
func (r *rows) get(key []byte, buffer *[]byte) (entry, error) {
	if r.cache.entries != nil {
		var found bool
		if *buffer, found = r.cache.entries.HasGet((*buffer)[:0], key); found {
			return *buffer, nil
		}
	}
	writes := r.writes.Load()
	e, err := r.store.Get(key)
	if err != nil {
		r.fail(err)
	}
	if fault := r.fault.Load(); fault != nil { // checked after the read: a dropped copy would seem empty
		return nil, *fault
	}
	if e != nil && r.cache.entries != nil && r.filling.TryRLock() {
		if r.writes.Load() == writes {
			r.remember(key, e)
		}
		r.filling.RUnlock()
	}
	return e, nil
}

func (r *rows) remember(key []byte, e entry) {
	least := minCachedBytes
	if r.oversized.Load() {
		least = minOversizedBytes
	}
	switch missing := least - len(key) - len(e); {
	case len(e) == 0 || len(key)+len(e) > maxCachedBytes:
		r.cache.entries.Del(key)
	case missing > 0:
		var padded [minOversizedBytes]byte
		r.cache.entries.Set(key, padded[:copy(padded[:], e)+missing])
	default:
		r.cache.entries.Set(key, e)
	}
}

func (r *rows) fail(err error) { r.fault.CompareAndSwap(nil, &err) }

// drop deletes the copy. Readers that still use it get why.
func (r *rows) drop(why error) {
	r.fail(why)
	r.store.Drop()
}

// latest returns the entry of a key, including pending changes, which is valid until the next call. It leaves the stored key in r.key.
func (r *rows) latest(key []byte) (entry, error) {
	r.key = r.storedKey(r.key[:0], key)
	if e, changed := r.pending[string(r.key)]; changed {
		return e, nil
	}
	return r.get(r.key, &r.entry)
}

// put adds a record to the pending changes.
func (r *rows) put(key []byte, v *version) error {
	old, err := r.latest(key)
	if err != nil {
		return err
	}
	r.replace(r.key, old, old.updated(make(entry, 0, fieldBytes+len(v.encoded)+len(v.value)), v))
	return nil
}

func (r *rows) replace(key []byte, old, next entry) {
	r.usage.count(key[idBytes:], old, -1)
	r.usage.count(key[idBytes:], next, 1)
	r.pending[string(key)] = next
	r.size += len(key) + len(next)
}

// flush makes the pending changes visible. After an error the copy must be dropped.
func (r *rows) flush(ctx context.Context) error {
	if len(r.pending) == 0 {
		return nil
	}
	err := r.store.Write(len(r.pending), func(yield func(key, value []byte) bool) {
		for key, e := range r.pending {
			if !yield([]byte(key), e) {
				return
			}
		}
	})
	if err != nil {
		return err
	}
	r.updateCache()
	if r.notify != nil {
		r.notify(r.pending)
	}
	clear(r.pending)
	r.size = 0
	return r.store.RefreshFilter(ctx, r.usage.entries)
}

// updateCache keeps a table that fits the cache entirely in it. Of a larger one, only readers add entries.
func (r *rows) updateCache() {
	r.filling.Lock()
	defer r.filling.Unlock()
	r.writes.Add(1)
	if r.cache.entries == nil {
		return
	}
	fits := max(r.usage.bytes+r.usage.entries*cachedOverhead, r.usage.entries*minCachedBytes) <= r.cache.bytes
	if !fits && !r.oversized.Swap(true) {
		r.cache.entries.Reset() // frees the index; readers add the rows of other tables again
	}
	for key, e := range r.pending {
		if !fits {
			e = nil
		}
		r.key = append(r.key[:0], key...)
		r.remember(r.key, e)
	}
}

// sweep applies entry.swept to a bounded number of entries from a stored key on, as pending changes. It returns the
// key to continue at, or "" at the end. No change may be pending.
func (r *rows) sweep(from string, starts logStarts, expiry int64) (next string, err error) {
	const maxEntries = 20_000
	visited := 0
	err = r.store.Scan(from, "\xff", func(key, value []byte) bool {
		if visited++; visited > maxEntries || r.size >= flushBytes {
			next = string(key)
			return false
		}
		if kept := entry(value).swept(starts, expiry); len(kept) != len(value) {
			r.replace(key, value, kept)
		}
		return true
	})
	return next, err
}
