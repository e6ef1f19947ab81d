package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const (
	chainPartitions = 4
	tableKeys       = 20
)

// load keeps a cluster busy in ways that a torn backup would break:
//
//   - It writes 0, 1, 2 ... to the partitions of chain in turn, each after the previous one was acknowledged.
//   - A derivation copies chain to derived, and one with state counts its keys.
//   - Transactions copy chain to left and right, and commit the group's offsets.
//   - A queue worker acknowledges the records of chain.
//   - It writes each offset of table and of short as that record's value. One is compacted, the other has retention.
type load struct {
	written atomic.Int64 // acknowledged records of chain
	acked   sync.Map     // values that the queue worker has acknowledged
	stop    func()
}

func startLoad(t *testing.T, c *client.Client) *load {
	t.Helper()
	create := func(name string, partitions int32, config map[string]string) {
		harness.CreateTopic(t, c, client.TopicSpec{Name: name, Partitions: partitions, Config: config})
	}
	create("chain", chainPartitions, nil)
	create("derived", chainPartitions, nil)
	create("left", 1, nil)
	create("right", 1, nil)
	create("table", 1, map[string]string{
		"cleanup.policy": "compact", "segment.bytes": "65536", "min.compaction.lag.ms": "0",
		"min.cleanable.dirty.ratio": "0.1",
	})
	create("short", 1, map[string]string{"retention.bytes": "131072", "segment.bytes": "65536"})
	must(c.PutModule(t.Context(), "keep", wasmtest.Commands(0)))(t)
	must(c.PutDerivation(t.Context(), "copy", client.DerivationSpec{
		Topic: "chain", Output: "derived", StartFrom: client.Earliest, Stages: []client.Stage{{Module: "keep"}},
	}))(t)
	must(c.PutQueue(t.Context(), "work", client.QueueSpec{Topic: "chain", Start: "earliest", LeaseMS: 1000}))(t)
	startCounting(t, c)

	l := new(load)
	l.stop = inBackground(t,
		func(ctx context.Context) error { return sequence(ctx, c, "chain", chainPartitions, &l.written) },
		func(ctx context.Context) error { return sequence(ctx, c, "table", 1, new(atomic.Int64)) },
		func(ctx context.Context) error { return sequence(ctx, c, "short", 1, new(atomic.Int64)) },
		func(ctx context.Context) error { return process(ctx, c) },
		func(ctx context.Context) error { return work(ctx, c, &l.acked) },
	)
	return l
}

