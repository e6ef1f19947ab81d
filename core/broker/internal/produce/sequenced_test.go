package produce_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// routingProducer is an idempotent producer of a topic whose pipeline routes by key. The broker is killed, topics
// grow, and pipelines are replaced while it retries.
type routingProducer struct {
	t        testing.TB
	rng      *rand.Rand
	dir      string
	alive    atomic.Int64 // operations until the broker is dead; below 0 for ever
	onPhase  atomic.Pointer[func(name string)]
	b        *brokertest.Broker
	version  int
	epoch    int16
	sequence int32
	values   int             // that were acknowledged, all of them
	gone     map[string]bool // that were in a topic when it was deleted
}

// phaseHook is a tracer that calls a function when a phase begins.
type phaseHook struct {
	trace.Tracer
	hook *atomic.Pointer[func(name string)]
}

func (h phaseHook) Start(ctx context.Context, name string, o ...trace.SpanStartOption) (context.Context, trace.Span) {
	if hook := h.hook.Load(); hook != nil {
		(*hook)(name)
	}
	return h.Tracer.Start(ctx, name, o...)
}

func newRoutingProducer(t testing.TB, seed int64) *routingProducer {
	p := &routingProducer{t: t, rng: rand.New(rand.NewSource(seed)), dir: t.TempDir(), gone: map[string]bool{}}
	p.alive.Store(-1)
	p.open()
	brokertest.GiveOutIDs(t, p.b)
	for name, wasm := range map[string][]byte{"first": wasmtest.Commands(0), "second": wasmtest.Commands(1)} {
		if _, _, err := p.b.PutModule(t.Context(), name, wasm); err != nil {
			t.Fatal(err)
		}
	}
	brokertest.MakeTopic(t, p.b, "in", 1)
	brokertest.MakeTopic(t, p.b, wasmtest.CommandTopic, 2)
	brokertest.MakeTopic(t, p.b, "dead", 2)
	p.setPipeline("first")
	return p
}

func (p *routingProducer) open() {
	p.t.Helper()
	b, err := brokertest.Open(p.t.Context(), broker.Options{
		DataDir: p.dir, Logger: slog.New(slog.DiscardHandler), Version: "test", Tracer: phaseHook{noop.Tracer{}, &p.onPhase},
		FS: vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
			alive := p.alive.Load()
			if alive < 0 || !op.Mutates() {
				return nil
			}
			if alive > 0 {
				p.alive.Store(alive - 1) // hooks run one at a time
				return nil
			}
			return errors.New("killed")
		}),
	})
	if err != nil {
		p.t.Fatal(err)
	}
	p.b = b
}

func (p *routingProducer) close() {
	if err := p.b.Close(context.Background()); err != nil && p.alive.Load() < 0 {
		p.t.Error(err)
	}
}

func (p *routingProducer) setPipeline(module string) {
	p.t.Helper()
	p.set(api.PipelineSpec{Stages: p.stages(module)})
}

func (p *routingProducer) set(spec api.PipelineSpec) {
	p.t.Helper()
	if _, _, err := p.b.SetPipeline(p.t.Context(), "in", spec, nil); err != nil {
		p.t.Fatal(err)
	}
}

// stages are always a new version.
func (p *routingProducer) stages(module string) []api.Stage {
	p.version++
	return []api.Stage{{
		Module: module, Config: fmt.Appendf(nil, `{"version":%d}`, p.version), OnError: api.OnErrorDeadLetter, DeadLetterTopic: "dead",
	}}
}

// batch is the next batch: its records are kept or routed, as their first byte says to the first module, and
// their second byte to the second.
func (p *routingProducer) batch() []byte {
	rng := rand.New(rand.NewSource(int64(p.sequence)))
	var records []record.Record
	for n := range 10 {
		r := record.Record{Timestamp: 1, Value: fmt.Appendf(nil, "%c%c%d", "kx"[rng.Intn(2)], "kx"[rng.Intn(2)], p.values+n)}
		if rng.Intn(8) > 0 {
			r.Key = fmt.Append(nil, rng.Intn(100))
		}
		records = append(records, r)
	}
	return recordtest.Build(p.t, recordtest.Sequence(77, p.epoch, p.sequence), records...)
}

func (p *routingProducer) produce() error {
	result, err := p.b.ProduceBatches(p.t.Context(), "in", 0, p.batch())
	if err == nil && result.Partitions[0].Error != nil {
		err = result.Partitions[0].Error
	}
	if err == nil {
		p.sequence, p.values = p.sequence+10, p.values+10
	}
	return err
}

