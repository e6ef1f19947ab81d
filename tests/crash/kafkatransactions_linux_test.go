package crash

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/wasmill/wasmill/tests/harness"
)

// generations are the two transaction protocols. Producers of the first keep their epoch.
var generations = []string{"kip98", "kip890"}

// kafkaAddress is where the broker with an HTTP address serves Kafka clients.
func kafkaAddress(url string) string {
	return strings.TrimSuffix(strings.TrimPrefix(url, "http://"), "8640") + "8642"
}

// TestKafkaTransactionFaults is TestTransactionFaults with Kafka clients of both generations.
func TestKafkaTransactionFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	seed := setting(t, seedVariable, rand.Uint64())
	t.Logf("seed: %s=%d", seedVariable, seed)
	f := newFleet(t, seed, 3, "")
	x := kafkaTransfers{transfers: newTransfers(t, f.urls[:3]...)}
	for _, url := range f.urls[:3] {
		x.seeds = append(x.seeds, kafkaAddress(url))
	}
	var writers, members []func()
	for _, g := range generations {
		writers = append(writers, x.run("writer-"+g+"-0", x.write), x.run("writer-"+g+"-1", x.write))
		members = append(members, x.run("copier-"+g, x.copy))
	}
	end := time.Now().Add(time.Duration(setting(t, secondsVariable, 10)) * time.Second)
	for ; time.Now().Before(end); f.wait(time.Second) {
		for _, g := range generations { // each fault is to meet transactions
			before := x.committedBy(g)
			f.until(g+" producers commit", func() bool { return x.committedBy(g) > before+5 })
		}
		if f.fail(); f.rng.IntN(2) == 0 {
			f.done["members died"]++
			i := f.rng.IntN(len(members))
			members[i]()
			members[i] = x.run("copier-"+generations[i], x.copy)
		}
	}
	for _, kill := range writers {
		kill()
	}
	f.heal()
	f.until("the writers' transactions are over", func() bool { return x.settled("writer") })
	in := x.read(booked)
	f.until("everything is copied", func() bool { return total(x.read(copied)) >= total(in) })
	for _, kill := range members {
		kill()
	}
	f.until("all transactions are over", func() bool { return x.settled("") })
	t.Logf("%v, transfers: %v, committed in a kept epoch: %d", f.done, x.tally(), x.committedBy(generations[0]))
	faults := transferFaults(x.told, x.read(booked), x.read(copied))
	for _, fault := range faults[:min(len(faults), 20)] {
		t.Error(fault)
	}
}

func total(counts map[string]int) (n int) {
	for _, count := range counts {
		n += count
	}
	return n
}

// kafkaTransfers makes and copies transfers with Kafka clients.
type kafkaTransfers struct {
	*transfers
	seeds []string
}

func (x kafkaTransfers) committedBy(generation string) (n int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for name, outcome := range x.told {
		if outcome == toldCommitted && strings.Contains(name, generation) {
			n++
		}
	}
	return n
}

// options are those of a client in the generation that its id names. The end of ctx silences it.
func (x kafkaTransfers) options(ctx context.Context, id string) []kgo.Opt {
	options := []kgo.Opt{
		kgo.WithContext(ctx), kgo.SeedBrokers(x.seeds...), kgo.TransactionalID(id), kgo.TransactionTimeout(3 * time.Second),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }), kgo.AlwaysRetryEOF(),
	}
	if strings.Contains(id, generations[0]) {
		options = append(options, kgo.MaxVersions(kversion.V3_5_0()))
	}
	return options
}

// run repeats work, each time as a new client, until kill is called.
func (x kafkaTransfers) run(id string, work func(context.Context, string) error) (kill func()) {
	ctx, cancel := context.WithCancel(x.t.Context())
	var ended sync.WaitGroup
	ended.Go(func() {
		for ctx.Err() == nil {
			if err := work(ctx, id); errors.Is(err, kerr.OutOfOrderSequenceNumber) || errors.Is(err, kerr.UnknownServerError) {
				x.t.Errorf("%s: %v", id, err) // no fault explains these
			}
		}
	})
	kill = sync.OnceFunc(func() {
		cancel()
		ended.Wait()
	})
	x.t.Cleanup(kill)
	return kill
}

