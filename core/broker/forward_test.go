package broker

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/raftstore/peer"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// wire connects brokers of one process, as their nodes would.
type wire struct {
	mu       sync.Mutex // covers the fields below
	handlers map[service]func(context.Context, raft.ServerID, []byte) ([]byte, error)
	calls    map[raft.ServerID]int // that each has got
	// lose is asked before a call, and after it with done; an error of it takes the place of the answer. May be nil.
	lose func(to raft.ServerID, done bool) error
}

// service is what a broker answers.
type service struct {
	at     raft.ServerID
	number uint8
}

// end is one broker's end of a wire.
type end struct {
	*wire
	id raft.ServerID
}

func newWire() *wire {
	return &wire{handlers: map[service]func(context.Context, raft.ServerID, []byte) ([]byte, error){}, calls: map[raft.ServerID]int{}}
}

func (w *wire) lost(to raft.ServerID, done bool) error {
	w.mu.Lock()
	lose := w.lose
	w.mu.Unlock()
	if lose == nil {
		return nil
	}
	return lose(to, done)
}

func (e end) Handle(number uint8, handler func(context.Context, raft.ServerID, []byte) ([]byte, error)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.handlers[service{e.id, number}] = handler
}

func (e end) Call(ctx context.Context, to raft.ServerID, number uint8, payload ...[]byte) ([]byte, error) {
	e.mu.Lock()
	handler := e.handlers[service{to, number}]
	e.calls[to]++
	e.mu.Unlock()
	if handler == nil || to == e.id {
		return nil, fmt.Errorf("call broker %s: %w", to, peer.ErrUnreachable)
	}
	if err := e.lost(to, false); err != nil {
		return nil, err
	}
	sent, cancel := context.WithCancel(ctx)
	answer, err := handler(sent, e.id, bytes.Join(payload, nil))
	answer = bytes.Clone(answer)
	cancel()
	if lost := e.lost(to, true); lost != nil {
		return nil, lost
	}
	if err != nil { // it comes as JSON
		text, _ := errcode.From(err).MarshalJSON()
		failure := new(errcode.Error)
		if err := json.Unmarshal(text, failure); err != nil {
			return nil, err
		}
		return nil, failure
	}
	return answer, nil
}

// wiredCluster is some brokers with the same metadata, each in a group of its own. Partition n of a topic is led by broker n,
// counted round.
type wiredCluster struct {
	*wire
	brokers []*Broker
	opened  map[string]*partition.Partition // by broker, topic and partition
}

func startCluster(t testing.TB, n int) *wiredCluster {
	t.Helper()
	c := &wiredCluster{wire: newWire(), opened: map[string]*partition.Partition{}}
	for i := range n {
		id := fmt.Sprint(i + 1)
		b := start(t, Options{BrokerID: id, Peers: end{c.wire, raft.ServerID(id)}})
		b.leaders.Version = func() uint64 { return 0 } // their versions say nothing about each other
		c.brokers = append(c.brokers, b)
	}
	return c
}

// each makes the same change of the metadata at all brokers.
func (c *wiredCluster) each(t testing.TB, change func(b *Broker) error) {
	t.Helper()
	for _, b := range c.brokers {
		if err := change(b); err != nil {
			t.Fatal(err)
		}
	}
}

func (c *wiredCluster) makeTopic(t testing.TB, name string, partitions int32) {
	t.Helper()
	c.each(t, func(b *Broker) error {
		_, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: name, Partitions: partitions})
		for number, p := range b.catalog.Table().Topics.Get(name).Now().Replicas {
			c.opened[fmt.Sprint(b.id, name, number)] = p
		}
		return err
	})
	for number := range partitions {
		c.lead(t, name, number, int(number)%len(c.brokers))
	}
}

