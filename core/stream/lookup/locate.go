package lookup

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// keepRead is how long a copy is kept after a client has read a row of it.
const keepRead = 10 * time.Minute

// Location is the place of a row's record in the log.
type Location struct {
	Partition int32
	Offset    int64
	// Hidden is set if the key's newest record is a tombstone in another partition or spelling, so that compaction does not
	// remove this one.
	Hidden bool
}

// HasCopy reports whether Locate would use an existing copy, which may still be loading.
func (m *Manager) HasCopy(name string) bool { return m.find(name) != nil }

// Locate finds the row of a key, and loads the table if necessary. The result reflects every write that was acknowledged
// before the call. Locate therefore waits for open transactions, which hide later writes. Its errors are retriable.
func (m *Manager) Locate(ctx context.Context, topic *metadata.Topic, key []byte) (_ Location, found bool, err error) {
	t, err := m.use(topic.Name, topic.ID)
	if err != nil {
		return Location{}, false, err
	}
	t.usedAt.Store(int64(time.Since(m.epoch) + keepRead - keepIdle))
	if err := t.sync(ctx, true); err != nil {
		return Location{}, false, err
	}
	s, err := t.await(ctx, nil)
	if err != nil {
		return Location{}, false, err
	}
	r := reader{ctx: ctx, keys: keyDecoder{schemas: m.Schemas}}
	defer r.keys.close()
	open := &openTable{table: t, status: s}
	v, err := r.keys.find(ctx, open, key, func(text []byte) (entry, error) { return r.entryOf(open, text) })
	hidden := v.value == nil && err == nil && s.usage.hidden > 0
	if hidden {
		v, err = r.keys.find(ctx, open, key, func(text []byte) (entry, error) {
			e, err := r.entryOf(open, text)
			return e.withoutTombstones(), err
		})
	}
	return Location{Partition: v.partition, Offset: v.offset, Hidden: hidden}, v.value != nil, err
}

func (e entry) withoutTombstones() (kept entry) {
	for v := range e.versions() {
		if v.value != nil {
			kept = kept.with(&v)
		}
	}
	return kept
}
