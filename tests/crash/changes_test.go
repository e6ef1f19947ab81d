package crash

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const (
	// window is how many batches of an idempotent producer are under way at a time.
	window = 4
	// kindsOfChange are growth, another pipeline, another derivation, another flush mode.
	kindsOfChange = 4
	// mostPartitions is how far topics grow.
	mostPartitions = 6
	// mostSwitches is how often the pipeline is switched between two kills: a batch that is routed in part must find
	// its version among those that are kept.
	mostSwitches = 3
	// worldRounds is how many kills a broker's data sees before another begins with nothing: each check reads all
	// of it.
	worldRounds = 10
)

// pipelined is an idempotent producer that has several batches under way. It lives through all rounds.
type pipelined struct {
	number int
	place  Place
	rng    *rand.Rand
	ledger *Ledger

	id       client.ProducerID
	sequence int32
	sent     int
	pending  []sentBatch // not acknowledged, oldest first
}

// sentBatch is a batch that was sent, perhaps more than once.
type sentBatch struct {
	body   []byte
	values []string
}

// run sends until ctx ends or the broker is gone.
func (p *pipelined) run(ctx context.Context, t *testing.T, c *client.Client) {
	for ctx.Err() == nil {
		for len(p.pending) < window {
			p.pending = append(p.pending, p.next(t))
		}
		errs := make([]error, len(p.pending))
		var group sync.WaitGroup
		for i, b := range p.pending {
			group.Go(func() { errs[i] = p.send(ctx, c, b) })
		}
		group.Wait()
		var rest []sentBatch
		for i, err := range errs {
			if err == nil {
				continue
			}
			rest = append(rest, p.pending[i])
			if gone, fault := judge(ctx, err); fault {
				t.Errorf("sender %d: %v", p.number, err)
				return
			} else if gone {
				p.pending = append(rest, p.pending[i+1:]...) // those of them that are acknowledged are repeated
				return
			}
		}
		p.pending = rest
	}
}

// judge says whether a failed request shows that the broker is gone, and whether it should not have failed.
func judge(ctx context.Context, err error) (gone, fault bool) {
	var unheard *client.ConnError
	var refusal *client.Error
	switch {
	case ctx.Err() != nil:
		return true, false
	case errors.As(err, &unheard):
		return !unheard.Sent, false
	case errors.As(err, &refusal) && (refusal.Retriable || client.IsCode(err, errcode.OutOfOrderSequence)):
		return false, false // a batch that overtakes another, or follows one that failed, is sent again
	}
	return true, true
}

func (p *pipelined) next(t *testing.T) sentBatch {
	values := fates(p.rng, p.place.Topic, p.number, &p.sent, p.ledger)
	o := recordtest.Sequence(p.id.ID, p.id.Epoch, p.sequence)
	o.Codec = record.Codec(p.number % 5)
	p.sequence += int32(len(values))
	return sentBatch{body: encodeValues(t, p.rng, o, values), values: values}
}

// fates makes values and enters them into the ledger: their first byte says to one version of a module, and their
// second to the other, whether the record is kept or routed.
func fates(rng *rand.Rand, topic string, sender int, sent *int, ledger *Ledger) []string {
	values := make([]string, 1+rng.IntN(8))
	for i := range values {
		values[i] = fmt.Sprintf("%c%c %d/%08d", "kx"[rng.IntN(2)], "kx"[rng.IntN(2)], sender, *sent)
		ledger.Try(topic, values[i], sender, *sent)
		*sent++
	}
	return values
}

func encodeValues(t *testing.T, rng *rand.Rand, o record.BuilderOptions, values []string) []byte {
	records := recordtest.Values(values...)
	for i := range records {
		if rng.IntN(8) > 0 {
			records[i].Key = fmt.Append(nil, rng.IntN(100))
		}
	}
	return recordtest.Build(t, o, records...)
}

func (p *pipelined) send(ctx context.Context, c *client.Client, b sentBatch) error {
	res, err := c.ProduceBatches(ctx, p.place.Topic, p.place.Partition, b.body)
	if err == nil {
		err = res.Err()
	}
	if err != nil {
		return err
	}
	for i, value := range b.values {
		p.ledger.Acknowledge(value)
		if base := res.Partitions[0].BaseOffset; base >= 0 && p.place.Topic != In {
			p.ledger.Told(value, p.place, base+int64(i))
		}
	}
	return nil
}

// byKey sends records that are split by key, each once, whatever becomes of them.
type byKey struct {
	number int
	topic  string
	rng    *rand.Rand
	ledger *Ledger
	sent   int
}

func (s *byKey) run(ctx context.Context, t *testing.T, c *client.Client) {
	for ctx.Err() == nil {
		values := fates(s.rng, s.topic, s.number, &s.sent, s.ledger)
		res, err := c.ProduceBatches(ctx, s.topic, client.AnyPartition, encodeValues(t, s.rng, record.BuilderOptions{}, values))
		if err == nil {
			err = res.Err()
		}
		if err == nil {
			for _, value := range values {
				s.ledger.Acknowledge(value)
			}
			continue
		}
		if gone, fault := judge(ctx, err); fault {
			t.Errorf("sender %d: %v", s.number, err)
			return
		} else if gone {
			return
		}
	}
}

