package derive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// fakePartition is a partition in memory, here or elsewhere.
type fakePartition struct {
	name    string
	cluster *cluster // nil for none

	mu        sync.Mutex
	batches   []record.Batch
	next      int64
	logStart  int64
	advanced  chan struct{}
	positions map[string]partition.Position
	fenced    uint64        // leaders of the source in earlier epochs write nothing
	synced    int64         // the end at the last Sync
	relaxed   bool          // no more than that is durable
	kept      string        // the plan of the position that the last Sync made durable
	onAppend  func()        // called with records; nil for nothing
	largest   int           // bytes of an append
	syncError error         // of Sync
	fail      error         // of Position and Append
	noRoom    error         // of Append alone
	refuse    func() error  // replaces an Append of positions, and runs without mu
	noAnswer  error         // of Position alone
	readError error         // of FetchDurable
	hold      chan struct{} // what Fetch waits for; nil for nothing
	held      chan struct{} // gets an element when Fetch waits
	appended  time.Time     // when all its records were appended; zero for just now
}

func newPartition(name string) *fakePartition {
	return &fakePartition{name: name, advanced: make(chan struct{}), positions: map[string]partition.Position{}, held: make(chan struct{}, 1)}
}

func (p *fakePartition) Name() string { return p.name }

func (p *fakePartition) Bounds() partition.Bounds {
	p.mu.Lock()
	defer p.mu.Unlock()
	return partition.Bounds{LogStart: p.logStart, HighWatermark: p.next}
}

func (p *fakePartition) FetchDurable(dst []byte, offset int64, maxBytes int) (partition.Fetched, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if hold := p.hold; hold != nil {
		p.mu.Unlock()
		p.held <- struct{}{}
		<-hold
		p.mu.Lock()
	}
	f := partition.Fetched{Batches: dst, Next: offset, Bounds: partition.Bounds{LogStart: p.logStart, HighWatermark: p.next}}
	if offset < p.logStart {
		return f, errcode.New(errcode.OffsetOutOfRange, "%d is before %d", offset, p.logStart)
	}
	for _, b := range p.batches {
		if b.NextOffset() > f.Next && (!p.relaxed || b.NextOffset() <= p.synced) && len(f.Batches) < maxBytes {
			f.Batches, f.Next = append(f.Batches, b...), b.NextOffset()
		}
	}
	if len(f.Batches) == len(dst) && !p.relaxed {
		f.Next = p.next // what was there has been compacted away
	}
	return f, p.readError
}

func (p *fakePartition) Advanced(offset int64) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next > offset {
		c := make(chan struct{})
		close(c)
		return c
	}
	return p.advanced
}

func (p *fakePartition) Position(_ context.Context, origin string) (partition.Position, bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := errors.Join(p.fail, p.noAnswer); err != nil {
		return partition.Position{}, false, err
	}
	at, ok := p.positions[origin]
	return at, ok, nil
}

func (p *fakePartition) ReplicatedPosition(origin string) (partition.Position, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at, ok := p.positions[origin]
	return at, ok
}

func (p *fakePartition) Fence() (partition.Fence, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return partition.Fence{}, errors.Join(p.fail, p.noAnswer)
}

func (p *fakePartition) Claim(ctx context.Context, f partition.Fence, origin string) (partition.Position, bool, error) {
	p.set(func() { p.fenced = max(p.fenced, f.Epoch) })
	return p.Position(ctx, origin)
}

func (p *fakePartition) Append(ctx context.Context, a partition.Append) (partition.Appended, error) {
	p.mu.Lock()
	if refuse := p.refuse; refuse != nil && len(a.Positions) > 0 {
		p.mu.Unlock()
		return partition.Appended{}, refuse()
	}
	defer p.mu.Unlock()
	if err := ctx.Err(); err != nil { // there may be no turn to write
		return partition.Appended{}, err
	}
	if p.fail != nil {
		return partition.Appended{}, p.fail
	}
	if p.noRoom != nil {
		return partition.Appended{}, p.noRoom
	}
	if len(a.Data) > 0 && a.Fence.Epoch < p.fenced {
		return partition.Appended{}, errcode.New(errcode.FencedLeaderEpoch, "another leader is known")
	}
	p.largest = max(p.largest, len(a.Data))
	if p.onAppend != nil && len(a.Data) > 0 {
		p.onAppend()
	}
	if p.cluster != nil && len(a.Positions) > 0 && p.cluster.dies() {
		return partition.Appended{}, errors.New("killed")
	}
	for _, at := range a.Positions {
		if old, ok := p.positions[at.Origin]; ok && (at.Next < old.Next || at.Next == old.Next && at.Plan == old.Plan) {
			return partition.Appended{BaseOffset: -1, Duplicate: true}, nil
		}
		p.positions[at.Origin] = at
	}
	done := partition.Appended{BaseOffset: p.next}
	for b, err := range record.All(slices.Clone(a.Data)) {
		if err != nil {
			return partition.Appended{}, err
		}
		b.SetBaseOffset(p.next)
		p.next = b.NextOffset()
		p.batches = append(p.batches, b)
	}
	close(p.advanced)
	p.advanced = make(chan struct{})
	return done, nil
}

