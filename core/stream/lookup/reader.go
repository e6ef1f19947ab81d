package lookup

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// maxKeptBytes is the largest buffer that a reader keeps for the next run.
const maxKeptBytes = 64 << 10

// Codecs returns the codec that converts the rows of a table to JSON during one run.
type Codecs func(ctx context.Context, table string) pipeline.Codec

// Binding gives one compiled stage access to its tables. The stage never reads a copy that lacks a record which was
// committed before the binding was made. It is safe for concurrent use.
type Binding struct {
	manager *Manager
	topics  []*metadata.Topic
	codecs  Codecs
	user    User
	synced  atomic.Bool
}

// User is the write pipeline, view or derivation of a stage.
type User struct {
	flow.Node
	Trial bool // its lookups are not counted as hits and misses, and do not wait for fillers
}

// admitted reports whether each run must check the tables' fillers. A derivation calls AwaitFillers instead.
func (u User) admitted() bool { return !u.Trial && u.Kind != flow.Derivation }

// BindFor resolves table names.
func (m *Manager) BindFor(image *metadata.Image, names []string, codecs Codecs, user User) (*Binding, error) {
	b := &Binding{manager: m, codecs: codecs, user: user}
	for _, name := range names {
		topic, err := metadata.Tables{Image: image}.Topic(name)
		if err != nil {
			return nil, err
		}
		b.topics = append(b.topics, topic)
	}
	return b, nil
}

// Sync waits for a bounded time until the copies have the records that are committed now. Its errors are retriable.
//
// It also waits for open transactions. They hide later rows, and one that has committed elsewhere can still be open in
// the table.
func (b *Binding) Sync(ctx context.Context) error { return b.sync(ctx, true) }

func (b *Binding) sync(ctx context.Context, open bool) error {
	for _, topic := range b.topics {
		t, err := b.manager.use(topic.Name, topic.ID)
		if err != nil {
			return err
		}
		if err := t.sync(ctx, open); err != nil {
			return err
		}
		if b.user.admitted() {
			if err := t.catchUpFor(b.user.Node).admit(ctx, true); err != nil {
				return err
			}
		}
	}
	b.synced.Store(true)
	return nil
}

// AwaitFillers waits until the tables' topics have the results of all records that were acknowledged upstream before
// since. If until passes first, it returns false, and the cause unless the wait is short enough to be normal.
func (b *Binding) AwaitFillers(ctx context.Context, since, until time.Time) (done bool, cause string, err error) {
	epoch := b.manager.epoch
	for _, topic := range b.topics {
		t, err := b.manager.use(topic.Name, topic.ID)
		if err != nil {
			return false, "", err
		}
		c := t.catchUpFor(b.user.Node)
		if !c.plan().empty() && !c.await(ctx, since.Sub(epoch), func(time.Duration) time.Duration { return until.Sub(epoch) }) {
			return false, c.delay(), nil
		}
	}
	return true, "", nil
}

// Version returns a number that grows when a row may have changed. ready is false if Open would wait or fail.
func (b *Binding) Version() (sum uint64, ready bool) {
	for _, topic := range b.topics {
		t, err := b.manager.use(topic.Name, topic.ID)
		if err != nil {
			return 0, false
		}
		s := t.status.Load()
		if _, _, why := t.state(s, time.Now()); why != nil || b.user.admitted() && !t.catchUpFor(b.user.Node).recent() {
			return 0, false
		}
		sum += s.version
	}
	return sum, true
}

// Open implements pipeline.StageSpec.OpenTables.
func (b *Binding) Open(ctx context.Context) (pipeline.TableReader, error) {
	r, err := b.open(ctx)
	if err != nil {
		return nil, err
	}
	return r, nil
}

func (b *Binding) open(ctx context.Context) (*reader, error) {
	fresh := !b.synced.Load() || b.manager.SyncEveryRun
	if fresh {
		if err := b.sync(ctx, false); err != nil { // an open transaction may be that of the run's producer
			return nil, err
		}
	}
	r := readers.Get().(*reader)
	r.ctx, r.binding, r.keys.schemas = ctx, b, b.manager.Schemas
	for _, topic := range b.topics {
		t, err := b.manager.use(topic.Name, topic.ID)
		var s *status
		if err == nil {
			s, err = t.await(ctx, nil)
		}
		if err == nil && b.user.admitted() && !fresh && !t.catchUpFor(b.user.Node).plan().empty() {
			if err = t.catchUpFor(b.user.Node).admit(ctx, false); err == nil {
				s, err = t.await(ctx, nil)
			}
		}
		if err != nil {
			r.Close()
			return nil, err
		}
		r.tables = append(r.tables, openTable{table: t, status: s})
	}
	return r, nil
}

// reader serves the lookups of one stage in one run.
type reader struct {
	ctx              context.Context
	tables           []openTable
	binding          *Binding
	keys             keyDecoder
	key, entry, text []byte
}

type openTable struct {
	table        *table
	status       *status
	codec        pipeline.Codec // nil until a row needs it
	hits, misses int64
}

var readers = sync.Pool{New: func() any { return new(reader) }}

// Get implements pipeline.TableReader.
func (r *reader) Get(name string, key []byte) (value []byte, found bool, err error) {
	t, err := r.table(name)
	if err != nil {
		return nil, false, err
	}
	return r.get(t, key)
}

func (r *reader) table(name string) (*openTable, error) {
	for i := range r.tables {
		if t := &r.tables[i]; t.table.name == name {
			return t, nil
		}
	}
	return nil, fmt.Errorf("the stage has no table %.64q", name)
}

func (r *reader) get(t *openTable, key []byte) (value []byte, found bool, err error) {
	newest, err := r.keys.find(r.ctx, t, key, func(text []byte) (entry, error) { return r.entryOf(t, text) })
	if err != nil {
		return nil, false, err
	}
	if value = newest.value; value == nil {
		t.misses++
		return nil, false, nil
	}
	if t.hits++; !serde.MayHaveSchema(value) {
		return value, true, nil
	}
	if t.codec == nil {
		t.codec = r.binding.codecs(r.ctx, t.table.name)
	}
	switch value, err = t.codec.Decode(r.text[:0], value); {
	case pipeline.Aborts(err):
		return nil, false, err
	case err != nil:
		return nil, false, fmt.Errorf("a row of table %q: %w", t.table.name, err)
	}
	r.text = value
	return value, true, nil
}

func (r *reader) entryOf(t *openTable, key []byte) (entry, error) {
	r.key = t.status.rows.storedKey(r.key[:0], key)
	e, err := t.status.rows.get(r.key, &r.entry)
	if err != nil {
		return nil, &pipeline.AbortError{Err: unavailable(t.table.name, err)}
	}
	return e, nil
}

// Close implements pipeline.TableReader.
func (r *reader) Close() {
	for _, t := range r.tables {
		if !r.binding.user.Trial {
			t.table.hits.Add(t.hits)
			t.table.misses.Add(t.misses)
		}
		if t.codec != nil {
			t.codec.Close()
		}
	}
	r.keys.close()
	clear(r.tables)
	r.ctx, r.tables, r.binding, r.keys.schemas = nil, r.tables[:0], nil, nil
	if max(cap(r.key), cap(r.entry), cap(r.text), cap(r.keys.json), cap(r.keys.filtered), r.keys.Size()) <= maxKeptBytes {
		readers.Put(r)
	}
}