// lead makes a broker lead a partition. The others know where it may be, and not where it is.
func (c *wiredCluster) lead(t testing.TB, name string, number int32, leader int) {
	t.Helper()
	for i, b := range c.brokers {
		var others []catalog.Remote
		for _, other := range c.brokers {
			if other != b {
				others = append(others, catalog.Remote{ID: other.id, HTTP: "broker-" + string(other.id)})
			}
		}
		at := catalog.Place{Others: catalog.NewOthers(others...)}
		if i == leader {
			at.Replica = c.opened[fmt.Sprint(b.id, name, number)]
		}
		t.Cleanup(move(t, b, name, number, at))
	}
}

// TestAnyBrokerServes: what is produced through one broker is written where its partition is led, and can be read through
// any other.
func TestAnyBrokerServes(t *testing.T) {
	c := startCluster(t, 3)
	c.makeTopic(t, "orders", 3)
	for i, b := range c.brokers {
		for number := range int32(3) {
			got := put(t, b, "orders", number, fmt.Sprint("from ", i, " to ", number))
			want := ProducedPartition{Partition: number, BaseOffset: int64(i), Count: 1, Sent: SentRecords{Count: 1}}
			if leader := c.brokers[number]; leader != b {
				want.Leader = "broker-" + string(leader.id)
			}
			if !reflect.DeepEqual(got.Partitions, []ProducedPartition{want}) {
				t.Errorf("%+v, want %+v", got.Partitions, want)
			}
		}
	}
	for _, b := range c.brokers {
		for number := range int32(3) {
			got, err := fetchOne(t, b, "orders", number)
			if want := []string{fmt.Sprint("from 0 to ", number), fmt.Sprint("from 1 to ", number), fmt.Sprint("from 2 to ", number)}; err != nil || !slices.Equal(got, want) {
				t.Errorf("%q, %v, want %q", got, err, want)
			}
			if at, err := b.ResolveOffset(t.Context(), "orders", number, OffsetSpec{At: OffsetLatest}); at != 3 || err != nil {
				t.Errorf("the end is %d, %v", at, err)
			}
		}
	}
}

// TestSameAnswerFromAnyBroker: a request has the same outcome at a broker that leads none of its partitions, at one that
// leads some, and at one that is alone: offsets, verdicts of the pipeline, and what was routed.
func TestSameAnswerFromAnyBroker(t *testing.T) {
	spread := startCluster(t, 3)
	alone := startCluster(t, 1)
	for _, c := range []*wiredCluster{spread, alone} {
		c.makeTopic(t, "plain", 4)
		c.makeTopic(t, "filtered", 4)
		c.makeTopic(t, wasmtest.CommandTopic, 3)
		c.each(t, func(b *Broker) error {
			giveOutIDs(t, b)
			_, _, err := b.SetPipeline(t.Context(), "filtered", api.PipelineSpec{Stages: pushCommands(t, b)}, nil)
			return err
		})
	}
	values := []string{"k1", "d2", "r3", "k4", "x5", "c6", "k7", "e8", "d9", "k10", "k11"}
	records := make([]record.Record, len(values))
	for i, v := range values {
		records[i] = record.Record{Timestamp: time.Now().UnixMilli(), Key: fmt.Append(nil, "key", i), Value: []byte(v)}
	}
	inputs := func(partition int32) (in []InputRecord) {
		for _, r := range records {
			in = append(in, InputRecord{Record: r, Partition: partition})
		}
		return in
	}
	batch := recordtest.Build(t, record.BuilderOptions{Codec: record.CodecZstd}, records...)
	sequence := int32(0)
	requests := map[string]func(b *Broker, topic string) (*ProduceResult, error){
		"batches by key": func(b *Broker, topic string) (*ProduceResult, error) {
			return b.ProduceBatches(t.Context(), topic, AnyPartition, bytes.Clone(batch))
		},
		"batches for a partition": func(b *Broker, topic string) (*ProduceResult, error) {
			return b.ProduceBatches(t.Context(), topic, 2, slices.Concat(batch, batch))
		},
		"records": func(b *Broker, topic string) (*ProduceResult, error) {
			return b.ProduceRecords(t.Context(), topic, inputs(AnyPartition))
		},
		"records for a partition": func(b *Broker, topic string) (*ProduceResult, error) {
			return b.ProduceRecords(t.Context(), topic, inputs(1))
		},
		"an idempotent producer": func(b *Broker, topic string) (*ProduceResult, error) {
			return b.ProduceBatches(t.Context(), topic, 1, recordtest.Build(t, recordtest.Sequence(7, 0, sequence), records...))
		},
		"with a key": func(b *Broker, topic string) (*ProduceResult, error) {
			return b.ProduceOnce(t.Context(), topic, fmt.Sprint("key", sequence), inputs(AnyPartition))
		},
	}
	for _, topic := range []string{"plain", "filtered"} {
		sequence = 0
		for i, b := range spread.brokers {
			for _, name := range slices.Sorted(maps.Keys(requests)) {
				want, err := requests[name](alone.brokers[0], topic)
				if err != nil {
					t.Fatal(err)
				}
				got, err := requests[name](b, topic)
				if err != nil || outcomeOf(got) != outcomeOf(want) {
					t.Errorf("%s to %s through broker %d: %v\n%s\nwant\n%s", name, topic, i+1, err, outcomeOf(got), outcomeOf(want))
				}
			}
			sequence += int32(len(records))
		}
	}
	for _, topic := range []string{"plain", "filtered", wasmtest.CommandTopic} {
		for number := range int32(3) {
			want, _ := fetchOne(t, alone.brokers[0], topic, number)
			if got, err := fetchOne(t, spread.brokers[(number+1)%3], topic, number); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s/%d has %q, %v, want %q", topic, number, got, err, want)
			}
		}
	}
}