// remake deletes the topic that is routed to and makes another of that name.
func (p *routingProducer) remake() {
	p.t.Helper()
	for number := range p.b.Parts.Meta.Image().Topic(wasmtest.CommandTopic).Partitions {
		for _, value := range p.valuesIn(wasmtest.CommandTopic, number) {
			p.gone[value] = true
		}
	}
	if err := p.b.DeleteTopic(p.t.Context(), wasmtest.CommandTopic); err != nil {
		p.t.Fatal(err)
	}
	brokertest.MakeTopic(p.t, p.b, wasmtest.CommandTopic, 1+p.rng.Int31n(3))
}

// valuesIn are the numbers of the records in a partition.
func (p *routingProducer) valuesIn(topicName string, number int32) []string {
	p.t.Helper()
	values, err := brokertest.FetchOne(p.t, p.b, topicName, number)
	if err != nil {
		p.t.Fatal(err)
	}
	for i := range values {
		values[i] = strings.TrimLeft(values[i], "kx")
	}
	return values
}

// change grows the topic that is routed to, or makes it anew, or replaces or deletes the pipeline, or tries a candidate.
func (p *routingProducer) change() {
	p.t.Helper()
	switch p.rng.Intn(7) {
	case 0, 1:
		partitions := p.b.Parts.Meta.Image().Topic(wasmtest.CommandTopic).Partitions
		if partitions == 8 {
			return
		}
		if _, err := p.b.AlterTopic(p.t.Context(), wasmtest.CommandTopic, api.TopicChange{Partitions: partitions + 1}); err != nil {
			p.t.Fatal(err)
		}
	case 2:
		p.setPipeline("first")
	case 3:
		p.setPipeline("second")
	case 4:
		if err := p.b.DeletePipeline(p.t.Context(), "in", nil); err != nil && !errcode.Is(err, errcode.NotFound) {
			p.t.Fatal(err)
		}
	case 5:
		p.remake()
	case 6:
		candidate := &api.CandidateSpec{Stages: p.stages("second"), Percent: p.rng.Intn(3) * 50}
		p.set(api.PipelineSpec{Stages: p.stages("first"), Candidate: candidate})
	}
}

// check compares what is in topics with what was acknowledged. What was in a topic that was deleted may be missing.
func (p *routingProducer) check(topics ...string) {
	p.t.Helper()
	seen := map[string]int{}
	for _, name := range topics {
		for number := range p.b.Parts.Meta.Image().Topic(name).Partitions {
			for _, value := range p.valuesIn(name, number) {
				seen[value]++
			}
		}
	}
	for n := range p.values {
		if times := seen[fmt.Sprint(n)]; times != 1 && (times > 1 || !p.gone[fmt.Sprint(n)]) {
			p.t.Errorf("record %d of %d is there %d times", n, p.values, times)
			return
		}
	}
}