// write makes transfers until one fails. It calls some off, and in the middle of some it becomes a zombie.
func (x kafkaTransfers) write(ctx context.Context, id string) error {
	c, err := kgo.NewClient(x.options(ctx, id)...)
	if err != nil {
		return err
	}
	defer c.Close()
	for err = c.Ping(ctx); err == nil; {
		zombie := false
		err = x.book(ctx, c, fmt.Sprintf("%s/%x", id, rand.Uint64()), func() kgo.TransactionEndTry {
			n := rand.IntN(30)
			zombie = n == 29 && x.fence(ctx, id) == nil
			return n >= 6
		})
		if zombie && err == nil {
			x.t.Errorf("%s has committed after it was fenced", id)
		}
	}
	return err
}

func (x kafkaTransfers) fence(ctx context.Context, id string) error {
	c, err := kgo.NewClient(x.options(ctx, id)...)
	if err != nil {
		return err
	}
	defer c.Close()
	_, _, err = c.ProducerID(ctx)
	return err
}

// produceUntilDone is ProduceSync that returns when ctx ends. ProduceSync can wait forever for a request that was
// queued when the context of the client was canceled.
func produceUntilDone(ctx context.Context, c *kgo.Client, records ...*kgo.Record) error {
	result := make(chan error, 1)
	go func() { result <- c.ProduceSync(ctx, records...).FirstErr() }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// book makes a transfer. decide is called when all legs but the last are written.
func (x kafkaTransfers) book(ctx context.Context, c *kgo.Client, name string, decide func() kgo.TransactionEndTry) error {
	outcome, end := toldAborted, kgo.TryAbort
	defer func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.told[name] = outcome
	}()
	err := c.BeginTransaction()
	for leg := int32(0); leg < legs && err == nil; leg++ {
		if leg == legs-1 {
			end = decide()
		}
		err = produceUntilDone(ctx, c, &kgo.Record{Topic: booked, Partition: leg, Value: []byte(name)})
	}
	if err != nil {
		return err
	}
	err = c.EndTransaction(ctx, end)
	switch {
	case end == kgo.TryAbort || errors.Is(err, kerr.TransactionAbortable):
	case err == nil:
		outcome = toldCommitted
	default:
		outcome = toldNothing
	}
	return err
}

func (x kafkaTransfers) copy(ctx context.Context, id string) error {
	s, err := kgo.NewGroupTransactSession(append(x.options(ctx, id),
		kgo.ConsumerGroup(copiers), kgo.ConsumeTopics(booked), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(500*time.Millisecond), kgo.FetchMaxWait(500*time.Millisecond))...)
	if err != nil {
		return err
	}
	defer s.Close()
	for err = s.Client().Ping(ctx); err == nil && ctx.Err() == nil; {
		var copies []*kgo.Record
		for r := range s.PollRecords(ctx, 50).RecordsAll() {
			copies = append(copies, &kgo.Record{Topic: copied, Partition: rand.Int32N(legs), Value: r.Value})
		}
		if err = s.Begin(); err == nil {
			err = produceUntilDone(ctx, s.Client(), copies...)
		}
		if err == nil {
			_, err = s.End(ctx, rand.IntN(10) > 0)
		}
	}
	return err
}

// repeatsMarkers has the previous commit marker arrive again after a transaction's first write, with a serial.
func repeatsMarkers(serial string) harness.Change {
	return harness.Change{
		File: "core/broker/internal/coordination/txnparticipants.go",
		Old:  "	return p.Append(ctx, a)\n",
		New: `	done, err = p.Append(ctx, a)
	if a.Serial > 0 {
		late := record.Numbered{Transaction: record.Batch(a.Data).Transaction(), Serial: ` + serial + `}
		_, _ = p.Append(ctx, partition.Append{Data: record.Marker{Of: late, Commit: true, KeepsEpoch: true}.Batch(1)})
	}
	return done, err
`,
	}
}

// TestLateMarkerIsCaught shows that a late marker is harmless, and that the checker notices one that is taken for the
// next transaction's.
func TestLateMarkerIsCaught(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	for binary, sound := range map[string]bool{
		harness.Variant(t, repeatsMarkers("a.Serial - 1")): true, harness.Variant(t, repeatsMarkers("a.Serial")): false,
	} {
		b := harness.Start(t, harness.Options{Binary: binary})
		x := kafkaTransfers{transfers: newTransfers(t, b.URL), seeds: []string{b.Kafka}}
		c, err := kgo.NewClient(append(x.options(t.Context(), generations[0]), kgo.TransactionTimeout(time.Minute))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
			if err := x.book(t.Context(), c, fmt.Sprint(i), func() kgo.TransactionEndTry { return end }); err != nil {
				t.Fatal(err)
			}
		}
		in := x.read(booked)
		if faults := transferFaults(x.told, in, in); (faults == nil) != sound {
			t.Errorf("sound: %t, faults: %q", sound, faults)
		}
	}
}