// outcomeOf is a result as text, whichever way it lists the records that were sent to a partition.
func outcomeOf(r *ProduceResult) string {
	if r == nil {
		return "nothing"
	}
	text := fmt.Sprintf("dropped %v, rejected %+v, routed %+v", r.Dropped, r.Rejected, r.Routed)
	for _, p := range r.Partitions {
		var sent []int
		for i := range p.Sent.Count {
			sent = append(sent, p.Sent.Number(i))
		}
		p.Sent, p.Leader = SentRecords{}, ""
		text += fmt.Sprintf("\n%+v of %v", p, sent)
	}
	return text
}

// TestKeyIsRefusedEverywhere: a key that came before with other records is refused by every broker, before anything is
// written.
func TestKeyIsRefusedEverywhere(t *testing.T) {
	c := startCluster(t, 3)
	c.makeTopic(t, "orders", 3)
	once := func(b *Broker, number int32, value string) (*ProduceResult, error) {
		return b.ProduceOnce(t.Context(), "orders", "key", []InputRecord{{Record: record.Record{Value: []byte(value)}, Partition: number}})
	}
	if _, err := once(c.brokers[0], 1, "a"); err != nil {
		t.Fatal(err)
	}
	for i, b := range c.brokers {
		if r, err := once(b, 1, "a"); err != nil || !r.Partitions[0].Duplicate {
			t.Errorf("repeated through broker %d: %+v, %v", i+1, r, err)
		}
		for number := range int32(3) {
			_, err := once(b, number, "b")
			wantCode(t, fmt.Sprintf("other records for partition %d through broker %d", number, i+1), err, errcode.IdempotencyKeyReused)
		}
	}
}

// TestLeaderMoves: requests find the leader wherever it is, and who has led before sends nobody astray for long.
func TestLeaderMoves(t *testing.T) {
	c := startCluster(t, 4)
	c.makeTopic(t, "orders", 1)
	for round := range 8 {
		leader := round * 3 % 4
		c.lead(t, "orders", 0, leader)
		for i, b := range c.brokers {
			if got := put(t, b, "orders", 0, "a"); got.Partitions[0].BaseOffset != int64(round/4*4+i) {
				t.Errorf("round %d, through broker %d: %+v", round, i+1, got.Partitions)
			}
		}
	}
}

