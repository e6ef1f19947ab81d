package lookup

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/metadata"
)

// maxWatchedChanges bounds the memory of a Watcher. Beyond it, every row counts as changed.
const maxWatchedChanges = 1 << 17

// locationOf identifies the normal form of a key in a table. Derivations store it. A collision only causes a needless lookup.
func locationOf(table, text string) uint64 {
	return xxhash.Sum64String(table)*31 + xxhash.Sum64String(text)
}

// Locator finds the locations of keys. It is not safe for concurrent use.
type Locator interface {
	// Locate appends the locations at which a Watcher reports a change of what a lookup of key returns.
	Locate(dst []uint64, table string, key []byte) ([]uint64, error)
	Close()
}

// OpenLocator waits for the copies as Open does.
func (b *Binding) OpenLocator(ctx context.Context) (Locator, error) {
	r, err := b.open(ctx)
	if err != nil {
		return nil, err
	}
	return r, nil
}

// Locate implements Locator. A lookup that finds nothing tries every form of its key.
func (r *reader) Locate(dst []uint64, name string, key []byte) ([]uint64, error) {
	t, err := r.table(name)
	if err == nil {
		_, err = r.keys.find(r.ctx, t, key, func(text []byte) (entry, error) {
			dst = append(dst, locationOf(name, string(text)))
			return nil, nil
		})
	}
	return dst, err
}

// Watcher collects the locations of the rows that change in this broker's copies. A change is visible to lookups before it is
// reported. It is safe for concurrent use.
type Watcher struct {
	of      *watchers
	topics  []metadata.TopicID
	changed chan struct{}

	mu        sync.Mutex // guards the fields below
	locations map[uint64]struct{}
	all       bool
}

// Watch returns a watcher of the tables of some bindings, of which there must be one at least. The caller closes it.
func Watch(bindings []*Binding) *Watcher {
	w := &Watcher{of: &bindings[0].manager.watchers, changed: make(chan struct{}, 1)}
	for _, b := range bindings {
		for _, topic := range b.topics {
			w.topics = append(w.topics, topic.ID)
		}
	}
	w.of.mu.Lock()
	defer w.of.mu.Unlock()
	w.of.list = append(w.of.list, w)
	return w
}

// Changed receives after a change.
func (w *Watcher) Changed() <-chan struct{} { return w.changed }

// Pending reports whether Take would return a change.
func (w *Watcher) Pending() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all || len(w.locations) > 0
}

// Take returns the changes since the last call. all means that any row may have changed.
func (w *Watcher) Take() (locations []uint64, all bool) {
	w.mu.Lock()
	taken, all := w.locations, w.all
	w.locations, w.all = nil, false
	w.mu.Unlock()
	return slices.Sorted(maps.Keys(taken)), all
}

// NoteAll makes every row count as changed.
func (w *Watcher) NoteAll() { w.note(nil, true) }

func (w *Watcher) note(locations []uint64, all bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all = w.all || all || len(w.locations)+len(locations) > maxWatchedChanges; w.all {
		w.locations, locations = nil, nil
	} else if w.locations == nil {
		w.locations = make(map[uint64]struct{}, len(locations))
	}
	for _, l := range locations {
		w.locations[l] = struct{}{}
	}
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// Close ends the watching. It is idempotent.
func (w *Watcher) Close() {
	w.of.mu.Lock()
	defer w.of.mu.Unlock()
	w.of.list = slices.DeleteFunc(w.of.list, func(other *Watcher) bool { return other == w })
}

// watchers are those of all tables.
type watchers struct {
	mu   sync.Mutex // guards list
	list []*Watcher
}

func (ws *watchers) of(id metadata.TopicID) []*Watcher {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(ws.list), func(w *Watcher) bool { return !slices.Contains(w.topics, id) })
}

// noteKeys reports the entries that a table has flushed.
func (ws *watchers) noteKeys(t *table, changed map[string]entry) {
	list := ws.of(t.id)
	if len(list) == 0 {
		return
	}
	locations := make([]uint64, 0, len(changed))
	for key := range changed {
		locations = append(locations, locationOf(t.name, key[idBytes:]))
	}
	for _, w := range list {
		w.note(locations, false)
	}
}

func (ws *watchers) noteAll(id metadata.TopicID) {
	for _, w := range ws.of(id) {
		w.NoteAll()
	}
}