func (p *fakePartition) Inflow() partition.Inflow {
	p.mu.Lock()
	defer p.mu.Unlock()
	in := partition.Inflow{End: p.next}
	for origin, at := range p.positions {
		if at.Plan == "" {
			in.Fed, in.Origins = true, append(in.Origins, origin)
		}
	}
	return in
}

func (p *fakePartition) AppendedAt(int64) (time.Time, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.appended, nil
}

func (p *fakePartition) Leads() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !errcode.Is(errors.Join(p.fail, p.noAnswer), errcode.NotLeaderOrFollower)
}

func (p *fakePartition) OffsetForTime(_ context.Context, at time.Time) (int64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.batches {
		if b.MaxTimestamp() >= at.UnixMilli() {
			return b.BaseOffset(), nil
		}
	}
	return p.next, nil
}

func (p *fakePartition) DurableEnd() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.relaxed {
		return p.synced
	}
	return p.next
}

func (p *fakePartition) Sync(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.syncError == nil {
		p.synced, p.kept = p.next, p.positions[origin].Plan
	}
	return p.syncError
}

// values are the records' values in order.
func (p *fakePartition) values(t testing.TB) (values []string) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.batches {
		values = append(values, recordtest.ValuesOf(t, b)...)
	}
	return values
}

// await waits until the partition has n records, and returns their values.
func (p *fakePartition) await(t testing.TB, n int) []string {
	t.Helper()
	for {
		p.mu.Lock()
		next, advanced := p.next, p.advanced
		p.mu.Unlock()
		if next >= int64(n) {
			return p.values(t)
		}
		<-advanced
	}
}

func (p *fakePartition) produce(t testing.TB, records ...record.Record) {
	t.Helper()
	if _, err := p.Append(t.Context(), partition.Append{Data: recordtest.Build(t, record.BuilderOptions{}, records...)}); err != nil {
		t.Fatal(err)
	}
}

func (p *fakePartition) set(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// cluster is topics of partitions, wherever those are.
type cluster struct {
	mu     sync.Mutex
	topics map[string][]*fakePartition
	ids    map[string]metadata.TopicID
	made   metadata.TopicID // the last id
	gone   map[string]error // why partitions are not found, by name
	limits map[string]int   // max.message.bytes of the topics that have another than 1 MiB
	turn   atomic.Uint32
	killed atomic.Bool  // no append of a derivation succeeds
	alive  atomic.Int64 // appends of derivations until then; 0 for no end
}

func newCluster(counts map[string]int) *cluster {
	c := &cluster{topics: map[string][]*fakePartition{}, ids: map[string]metadata.TopicID{}, gone: map[string]error{}}
	for name, n := range counts {
		c.grow(name, n)
	}
	return c
}

func (c *cluster) grow(name string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.growLocked(name, n)
}

func (c *cluster) growLocked(name string, n int) {
	if c.ids[name] == 0 {
		c.made++
		c.ids[name] = c.made
	}
	for i := len(c.topics[name]); i < n; i++ {
		p := newPartition(fmt.Sprint(name, "/", i))
		p.cluster = c
		c.topics[name] = append(c.topics[name], p)
	}
}

// remove deletes a topic. Another of the same name may be made.
func (c *cluster) remove(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(name)
}

func (c *cluster) removeLocked(name string) {
	delete(c.topics, name)
	delete(c.ids, name)
}

// remake deletes a topic and makes another of the same name.
func (c *cluster) remake(name string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(name)
	c.growLocked(name, n)
}

func (c *cluster) at(name string, number int) *fakePartition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.topics[name][number]
}

// dies reports whether an append is one too many.
func (c *cluster) dies() bool {
	if c.alive.Load() > 0 && c.alive.Add(-1) == 0 {
		c.killed.Store(true)
	}
	return c.killed.Load()
}

func (c *cluster) lose(name string, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gone[name] = why
}

func (c *cluster) Topic(name string) (transform.Topic, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.topics[name] == nil {
		return transform.Topic{}, errcode.New(errcode.UnknownTopicOrPartition, "there is no topic %q", name)
	}
	return c.topicLocked(name), nil
}