// TestLostAnswers: a request whose answer is lost is repeated if that writes nothing twice; else the client is told.
// What has not arrived is always sent again.
func TestLostAnswers(t *testing.T) {
	c := startCluster(t, 2)
	c.makeTopic(t, "orders", 2)
	c.each(t, func(b *Broker) error { giveOutIDs(t, b); return nil })
	var loseBefore, loseAfter atomic.Int32
	c.lose = func(_ raft.ServerID, done bool) error {
		switch {
		case !done && loseBefore.Add(-1) >= 0:
			return peer.ErrUnreachable
		case done && loseAfter.Add(-1) >= 0:
			return peer.ErrUncertain
		}
		return nil
	}
	b := c.brokers[0]
	loseBefore.Store(2)
	put(t, b, "orders", 1, "a")
	loseAfter.Store(1)
	_, err := b.ProduceBatches(t.Context(), "orders", 1, recordtest.Batch(t, "b"))
	wantCode(t, "a plain batch whose answer is lost", err, errcode.RequestTimedOut)
	loseAfter.Store(2)
	idempotent := recordtest.Build(t, recordtest.Sequence(7, 0, 0), recordtest.Values("c")...)
	if r, err := b.ProduceBatches(t.Context(), "orders", 1, idempotent); err != nil || r.Partitions[0].BaseOffset != 2 {
		t.Errorf("an idempotent batch whose answer is lost: %+v, %v", r, err)
	}
	loseAfter.Store(2)
	if got, err := fetchOne(t, b, "orders", 1); err != nil || !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("%q, %v", got, err)
	}
}

// TestNoLeader: while a partition has no leader that can be reached, writes and reads of it fail in bounded time, and can
// be retried; the other partitions are served.
func TestNoLeader(t *testing.T) {
	c := startCluster(t, 3)
	c.makeTopic(t, "orders", 3)
	b := c.brokers[0]
	b.leaders.Wait = 50 * time.Millisecond
	c.lose = func(to raft.ServerID, _ bool) error {
		if to == "2" {
			return peer.ErrUnreachable
		}
		return nil
	}
	_, err := b.ProduceBatches(t.Context(), "orders", 1, recordtest.Batch(t, "a"))
	if e := wantCode(t, "produce", err, errcode.NotLeaderOrFollower); e.Fields["retry_after_ms"] == nil {
		t.Errorf("fields %v", e.Fields)
	}
	_, fetched := fetchOne(t, b, "orders", 1)
	wantCode(t, "fetch", fetched, errcode.NotLeaderOrFollower)
	put(t, b, "orders", 0, "a")
	put(t, b, "orders", 2, "a")
	info, err := b.Topic(t.Context(), "orders")
	if err != nil || info.State[2].HighWatermark != 1 || info.State[2].Leader != "3" || info.State[1].State != api.PartitionRemote {
		t.Errorf("described as %+v, %v", info, err)
	}
}

// TestFollowersAnswerReads: while a partition has no leader, what a broker has of it can be read there.
func TestFollowersAnswerReads(t *testing.T) {
	c := startCluster(t, 2)
	c.makeTopic(t, "orders", 2)
	b := c.brokers[0]
	b.leaders.Wait = 50 * time.Millisecond
	c.lead(t, "orders", 1, 0)
	put(t, b, "orders", 1, "a")
	c.lose = func(raft.ServerID, bool) error { return peer.ErrUnreachable }
	read := func(offset int64) ([]string, *errcode.Error) {
		t.Helper()
		req := FetchRequest{Partitions: []FetchPartition{{Topic: "orders", Partition: 1, Offset: offset}}}
		resp := &FetchResponse{Partitions: []FetchedPartition{{Err: errcode.New(errcode.NotLeaderOrFollower, "no leader")}}}
		resp = b.reader.FromFollowers(t.Context(), req, resp)
		defer resp.Release()
		return recordtest.ValuesOf(t, resp.Partitions[0].Batches), resp.Partitions[0].Err
	}
	if got, err := read(0); err != nil || !slices.Equal(got, []string{"a"}) {
		t.Errorf("%q, %v", got, err)
	}
	_, err := read(2)
	wantCode(t, "what the leader had and this broker has not", err, errcode.NotLeaderOrFollower)
	c.lead(t, "orders", 1, 1)
	_, err = read(0)
	wantCode(t, "without a replica here", err, errcode.NotLeaderOrFollower)
}

