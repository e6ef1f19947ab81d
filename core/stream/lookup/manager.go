// Package lookup keeps a broker's copies of lookup tables: compacted topics that stages read by key. One goroutine per
// table follows the committed records of all partitions. The copies are in the state store, behind a cache of rows, and
// are discarded at startup.
package lookup

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/fastcache"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/statestore"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const (
	// keepIdle is how long a copy that no stored stage uses is kept after its last use, for the next dry run.
	keepIdle      = 30 * time.Second
	maintainEvery = 500 * time.Millisecond
	// minTombstoneAge is how long the log of a table keeps tombstones at least, so that a copy that is briefly behind
	// need not be rebuilt.
	minTombstoneAge = time.Minute
	// minCacheBytes is the smallest cache that fastcache makes.
	minCacheBytes = 32 << 20
)

// Log reads topics from their leaders, wherever those are.
type Log interface {
	// Fetch reads committed records of each partition from its offset, and waits for at most wait if there are none.
	// It visits every partition that a leader has answered for, and returns the first error of any partition.
	Fetch(ctx context.Context, topic *metadata.Topic, offsets []int64, wait time.Duration, visit func(int32, *Fetched) error) error
	// End returns the last stable offset at a confirmed leader, or with open the end of its open transactions.
	End(ctx context.Context, topic string, partition int32, open bool) (int64, error)
	// Truncated reports whether the log has lost records before an offset that was reached in a leader epoch.
	Truncated(ctx context.Context, topic string, partition, epoch int32, offset int64) (bool, error)
}

// Fetched is the response for one partition. It is valid during the visit.
type Fetched struct {
	Batches     []byte
	LogStart    int64
	Next        int64 // the offset to continue at
	End         int64 // the last stable offset
	LeaderEpoch int32 // 0 if unknown
	PastEnd     bool  // the requested offset is beyond the log
}

// Options are the dependencies and limits of a Manager.
type Options struct {
	Log     Log
	Fillers Fillers
	Image   func() *metadata.Image      // the newest
	Refresh func(context.Context) error // waits until Image is current
	Modules pipeline.ModuleSource
	Store   *statestore.Store
	Schemas *serde.Cache
	Unpack  *record.Budget
	Logger  *slog.Logger

	MaxBytes   int64 // keys and values of one table
	CacheBytes int64 // for the rows of all tables; there is no cache below 32 MiB
	// SyncEveryRun makes write pipelines and views wait for the committed rows in each run, as a test needs.
	SyncEveryRun bool
}

// Manager owns the copies. It is safe for concurrent use.
type Manager struct {
	Options
	epoch     time.Time
	versions  atomic.Uint64  // the source of status.version and rows.id
	followers sync.WaitGroup // and the passes over fillers
	inspector inspector
	routes    namedRoutes
	watchers  watchers

	mu      sync.RWMutex // guards the fields below; cache does not change once a table exists
	tables  map[metadata.TopicID]*table
	exports map[exportKey]*catchUp
	cache   rowCache
	closed  bool
}

// NewManager returns a manager without copies. The caller closes it before the store.
func NewManager(o Options) *Manager {
	return &Manager{
		Options: o, epoch: time.Now(), routes: namedRoutes{modules: o.Modules},
		tables: map[metadata.TopicID]*table{}, exports: map[exportKey]*catchUp{},
		inspector: inspector{topics: map[metadata.TopicID]inspected{}},
	}
}

// use returns the table of a topic, and begins to load it if necessary.
func (m *Manager) use(name string, id metadata.TopicID) (*table, error) {
	m.mu.RLock()
	t := m.tables[id]
	if t != nil {
		t.usedAt.Store(int64(time.Since(m.epoch)))
	}
	m.mu.RUnlock()
	if t != nil {
		return t, nil
	}
	return m.start(name, id)
}

func (m *Manager) start(name string, id metadata.TopicID) (*table, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.tables[id]; t != nil {
		return t, nil
	}
	t := &table{Manager: m, name: name, id: id}
	switch {
	case m.closed:
		return nil, errcode.New(errcode.ShuttingDown, "table %q is closed: the broker is shutting down; retry in a moment", name)
	case t.topic() == nil:
		return nil, unavailable(name, errDeleted)
	case m.cache.entries == nil && m.CacheBytes >= minCacheBytes:
		m.cache = rowCache{entries: fastcache.New(int(min(m.CacheBytes, math.MaxInt))), bytes: m.CacheBytes}
	}
	ctx, stop := context.WithCancel(context.Background())
	t.lifetime, t.stop, m.tables[id] = ctx, stop, t
	t.usedAt.Store(int64(time.Since(m.epoch)))
	t.publish(&status{began: time.Now()})
	m.followers.Go(func() { t.run(ctx) })
	return t, nil
}

// spawn runs a task that Close waits for, unless the manager is closed.
func (m *Manager) spawn(task func()) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if !m.closed {
		m.followers.Go(task)
	}
}

// ends returns Log.End for each partition of a topic.
func (m *Manager) ends(ctx context.Context, topic *metadata.Topic, open bool) ([]int64, error) {
	ends := make([]int64, topic.Partitions)
	var all errgroup.Group
	all.SetLimit(syncParallelism)
	for number := range topic.Partitions {
		all.Go(func() (err error) {
			ends[number], err = m.Log.End(ctx, topic.Name, number, open)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return nil, err
	}
	return ends, nil
}

func (m *Manager) newRows(ctx context.Context, cache rowCache) (*rows, error) {
	store, err := m.Store.NewCopy()
	if err != nil {
		return nil, err
	}
	if err := store.RefreshFilter(ctx, 0); err != nil {
		store.Drop()
		return nil, err
	}
	return &rows{id: m.versions.Add(1), store: store, cache: cache, pending: map[string]entry{}}, nil
}

// Run keeps a copy of each table that a stored stage uses, so that a new leader need not load it, and releases idle
// copies. It also inspects tombstones. It returns when ctx ends.
func (m *Manager) Run(ctx context.Context) {
	var inspecting sync.WaitGroup
	defer inspecting.Wait()
	inspecting.Go(func() { m.runInspections(ctx) })
	var image *metadata.Image
	var stored []metadata.Table
	for ; ctx.Err() == nil; pause(ctx, maintainEvery) {
		if newest := m.Image(); newest != image {
			image, stored = newest, metadata.Tables{Image: newest}.List()
		}
		for _, t := range stored {
			_, _ = m.use(t.Topic.Name, t.Topic.ID) // it fails only if the topic is gone or the manager is closed
		}
		m.release(func(t *table) bool {
			return t.topic() == nil || time.Since(m.epoch)-time.Duration(t.usedAt.Load()) > keepIdle
		})
	}
}

func (m *Manager) release(unused func(*table) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.releaseExportsLocked(unused)
	for id, t := range m.tables {
		if unused(t) {
			t.stop()
			delete(m.tables, id)
		}
	}
}

// Close drops all copies. It is idempotent.
func (m *Manager) Close() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.release(func(*table) bool { return true })
	m.followers.Wait()
	if m.cache.entries != nil {
		m.cache.entries.Reset()
	}
}

// find returns nil if there is no copy.
func (m *Manager) find(name string) *table {
	topic := m.Image().Topic(name)
	if topic == nil {
		return nil
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.tables[topic.ID]
}

// Describe returns the state of this broker's copy of a table that a stored stage uses.
func (m *Manager) Describe(name string) api.TableCopy {
	if t := m.find(name); t != nil {
		return t.describe()
	}
	return api.TableCopy{State: api.TableLoading, MaxBytes: m.MaxBytes}
}