// figures are what a loop has done.
type figures struct {
	kills, duringStart, grown, pipelines, derivations, flushes, tried, acknowledged int
}

// changing is a broker whose topics grow, and whose pipeline and derivation are replaced, under load.
type changing struct {
	t       *testing.T
	rng     *rand.Rand
	broker  *harness.Broker
	ledger  *Ledger
	senders []interface {
		run(ctx context.Context, t *testing.T, c *client.Client)
	}
	partitions map[string]int32
	version    int // of pipelines and derivations, so that each is another
	rounds     int
	figures    figures
}

func newChanging(t *testing.T, rng *rand.Rand) *changing {
	t.Helper()
	w := &changing{
		t: t, rng: rng, ledger: NewLedger(), partitions: map[string]int32{},
		broker: harness.Start(t, harness.Options{Args: []string{"--maintain-every", "150ms"}}),
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c := w.broker.Client(t)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{In, Other, Plain, Derived, Short} {
		config := map[string]string{"segment.bytes": "65536", "retention.ms": "-1", "flush": w.someFlush()}
		if name == Short {
			config["retention.bytes"] = "200000"
		}
		w.partitions[name] = 2
		_, err := c.CreateTopic(ctx, client.TopicSpec{Name: name, Partitions: 2, Config: config})
		check(err)
	}
	for at, name := range []string{"first", "second"} {
		_, err := c.PutModule(ctx, name, wasmtest.Commands(at))
		check(err)
	}
	check(w.setPipeline(ctx, c))
	check(w.setDerivation(ctx, c))
	for i := range 14 {
		own := rand.New(rand.NewPCG(rng.Uint64(), 0))
		topic := []string{In, Plain}[i%2]
		switch {
		case i < 4:
			w.senders = append(w.senders, &byKey{number: i, topic: topic, rng: own, ledger: w.ledger})
			continue
		case i >= 12:
			topic = Short
		}
		id, err := c.AllocateProducerID(ctx)
		check(err)
		w.ledger.Ordered(i)
		w.senders = append(w.senders, &pipelined{
			number: i, place: Place{topic, int32(i / 2 % 2)}, rng: own, ledger: w.ledger, id: id,
		})
	}
	return w
}

func (w *changing) someFlush() string { return []string{"fsync", "relaxed"}[w.rng.IntN(2)] }

// stage is one that no version had before.
func (w *changing) stage() []client.Stage {
	w.version++
	return []client.Stage{{Module: []string{"first", "second"}[w.rng.IntN(2)], Config: fmt.Appendf(nil, `{"version":%d}`, w.version)}}
}

func (w *changing) setPipeline(ctx context.Context, c *client.Client) error {
	_, err := c.SetPipeline(ctx, In, w.stage())
	return err
}

func (w *changing) setDerivation(ctx context.Context, c *client.Client) error {
	_, err := c.PutDerivation(ctx, "changing", client.DerivationSpec{Topic: Plain, Output: Derived, StartFrom: client.Earliest, Stages: w.stage()})
	return err
}

// change makes changes until ctx ends or the broker is gone. The first is of a kind that rounds take in turn, so that
// every kind is made however slow the machine is; made is called when it is, and at the end.
func (w *changing) change(ctx context.Context, c *client.Client, made func()) {
	defer made()
	switches := 0
	next := w.rounds % kindsOfChange
	for ctx.Err() == nil {
		kind := next
		next = w.rng.IntN(kindsOfChange)
		var err error
		var count *int
		switch name := []string{In, Other, Plain, Derived}[w.rng.IntN(4)]; kind {
		case 0:
			if w.partitions[name] == mostPartitions {
				continue
			}
			count = &w.figures.grown
			// An attempt that was not answered may have been carried out: the next one asks for one more.
			w.partitions[name]++
			_, err = c.AlterTopic(ctx, name, client.TopicChange{Partitions: w.partitions[name]})
		case 1:
			if switches++; switches > mostSwitches {
				continue
			}
			count = &w.figures.pipelines
			if err = w.setPipeline(ctx, c); w.rng.IntN(6) == 0 && err == nil {
				err = c.DeletePipeline(ctx, In)
			}
		case 2:
			count = &w.figures.derivations
			err = w.setDerivation(ctx, c)
		case 3:
			count = &w.figures.flushes
			flush := w.someFlush()
			_, err = c.AlterTopic(ctx, name, client.TopicChange{Config: map[string]*string{"flush": &flush}})
		}
		if err == nil {
			*count++
			made()
		} else if gone, fault := judge(ctx, err); fault {
			w.t.Errorf("change: %v", err)
			return
		} else if gone {
			return
		} else {
			next = kind // it may succeed in a moment
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(w.rng.IntN(30)) * time.Millisecond):
		}
	}
}