// limit sets a topic's max.message.bytes; before derivations run.
func (c *cluster) limit(name string, bytes int) { c.limits = map[string]int{name: bytes} }

func (c *cluster) Followed(name string) bool { return name == "followed" }

func (c *cluster) topicLocked(name string) transform.Topic {
	return transform.Topic{
		ID: c.ids[name], Name: name, Partitions: int32(len(c.topics[name])), MaxMessageBytes: cmp.Or(c.limits[name], 1<<20), Turn: &c.turn,
	}
}

func (c *cluster) All(yield func(transform.Topic) bool) {
	c.mu.Lock()
	var all []transform.Topic
	for name := range c.topics {
		all = append(all, c.topicLocked(name))
	}
	c.mu.Unlock()
	for _, topic := range all {
		if !yield(topic) {
			return
		}
	}
}

func (c *cluster) Destination(t transform.Topic, number int32) (Destination, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ids[t.Name] != t.ID {
		return nil, errcode.New(errcode.UnknownTopicOrPartition, "topic %q was deleted", t.Name)
	}
	p := c.topics[t.Name][number]
	if err := c.gone[p.name]; err != nil {
		return nil, err
	}
	return p, nil
}

// spec is a derivation of the source topic, with all of its partitions here.
func (c *cluster) spec(version uint64, startFrom string, stages ...metadata.Stage) Spec {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := Spec{
		Derivation: &metadata.Derivation{
			ID: 7, Name: "d", Topic: "source", Output: "derived", Version: version, StartFrom: startFrom, Stages: stages,
		},
		Partitions: int32(len(c.topics["source"])),
	}
	for i, p := range c.topics["source"] {
		s.Sources = append(s.Sources, SourceAt{Number: int32(i), Source: p})
	}
	return s
}

// store has the modules "commands", "second" and "router"; others wait for compile and are missing then.
type store struct {
	wasm      map[string][]byte // by hash
	slow      string
	compiling chan struct{}
	compile   chan struct{}
}

func (s *store) Get(_ context.Context, hash string) ([]byte, error) {
	if hash == s.slow {
		s.compiling <- struct{}{}
		<-s.compile
	}
	if s.wasm[hash] == nil {
		return nil, errors.New("the module is lost")
	}
	return s.wasm[hash], nil
}

// add adds a module, and returns its hash.
func (s *store) add(wasm []byte) string {
	sum := sha256.Sum256(wasm)
	hash := hex.EncodeToString(sum[:])
	s.wasm[hash] = wasm
	return hash
}

var (
	commands = metadata.Stage{Module: "commands", Version: 1} // does what the first byte of a value says
	second   = metadata.Stage{Module: "second", Version: 1}   // does what the second says
	router   = metadata.Stage{Module: "router", Version: 1}   // routes to the topic that a value names
	lost     = metadata.Stage{Module: "lost", Version: 1}
)

func manage(t testing.TB, topics Topics) (*Manager, *store) {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	e, err := engine.New(engine.Options{Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	s := &store{
		wasm: map[string][]byte{}, slow: hex.EncodeToString(make([]byte, 32)),
		compiling: make(chan struct{}), compile: make(chan struct{}),
	}
	image := metadata.NewImage()
	for _, command := range []metadata.Command{
		metadata.AddModule{Name: "commands", SHA256: s.add(wasmtest.Commands(0)), Size: 1, ABI: "wasmill-v1"},
		metadata.AddModule{Name: "router", SHA256: s.add(wasmtest.RouteByValue()), Size: 1, ABI: "wasmill-v1"},
		metadata.AddModule{Name: "second", SHA256: s.add(wasmtest.Commands(1)), Size: 1, ABI: "wasmill-v1"},
		metadata.AddModule{Name: "lost", SHA256: s.slow, Size: 1, ABI: "wasmill-v1"},
	} {
		if image, _, err = metadata.Apply(image, metadata.Entry{At: time.UnixMilli(1), Command: command}); err != nil {
			t.Fatal(err)
		}
	}
	m := NewManager(Options{
		Topics: topics, Budget: record.NewBudget(admission.Default().Unpack), Logger: logger,
		Loader: transform.NewLoader(transform.LoaderOptions{
			Engine: e, Modules: s, Image: func() *metadata.Image { return image }, Logger: logger,
		}),
		Halt:      func(context.Context, metadata.HaltDerivation) error { return nil },
		OnSettled: func() {},
		Route:     func(ctx context.Context) (context.Context, func(error)) { return ctx, func(error) {} },
	})
	t.Cleanup(func() {
		m.Close()
		m.Close()
		if err := e.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return m, s
}