// inBackground runs functions until stop is called or the test ends.
func inBackground(t *testing.T, all ...func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, f := range all {
		running.Go(func() {
			if err := f(ctx); ctx.Err() == nil {
				t.Errorf("the load ended: %v", err)
			}
		})
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func sequence(ctx context.Context, c *client.Client, topic string, partitions int64, n *atomic.Int64) error {
	p, err := client.NewProducer(ctx, c, client.ProducerOptions{Topic: topic})
	if err != nil {
		return err
	}
	defer p.Close(ctx)
	for ; ; n.Add(1) {
		r := client.Record{Key: fmt.Append(nil, n.Load()%tableKeys), Value: fmt.Append(nil, n.Load())}
		if partitions == 1 {
			r.Value = append(r.Value, strings.Repeat(" ", 8<<10)...)
		}
		acked := make(chan error, 1)
		if err := p.SendTo(ctx, int32(n.Load()%partitions), r, func(r client.Report) { acked <- r.Err }); err != nil {
			return err
		}
		if err := errors.Join(p.Flush(ctx), ctx.Err()); err != nil {
			return err
		}
		if err := <-acked; err != nil {
			return err
		}
	}
}

func process(ctx context.Context, c *client.Client) error {
	for ctx.Err() == nil { // a restored cluster may not be ready yet
		p, err := client.NewTransactionalProducer(ctx, c, client.TransactionOptions{ID: "copier"})
		if err != nil {
			continue
		}
		g, err := client.JoinGroup(ctx, c, client.GroupOptions{
			Group: "copier", Member: "only", Topics: []string{"chain"}, Start: "earliest", Wait: 200 * time.Millisecond,
		})
		if err != nil {
			continue
		}
		return p.Process(ctx, g, func(tx *client.Transaction, r *client.ConsumedRecord) error {
			copied := client.Record{Value: r.Value}
			return errors.Join(tx.Send(ctx, "left", copied), tx.Send(ctx, "right", copied))
		})
	}
	return nil
}

// work acknowledges records. It stores false for a value when it is delivered, and true when it was acknowledged.
func work(ctx context.Context, c *client.Client, acked *sync.Map) error {
	for ctx.Err() == nil {
		deliveries, _ := c.Receive(ctx, "work", client.ReceiveOptions{MaxRecords: 100, Wait: 200 * time.Millisecond})
		var receipts []string
		for _, d := range deliveries {
			acked.Store(number(d.Value), false)
			receipts = append(receipts, d.Receipt)
		}
		if len(receipts) > 0 && c.Ack(ctx, "work", receipts...) == nil {
			for _, d := range deliveries {
				acked.Store(number(d.Value), true)
			}
		}
	}
	return nil
}

func number(value []byte) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(string(value)), 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// taken is a backup, and what the load knew before it began and after it ended.
type taken struct {
	report
	written              int64
	ackedBefore, maybeAt map[int64]bool
}

func (l *load) backUp(t *testing.T, through *harness.Broker, location string) taken {
	t.Helper()
	goal := l.written.Load() + 30
	harness.Eventually(t, patience, func(context.Context) error {
		if n := l.written.Load(); n < goal {
			return fmt.Errorf("only %d records were written", n)
		}
		return nil
	})
	b := taken{written: l.written.Load(), ackedBefore: map[int64]bool{}, maybeAt: map[int64]bool{}}
	l.acked.Range(func(n, acked any) bool { b.ackedBefore[n.(int64)] = acked.(bool); return true })
	b.report = wasmill(t, nil, "backup", "create", location, "--server", through.URL)
	l.acked.Range(func(n, _ any) bool { b.maybeAt[n.(int64)] = true; return true })
	return b
}

// holdsCount fails unless a topic holds each number below some count once.
func holdsCount(ctx context.Context, t *testing.T, c *client.Client, topic string, partitions int32) (int64, error) {
	t.Helper()
	var all []int64
	for p := range partitions {
		d, err := read(ctx, t, c, topic, p)
		if err != nil {
			return 0, err
		}
		for _, r := range d.records {
			all = append(all, number(r.Value))
		}
	}
	slices.Sort(all)
	for i, n := range all {
		if n != int64(i) {
			return 0, fmt.Errorf("%w: %s has %d where %d belongs", errTorn, topic, n, i)
		}
	}
	return int64(len(all)), nil
}

var errTorn = errors.New("the backup is torn")

// check resumes the load's consumers on a restored cluster and compares the results with chain.
func (b taken) check(t *testing.T, original, c *client.Client) {
	t.Helper()
	var count int64
	for p := range int32(chainPartitions) {
		want, got := mustRead(t, original, "chain", p).records, mustRead(t, c, "chain", p).records
		if !slices.EqualFunc(want[:min(len(want), len(got))], got, sameRecord) {
			t.Fatalf("chain/%d differs from the original", p)
		}
	}
	if count = must(holdsCount(t.Context(), t, c, "chain", chainPartitions))(t); count < b.written {
		t.Fatalf("chain has %d records, but %d were acknowledged before the backup", count, b.written)
	}
	var delivered sync.Map
	defer inBackground(t,
		func(ctx context.Context) error { return process(ctx, c) },
		func(ctx context.Context) error { return work(ctx, c, &delivered) },
	)()
	for topic, partitions := range map[string]int32{"derived": chainPartitions, "left": 1, "right": 1} {
		harness.Eventually(t, patience, func(ctx context.Context) error {
			n, err := holdsCount(ctx, t, c, topic, partitions)
			if err == nil && n != count {
				err = fmt.Errorf("%s has %d records, chain has %d", topic, n, count)
			}
			return err
		})
	}
	harness.Eventually(t, patience, func(ctx context.Context) error {
		q, err := c.Queue(ctx, "work")
		g, groupErr := c.Group(ctx, "copier")
		if err = errors.Join(err, groupErr); err == nil && (q.Backlog.Total > 0 || g.Lag > 0) {
			err = fmt.Errorf("backlog %+v, lag %d", q.Backlog, g.Lag)
		}
		return err
	})
	if n := must(holdsCount(t.Context(), t, c, "left", 1))(t); n != count {
		t.Errorf("left has %d records once the group has caught up, chain has %d", n, count)
	}
	for n := range count {
		if _, again := delivered.Load(n); again && b.ackedBefore[n] || !again && !b.maybeAt[n] {
			t.Errorf("record %d: delivered after the restore %v, acknowledged before the backup %v", n, again, b.ackedBefore[n])
		}
	}
	checkLogs(t, c)
	checkCounting(t, c, count)
}

// checkLogs checks table and short, whose values are their offsets.
func checkLogs(t *testing.T, c *client.Client) {
	t.Helper()
	table, short := mustRead(t, c, "table", 0), mustRead(t, c, "short", 0)
	for _, r := range slices.Concat(table.records, short.records) {
		if number(r.Value) != r.Offset {
			t.Fatalf("offset %d has the value %d", r.Offset, number(r.Value))
		}
	}
	if n := len(table.records); n < tableKeys || table.records[n-tableKeys].Offset != table.end-tableKeys {
		t.Errorf("table lacks the latest value of a key; it has %d records up to %d", n, table.end)
	}
	if table.start != 0 || int64(len(table.records)) == table.end {
		t.Errorf("table starts at %d and has %d of %d records; it should have gaps", table.start, len(table.records), table.end)
	}
	if short.start == 0 || int64(len(short.records)) != short.end-short.start {
		t.Errorf("short has %d records from %d to %d", len(short.records), short.start, short.end)
	}
}

func TestRestoreOfLoadedCluster(t *testing.T) {
	slow(t)
	o := harness.Options{Args: frequentMaintenance}
	brokers := harness.StartCluster(t, 3, o).Brokers
	original, location := brokers[0].Client(t), t.TempDir()
	l := startLoad(t, original)
	harness.Eventually(t, patience, func(ctx context.Context) error {
		table, err := read(ctx, t, original, "table", 0)
		short, shortErr := read(ctx, t, original, "short", 0)
		if err = errors.Join(err, shortErr); err == nil && (short.start == 0 || int64(len(table.records)) == table.end) {
			err = errors.New("no retention or no compaction yet")
		}
		return err
	})
	first, second := l.backUp(t, brokers[0], location), l.backUp(t, brokers[1], location)
	brokers[2].Kill(t)
	third := l.backUp(t, brokers[1], location)
	l.stop()

	t.Run("one broker that grows to three", func(t *testing.T) {
		alone := restoreOne(t, nil, o, location, "--backup", first.ID)
		internal := func(topic string) bool { return strings.HasPrefix(topic, "__") }
		harness.Eventually(t, patience, func(ctx context.Context) error { // internal topics shrink, and the others are a problem
			topics := must(alone.Client(t).Cluster(ctx))(t).UnderReplicatedTopics
			if !slices.Contains(topics, "chain") || slices.ContainsFunc(topics, internal) {
				return fmt.Errorf("under-replicated topics: %v", topics)
			}
			return nil
		})
		if r := harness.Run(t, nil, "status", "--server", alone.URL); r.Code != 1 || !strings.Contains(r.Stdout, "Add brokers") {
			t.Errorf("status exits with %d:\n%s", r.Code, r.Stdout)
		}
		grown := harness.Cluster{Brokers: []*harness.Broker{alone}, Options: o}
		grown.Grow(t, 3)
		c := grown.Brokers[1].Client(t)
		awaitReplicas(t, c, 3)
		if topic := must(c.Topic(t.Context(), "chain"))(t); topic.Replication != 3 {
			t.Errorf("the replication factor is %d", topic.Replication)
		}
		grown.Kill(t, 0) // the others have only what Raft sent them
		first.check(t, original, c)
	})
	t.Run("two brokers", func(t *testing.T) {
		restored, _ := restoreShares(t, 2, location, "--backup", second.ID)
		second.check(t, original, restored[0].Client(t))
	})
	t.Run("four brokers", func(t *testing.T) {
		restored, shares := restoreShares(t, 4, location)
		if slices.Max(shares) >= third.Partitions {
			t.Errorf("the brokers restored %v of %d partitions", shares, third.Partitions)
		}
		c := restored[3].Client(t)
		awaitReplicas(t, c, 4)
		third.check(t, original, c)
		if id := must(c.Cluster(t.Context()))(t).ClusterID; id == third.ClusterID {
			t.Error("the restored cluster has the original's id")
		}
	})
	fill(t, original, "short", 1) // the drills have not affected it
}

// Without the hold, a later partition has records whose predecessors an earlier one lacks.
func TestBackupWithoutHoldIsTorn(t *testing.T) {
	slow(t)
	b := harness.Start(t, harness.Options{Binary: harness.Variant(t, harness.Change{
		File: "core/broker/internal/backup/local.go",
		Old: "for at, h := range held.partitions {\n\t\tif c, err := h.Capture(holding); err == nil {\n" +
			"\t\t\tc.Outlive(s.files)\n\t\t\tcaptures[at] = c\n\t\t}\n\t\th.Release()",
		New: `for _, h := range held.partitions { h.Release() }
			for at, h := range held.partitions {
				time.Sleep(50 * time.Millisecond)
				if c, err := h.Capture(context.WithoutCancel(holding)); err == nil { c.Outlive(s.files); captures[at] = c }`,
	})})
	c, location, l := b.Client(t), t.TempDir(), new(load)
	harness.CreateTopic(t, c, client.TopicSpec{Name: "chain", Partitions: chainPartitions})
	inBackground(t, func(ctx context.Context) error { return sequence(ctx, c, "chain", chainPartitions, &l.written) })
	harness.Eventually(t, patience, func(ctx context.Context) error {
		l.backUp(t, b, location)
		restored := restoreOne(t, nil, harness.Options{}, location)
		defer restored.Stop(t)
		if _, err := holdsCount(ctx, t, restored.Client(t), "chain", chainPartitions); !errors.Is(err, errTorn) {
			return errors.Join(errors.New("no backup was torn"), err)
		}
		return nil
	})
}