// hide lets another broker lead a partition that records are routed to, until show is called. The topic may grow
// meanwhile, and must not be deleted.
func (p *routingProducer) hide() (show func()) {
	name := []string{wasmtest.CommandTopic, "dead"}[p.rng.Intn(2)]
	top := p.b.Parts.Catalog.Table().Topics.Get(name)
	number := p.rng.Intn(len(top.Now().Places))
	set := func(at catalog.Place) (before catalog.Place) {
		now := *top.Now()
		now.Places = slices.Clone(now.Places)
		before, now.Places[number] = now.Places[number], at
		top.State.Store(&now)
		return before
	}
	before := set(catalog.Place{Name: "elsewhere", Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
	return func() { set(before) }
}

// produceWhileHidden produces the next batch while a partition is hidden, again and again while the pipeline is replaced.
func (p *routingProducer) produceWhileHidden() error {
	p.t.Helper()
	defer p.hide()()
	err := p.produce()
	for n := 0; n < 3 && err != nil && p.alive.Load() != 0; n++ {
		p.alive.Store(-1)
		p.setPipeline([]string{"first", "second"}[p.rng.Intn(2)])
		err = p.produce()
	}
	return err
}

// TestRoutedOnceThroughChanges: a batch is repeated after the broker was killed while it was routed, or a partition could
// not be reached, the topic has grown, or is another, and the pipeline is another, or none: each record is there once.
func TestRoutedOnceThroughChanges(t *testing.T) {
	for seed := range int64(6) {
		p := newRoutingProducer(t, seed)
		for range 25 {
			if p.rng.Intn(3) == 0 {
				p.change()
			}
			p.alive.Store(int64(p.rng.Intn(30)))
			produce, hidden := p.produce, p.rng.Intn(3) == 0
			if hidden {
				produce = p.produceWhileHidden
			}
			err := produce()
			dead := p.alive.Load() == 0
			if dead {
				p.close()
				p.alive.Store(-1)
				p.open()
				for range p.rng.Intn(3) {
					p.change()
				}
			}
			p.alive.Store(-1)
			if err != nil {
				if !dead && !hidden {
					t.Fatal(err)
				}
				if err := p.produce(); err != nil {
					t.Fatal(err)
				}
			}
		}
		p.check("in", wasmtest.CommandTopic, "dead")
		p.close()
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// plan is the one by which the producer's batches are routed.
func (p *routingProducer) plan() string {
	p.t.Helper()
	in, err := catalog.ReplicaToRead(p.b.Parts.Catalog.Table().Topics.Get("in").Now(), 0, false)
	if err != nil {
		p.t.Fatal(err)
	}
	peeked, err := in.Peek(p.batch())
	if err != nil {
		p.t.Fatal(err)
	}
	return peeked.Plan
}

// run is the one that the producer's batches belong to.
func (p *routingProducer) run() produce.RouteOrigin {
	p.t.Helper()
	routing, err := transform.DecodeRouting(p.plan())
	if err != nil {
		p.t.Fatal(err)
	}
	return produce.RouteOrigin{RoutingKey: produce.RoutingKey{Topic: p.b.Parts.Catalog.Table().Topics.Get("in").ID, Number: 0, ProducerID: 77}, Run: routing.Run}
}

// begin writes into a partition that is routed to what a first attempt of the next batch would have left there.
func (p *routingProducer) begin(number int32) {
	p.t.Helper()
	t := p.b.Parts.Catalog.Table().Topics.Get(wasmtest.CommandTopic).Now()
	d, err := p.b.Parts.Writer.Find(t.Routing(), number)
	if err != nil {
		p.t.Fatal(err)
	}
	position := partition.SequencePosition(p.run().String(), p.batch())
	if _, err := d.Append(p.t.Context(), partition.Append{Positions: []partition.Position{position}}); err != nil {
		p.t.Fatal(err)
	}
}

// startRouting starts a broker with a topic "in" whose pipeline obeys each value's first byte, and one partition to
// route to.
func startRouting(t testing.TB) *brokertest.Broker {
	t.Helper()
	b := brokertest.Start(t, broker.Options{})
	brokertest.GiveOutIDs(t, b)
	stages := brokertest.PushCommands(t, b)
	brokertest.MakeTopic(t, b, "in", 1)
	brokertest.MakeTopic(t, b, wasmtest.CommandTopic, 1)
	if _, _, err := b.SetPipeline(t.Context(), "in", api.PipelineSpec{Stages: stages}, nil); err != nil {
		t.Fatal(err)
	}
	return b
}

// TestRoutingSeesGrowth: the plan of a producer is not for ever. When its topic has grown, the next batch goes to
// all partitions.
func TestRoutingSeesGrowth(t *testing.T) {
	b := startRouting(t)
	const most = 4
	for sequence, partitions := range []int32{1, most, most} {
		if _, err := b.AlterTopic(t.Context(), wasmtest.CommandTopic, api.TopicChange{Partitions: partitions}); err != nil {
			t.Fatal(err)
		}
		for i := range 20 {
			key, number := fmt.Append(nil, i), record.PartitionForKey(fmt.Append(nil, i), partitions)
			batch := recordtest.Build(t, recordtest.Sequence(77, 0, int32(20*sequence+i)), record.Record{Timestamp: 1, Key: key, Value: []byte("x")})
			result, err := b.ProduceBatches(t.Context(), "in", 0, batch)
			if err != nil {
				t.Fatal(err)
			}
			if got := result.Routed[0].Partition; got != number {
				t.Fatalf("of %d partitions, key %s went to %d, want %d", partitions, key, got, number)
			}
		}
	}
}

// TestRoutingChanged: a batch that was routed in part by a version that cannot be run any more is refused for good,
// and nothing more of it is written. A new producer goes on.
func TestRoutingChanged(t *testing.T) {
	for name, forget := range map[string]func(p *routingProducer){
		"the module is deleted": func(p *routingProducer) {
			p.setPipeline("second")
			if err := p.b.DeleteModule(t.Context(), "first", 0); err != nil {
				t.Fatal(err)
			}
		},
		"too many versions": func(p *routingProducer) {
			for range metadata.MaxRetiredPipelines + 1 {
				p.setPipeline("second")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newRoutingProducer(t, 1)
			defer p.close()
			if err := p.produce(); err != nil { // so that it has a plan
				t.Fatal(err)
			}
			p.begin(0)
			forget(p)
			err := p.produce()
			brokertest.WantCode(t, "a batch that is routed in part", err, errcode.RoutingChanged)
			p.check("in", wasmtest.CommandTopic)
			batch := recordtest.Build(t, recordtest.Sequence(78, 0, 0), recordtest.Values("kx")...)
			if _, err := p.b.ProduceBatches(t.Context(), "in", 0, batch); err != nil {
				t.Errorf("another producer: %v", err)
			}
		})
	}
}

// TestDestinationIsUnknown: whether a batch was routed in part must be known before it is routed in another way.
func TestDestinationIsUnknown(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	p.setPipeline("second")
	before := p.plan()
	back := brokertest.Move(t, p.b, wasmtest.CommandTopic, 1, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
	if err := p.produce(); !errcode.Is(err, errcode.NotLeaderOrFollower) {
		t.Errorf("with a destination that cannot be asked: %v", err)
	}
	if p.plan() != before {
		t.Error("a destination cannot be asked, and the plan is another")
	}
	back()
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	p.check("in", wasmtest.CommandTopic)
}

// TestOneRequestRoutes: while a request routes a batch of a producer, another one waits.
func TestOneRequestRoutes(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	in := p.b.Parts.Catalog.Table().Topics.Get("in")
	unlock, err := p.b.Parts.Writer.Locks().Lock(t.Context(), produce.RoutingKey{Topic: in.ID, Number: 0, ProducerID: 77})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err = p.b.ProduceBatches(ctx, "in", 0, p.batch())
	brokertest.WantCode(t, "while another request routes", err, errcode.RequestTimedOut)
	if other, err := p.b.Parts.Writer.Locks().Lock(t.Context(), produce.RoutingKey{Topic: in.ID, Number: 0, ProducerID: 78}); err != nil {
		t.Errorf("another producer: %v", err)
	} else {
		other()
	}
	unlock()
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	p.check("in", wasmtest.CommandTopic)
	if n := p.b.Parts.Writer.Locks().Len(); n != 0 {
		t.Errorf("%d locks are left", n)
	}
}

// TestFirstBatchesAtOnce: new producers send their first two batches at the same time, the later one being the
// faster. What is acknowledged is routed.
func TestFirstBatchesAtOnce(t *testing.T) {
	b := startRouting(t)
	const fillers = 40
	var mu sync.Mutex
	acknowledged := map[string]bool{}
	for id := range int64(100) {
		var both sync.WaitGroup
		for first := range 2 {
			value := fmt.Sprintf("x %d/%d", id, first)
			values := []string{value}
			for len(values) < fillers*(2-first) {
				values = append(values, "d"+strings.Repeat("y", 300))
			}
			body := recordtest.Build(t, recordtest.Sequence(id, 0, int32(2*fillers*first)), recordtest.Values(values...)...)
			both.Go(func() {
				_, err := b.ProduceBatches(t.Context(), "in", 0, body)
				if err != nil && !errcode.Is(err, errcode.OutOfOrderSequence) {
					t.Errorf("%s: %v", value, err)
				}
				mu.Lock()
				defer mu.Unlock()
				acknowledged[value] = err == nil
			})
		}
		both.Wait()
	}
	routed, err := brokertest.FetchOne(t, b, wasmtest.CommandTopic, 0)
	if err != nil {
		t.Fatal(err)
	}
	for value, ok := range acknowledged {
		if times := len(slices.DeleteFunc(slices.Clone(routed), func(v string) bool { return v != value })); times != map[bool]int{true: 1}[ok] {
			t.Errorf("%s, acknowledged %v, is routed %d times", value, ok, times)
		}
	}
}

// TestUnpackedRequestIsBounded: small batches that unpack to very much are refused before what becomes of all of them
// is in memory. What compresses well on its way does not count.
func TestUnpackedRequestIsBounded(t *testing.T) {
	b := startRouting(t)
	noise := make([]byte, 900<<10)
	rand.New(rand.NewSource(1)).Read(noise) // alike in all records, so that their batch is small, and they are not
	of := func(value []byte) record.Batch {
		records := slices.Repeat([]record.Record{{Timestamp: 1, Value: append([]byte("x"), value...)}}, 20)
		return recordtest.Pack(t, recordtest.Build(t, record.BuilderOptions{}, records...))
	}
	one := of(noise)
	_, err := b.ProduceBatches(t.Context(), "in", 0, slices.Repeat([]byte(one), 5))
	brokertest.WantCode(t, "batches that become 88 MiB", err, errcode.RecordListTooLarge)
	if values, err := brokertest.FetchOne(t, b, wasmtest.CommandTopic, 0); err != nil || len(values) != 0 {
		t.Errorf("%d records of a refused request are routed, %v", len(values), err)
	}
	if _, err := b.ProduceBatches(t.Context(), "in", 0, slices.Repeat([]byte(one), 2)); err != nil {
		t.Errorf("batches that become 35 MiB: %v", err)
	}
	if _, err := b.ProduceBatches(t.Context(), "in", 0, slices.Repeat([]byte(of(make([]byte, 900<<10))), 5)); err != nil {
		t.Errorf("batches that unpack to 88 MiB and become a few KiB: %v", err)
	}
}