// TestFetchAcrossBrokers: a fetch of partitions that several brokers lead has what all of them have, and ends when one of
// them gets something.
func TestFetchAcrossBrokers(t *testing.T) {
	c := startCluster(t, 3)
	c.makeTopic(t, "orders", 3)
	c.each(t, func(b *Broker) error {
		_, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: pushCommands(t, b)}, nil)
		return err
	})
	b := c.brokers[0]
	request := func(topic string, offset int64) FetchRequest {
		req := FetchRequest{MinBytes: 1}
		for number := range int32(3) {
			req.Partitions = append(req.Partitions, FetchPartition{Topic: topic, Partition: number, Offset: offset})
		}
		return req
	}
	fetch := func(req FetchRequest) (values []string, resp *FetchResponse) {
		t.Helper()
		resp, err := b.Fetch(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Release()
		for i, p := range resp.Partitions {
			if p.Topic != req.Partitions[i].Topic || p.Partition != int32(i) {
				t.Errorf("answer %d is for %s/%d", i, p.Topic, p.Partition)
			}
			values = append(values, recordtest.ValuesOf(t, p.Batches)...)
		}
		return values, resp
	}
	for number := range int32(3) {
		put(t, b, "orders", number, fmt.Sprint("k", number), fmt.Sprint("d", number))
	}
	if got, _ := fetch(request("orders", 0)); !slices.Equal(got, []string{"k0", "d0", "k1", "d1", "k2", "d2"}) {
		t.Errorf("the topic has %q", got)
	}
	if got, _ := fetch(request("seen", 0)); !slices.Equal(got, []string{"k0", "k1", "k2"}) {
		t.Errorf("the view has %q", got)
	}
	for number := range int32(3) { // one of them gets something while the others wait
		req := request("orders", 0)
		req.Wait = time.Minute
		for i := range req.Partitions {
			req.Partitions[i].Offset = 2
			if int32(i) < number {
				req.Partitions[i].Offset++
			}
		}
		written := make(chan error, 1)
		go func() {
			_, err := c.brokers[1].ProduceBatches(t.Context(), "orders", number, recordtest.Batch(t, "late"))
			written <- err
		}()
		got, resp := fetch(req)
		if err := <-written; err != nil || !slices.Equal(got, []string{"late"}) {
			t.Errorf("waiting for partition %d: %q, %v", number, got, err)
		}
		for i, p := range resp.Partitions {
			if want := req.Partitions[i].Offset; p.Err != nil || int32(i) != number && (p.NextOffset != want || p.HighWatermark != want) {
				t.Errorf("partition %d, which got nothing: %+v", i, p)
			}
		}
	}
	req := request("orders", 3)
	req.Wait = time.Millisecond
	if got, resp := fetch(req); len(got) > 0 || resp.Partitions[2].HighWatermark != 3 {
		t.Errorf("at the end: %q, %+v", got, resp.Partitions)
	}
	_, resp := fetch(request("orders", 99))
	if e := wantCode(t, "past the end", resp.Partitions[1].Err, errcode.OffsetOutOfRange); e.Fields["high_watermark"] != int64(3) {
		t.Errorf("fields %v", e.Fields)
	}
	if held := b.reader.Answers.InUse(); held != 0 {
		t.Errorf("%d bytes are held for answers", held)
	}
}

