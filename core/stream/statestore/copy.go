package statestore

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"

	"github.com/wasmill/wasmill/wasm/state"
)

// Copy is the local copy of one partition's state. It implements state.Base. Safe for concurrent use.
type Copy struct {
	store  *Store
	prefix []byte
	filter atomic.Pointer[filter] // nil: the database may have any key
	buffer atomic.Pointer[buffer] // never nil
	size   atomic.Int64           // the buffer's part of Store.buffered
	table  atomic.Int64           // the table's part of Store.tables
}

// Fit counts the memory of the copy's table, and limits that to its share.
func (c *Copy) Fit(table *state.Table) {
	c.countTable(int64(table.Held()))
	table.SetLimit(int(c.store.share(c.table.Load())))
}

func (c *Copy) countTable(size int64) { c.store.tables.Add(size - c.table.Swap(size)) }

func (c *Copy) key(key string) []byte {
	return append(append(make([]byte, 0, len(c.prefix)+len(key)), c.prefix...), key...)
}

func (c *Copy) mayBeStored(key []byte) bool {
	f := c.filter.Load()
	return f == nil || f.mayHave(hashOf(key))
}

// Get returns a value that stays valid and must not be modified, or nil.
func (c *Copy) Get(key []byte) (value []byte, err error) {
	if value, found := c.buffer.Load().get(key); found {
		return value, nil
	}
	if !c.mayBeStored(key) {
		return nil, nil
	}
	err = c.store.use(func(db database) error {
		value, err = db.get(c.key(string(key)))
		return err
	})
	return value, err
}

// Scan visits the entries with from <= key < to in order, until visit returns false. visit may call Get.
func (c *Copy) Scan(from, to string, visit func(key, value []byte) bool) error {
	buffered := c.buffer.Load().between([]byte(from), []byte(to))
	merged := mergedScan{changes: buffered, next: buffered.first(), visit: visit}
	if err := c.scanStored(from, to, merged.stored); err != nil {
		return err
	}
	merged.visitBefore(nil)
	return nil
}

// scanStored is Scan without the buffer.
func (c *Copy) scanStored(from, to string, visit func(key, value []byte) bool) error {
	return c.store.use(func(db database) error {
		return db.scan(c.key(from), c.key(to), func(key, value []byte) bool { return visit(key[len(c.prefix):], value) })
	})
}

// addToBuffer also moves a full buffer to the database.
func (c *Copy) addToBuffer(ctx context.Context, list []change) error {
	old, share := *c.buffer.Load(), c.store.share(c.size.Load())
	limit := min(share-c.filter.Load().bytes(), maxBufferBytes)
	b, merged, full := old.merge(list, limit, c.mayBeStored)
	size := b.bytes() + merged.size()
	if full { // a buffer that stayed nearly full would be merged at each checkpoint
		limit -= limit / 8
	}
	if c.countBuffer(size) > c.store.budget.Tables { // idle copies have kept buffers from a time with larger shares
		limit = minShare - c.filter.Load().bytes()
	}
	if size > max(limit, 0) {
		return c.replaceBuffer(ctx, append(b, merged))
	}
	if len(merged.ends) > 0 {
		merged.seal()
		b = append(b, merged)
	}
	c.buffer.Store(&b)
	return nil
}

// countBuffer records the size of the copy's buffer, and returns the size of all buffers.
func (c *Copy) countBuffer(size int64) int64 { return c.store.buffered.Add(size - c.size.Swap(size)) }

// emptyBuffer moves the buffer to the database.
func (c *Copy) emptyBuffer(ctx context.Context) error {
	b := *c.buffer.Load()
	if b.bytes() == 0 {
		return nil
	}
	return c.replaceBuffer(ctx, b)
}

// replaceBuffer writes runs to the database, and empties the buffer, whose effect they must include.
func (c *Copy) replaceBuffer(ctx context.Context, runs buffer) error {
	// An eighth more has room for the prefix of each key.
	batch, all := &Batch{copy: c, batch: c.store.db.newChanges(int(runs.bytes() + runs.bytes()/8))}, runs.cursor()
	var deleted [][]byte // since the last value
	for next := all.first(); next != nil; next = all.after(next) {
		if next.value == nil {
			deleted = append(deleted, next.key)
			continue
		}
		if err := batch.deleteAll(deleted); err != nil {
			return err
		}
		deleted = deleted[:0]
		batch.Set(next.key, next.value)
	}
	if err := batch.deleteAll(deleted); err != nil {
		return err
	}
	if err := batch.write(ctx); err != nil {
		return err
	}
	c.buffer.Store(new(buffer))
	c.countBuffer(0)
	return nil
}

// Write implements state.Base. It is atomic. A copy has one writer at a time, and must be dropped after an error.
func (c *Copy) Write(count int, changes iter.Seq2[[]byte, []byte]) error {
	list := make([]change, 0, count)
	for key, value := range changes {
		list = append(list, change{key, value})
	}
	return c.addToBuffer(context.Background(), list) // a slow write must not cost the whole copy
}

// Batch collects changes of a copy that bypass its buffer.
type Batch struct {
	copy  *Copy
	batch changes
	key   []byte
}

// NewBatch returns an empty batch.
func (c *Copy) NewBatch() *Batch { return &Batch{copy: c, batch: c.store.db.newChanges(0)} }

// Set copies a change into the batch. A nil value deletes.
func (b *Batch) Set(key, value []byte) {
	b.key = append(append(b.key[:0], b.copy.prefix...), key...)
	f := b.copy.filter.Load()
	if value == nil {
		b.batch.delete(b.key)
		f.noteDeleted(1)
		return
	}
	b.batch.set(b.key, value)
	if f != nil {
		f.add(key)
	}
}

// Apply writes the changes atomically. After an error the copy must be dropped.
func (b *Batch) Apply(ctx context.Context) error {
	if err := b.copy.emptyBuffer(ctx); err != nil { // its older changes would hide those of the batch
		return err
	}
	return b.write(ctx)
}

func (b *Batch) write(ctx context.Context) error {
	return b.copy.store.write(ctx, func(database) error { return b.batch.apply() })
}

// Drop deletes the copy in the background. It must not be called concurrently with Store.Close.
func (c *Copy) Drop() {
	s := c.store
	c.countTable(0)
	s.live.Add(-1)
	c.countBuffer(0)
	s.drops.Go(func() {
		s.writer <- struct{}{}
		defer func() { <-s.writer }()
		err := s.use(func(db database) error {
			err := db.deleteRange(c.prefix, c.key("\xff"))
			if err == nil && !s.disk.abandoned() {
				err = db.startFlush() // frees the space
			}
			return err
		})
		if err != nil && !errors.Is(err, errClosed) {
			s.logger.Warn("cannot delete a local copy of derivation state; a restart frees its space", "error", err)
		}
	})
}