// round lets everybody work until the broker is killed, and starts it again.
func (w *changing) round() {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	var group sync.WaitGroup
	for _, s := range w.senders {
		c := w.broker.ClientWith(w.t, client.Options{Retries: -1, Timeout: patience})
		group.Go(func() { s.run(ctx, w.t, c) })
	}
	changes := w.broker.ClientWith(w.t, client.Options{Retries: -1, Timeout: patience})
	after := time.Duration(50+w.rng.IntN(900)) * time.Millisecond
	made := make(chan struct{})
	group.Go(func() { w.change(ctx, changes, sync.OnceFunc(func() { close(made) })) })
	<-time.After(after)
	<-made
	w.rounds++
	w.broker.Kill(w.t)
	w.figures.kills++
	cancel()
	group.Wait()
	for w.rng.IntN(3) == 0 {
		w.broker = w.broker.Relaunch(w.t)
		<-time.After(time.Duration(w.rng.IntN(80)) * time.Millisecond)
		w.broker.Kill(w.t)
		w.figures.kills++
		w.figures.duringStart++
	}
	w.broker = w.broker.Restart(w.t)
}

// verify waits for the derivation, reads everything and compares it with the ledger.
func (w *changing) verify(when string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	c := w.broker.Client(w.t)
	w.awaitDerivation(ctx, c)
	state := State{}
	for name := range w.partitions {
		topic, err := c.Topic(ctx, name)
		if err != nil {
			w.t.Fatal(err)
		}
		w.partitions[name] = topic.Partitions
		for number := range topic.Partitions {
			state[Place{name, number}] = readAll(ctx, w.t, c, Place{name, number})
		}
	}
	for _, f := range w.ledger.Faults(state) {
		w.t.Errorf("%s: %s", when, f)
	}
	if w.t.Failed() {
		w.t.FailNow()
	}
}

// awaitDerivation waits until all that is in the source is derived.
func (w *changing) awaitDerivation(ctx context.Context, c *client.Client) {
	w.t.Helper()
	for {
		d, err := c.Derivation(ctx, "changing")
		if err != nil {
			w.t.Fatalf("wait for the derivation: %v", err)
		}
		lag := int64(0)
		for _, p := range d.Progress {
			lag += p.Lag
		}
		if topic, err := c.Topic(ctx, Plain); err == nil && lag == 0 && len(d.Progress) == int(topic.Partitions) {
			return
		}
	}
}

// readAll reads a partition from its start to its end.
func readAll(ctx context.Context, t *testing.T, c *client.Client, place Place) (l Log) {
	t.Helper()
	offset := client.Earliest
	for {
		res, err := c.FetchPartition(ctx, client.PartitionFetch{Topic: place.Topic, Partition: place.Partition, Offset: offset, MaxBytes: 4 << 20})
		if err != nil {
			t.Fatalf("read %v from %s: %v", place, offset, err)
		}
		p := res.Partitions[0]
		first := len(l.Batches) == 0
		l.add(t, p.Batches)
		if first && len(l.Batches) > 0 && l.Batches[0][0] <= p.LogStartOffset {
			l.Start = l.Batches[0][0]
		}
		done := p.NextOffset >= p.HighWatermark
		offset = strconv.FormatInt(p.NextOffset, 10)
		res.Release()
		if done {
			return l
		}
	}
}

// TestKillWhileEverythingChanges: idempotent producers with several batches under way, and others that are split by
// key, write to topics in fsync and relaxed mode that grow; a write pipeline routes by key and a derivation derives
// by key into topics that grow as well, and both are replaced; retention drops segments. The broker is killed over
// and over, also while it starts. Nothing that was acknowledged is lost, and nothing is there or derived twice.
func TestKillWhileEverythingChanges(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	seed := setting(t, seedVariable, rand.Uint64())
	rounds := setting(t, roundsVariable, 5)
	t.Logf("seed: %s=%d", seedVariable, seed)
	rng := rand.New(rand.NewPCG(seed, 7))
	var total figures
	for round := uint64(0); round < rounds; {
		w := newChanging(t, rng)
		for range min(worldRounds, rounds-round) {
			w.round()
			w.verify("round " + strconv.FormatUint(round, 10))
			round++
		}
		w.broker.Stop(t)
		w.figures.tried, w.figures.acknowledged = w.ledger.Size()
		total.add(w.figures)
	}
	t.Logf("%d kills, %d of them during a start; partitions added %d times, pipelines switched %d times, derivations %d times, "+
		"flush modes %d times; %d records sent, %d acknowledged, none lost, none twice",
		total.kills, total.duringStart, total.grown, total.pipelines, total.derivations, total.flushes, total.tried, total.acknowledged)
	if total.acknowledged == 0 || total.grown == 0 || total.pipelines == 0 || total.derivations == 0 {
		t.Errorf("the test tests too little: %+v", total)
	}
}

func (f *figures) add(g figures) {
	f.kills += g.kills
	f.duringStart += g.duringStart
	f.grown += g.grown
	f.pipelines += g.pipelines
	f.derivations += g.derivations
	f.flushes += g.flushes
	f.tried += g.tried
	f.acknowledged += g.acknowledged
}