// TestDeriveAcrossBrokers: a derivation writes to partitions that other brokers lead, exactly once although answers are lost.
func TestDeriveAcrossBrokers(t *testing.T) {
	c := startCluster(t, 2)
	c.makeTopic(t, "source", 1)
	c.makeTopic(t, "derived", 2)
	var calls atomic.Int32
	c.lose = func(_ raft.ServerID, done bool) error {
		switch calls.Add(1) % 7 {
		case 2, 3:
			if done {
				return peer.ErrUncertain
			}
			return peer.ErrUnreachable
		}
		return nil
	}
	b := c.brokers[0]
	spec := api.DerivationSpec{Topic: "source", Output: "derived", Stages: pushCommands(t, b)}
	if _, _, err := b.PutDerivation(t.Context(), "d", spec, nil); err != nil {
		t.Fatal(err)
	}
	const records = 200
	for i := range records / 10 {
		var some []record.Record
		for n := range 10 {
			some = append(some, record.Record{Timestamp: time.Now().UnixMilli(), Key: fmt.Append(nil, i*10+n), Value: fmt.Append(nil, "k", i*10+n)})
		}
		if _, err := b.ProduceBatches(t.Context(), "source", 0, recordtest.Build(t, record.BuilderOptions{}, some...)); err != nil {
			t.Fatal(err)
		}
	}
	var got []string
	next := [2]int64{}
	for len(got) < records {
		req := FetchRequest{MinBytes: 1, Wait: time.Minute}
		for number, offset := range next {
			req.Partitions = append(req.Partitions, FetchPartition{Topic: "derived", Partition: int32(number), Offset: offset})
		}
		resp, err := c.brokers[1].Fetch(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		for i, p := range resp.Partitions {
			got = append(got, recordtest.ValuesOf(t, p.Batches)...)
			next[i] = p.NextOffset
		}
		resp.Release()
	}
	slices.Sort(got)
	if distinct := slices.Compact(slices.Clone(got)); len(got) != records || len(distinct) != records {
		t.Errorf("%d records, %d of them different, want %d", len(got), len(distinct), records)
	}
}

// TestLeaderCeases: of a request under way, what this broker has not written when it ceases to lead is written by the next
// leader, and nothing else; without one the request fails for those batches alone.
func TestLeaderCeases(t *testing.T) {
	c := startCluster(t, 2)
	c.makeTopic(t, "orders", 2)
	b := c.brokers[0]
	b.leaders.Wait = 50 * time.Millisecond
	why := errcode.New(errcode.NotLeaderOrFollower, "this broker does not lead the group just now")
	goOn := func() *ProduceResult {
		t.Helper()
		r, err := b.writer.Open("orders")
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		batches, err := r.Check(t.Context(), 1, slices.Concat(recordtest.Batch(t, "a", "b"), recordtest.Batch(t, "c")))
		if err != nil {
			t.Fatal(err)
		}
		writes, err := r.Locate([]transform.Part{{Number: 1, Batches: batches}})
		if err != nil {
			t.Fatal(err)
		}
		r.WriteLater(t.Context(), writes[0], batches[1:], why)
		return &r.Out.Result
	}
	if got := goOn().Partitions; len(got) != 1 || got[0].Error != nil || got[0].Count != 1 || got[0].Sent.Number(0) != 2 {
		t.Errorf("%+v", got)
	}
	if got, err := fetchOne(t, c.brokers[1], "orders", 1); err != nil || !slices.Equal(got, []string{"c"}) {
		t.Errorf("%q, %v", got, err)
	}
	c.lose = func(raft.ServerID, bool) error { return peer.ErrUnreachable }
	if got := goOn().Partitions; len(got) != 1 || got[0].Error == nil || got[0].Error.Code != errcode.NotLeaderOrFollower {
		t.Errorf("without a leader: %+v", got)
	}
}
