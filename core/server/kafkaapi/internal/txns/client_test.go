package txns_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const transactionalID = "connect-my sink->a:b" // not a valid name over HTTP

var must = kafkatest.Must

// generation is a cluster whose clients speak one generation of the transaction protocol.
type generation struct {
	*kafkatest.Cluster
	t          *testing.T
	keepsEpoch bool
}

func inBothGenerations(t *testing.T, brokers int, test func(*testing.T, generation)) {
	t.Parallel()
	for name, keepsEpoch := range map[string]bool{"KIP-98": true, "KIP-890": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := generation{kafkatest.Start(t, kafkatest.Options{Brokers: brokers}), t, keepsEpoch}
			g.CreateTopic("orders", 2)
			test(t, g)
		})
	}
}

func (g generation) producer(options ...kgo.Opt) *kgo.Client {
	if g.keepsEpoch {
		options = append(options, kgo.MaxVersions(kversion.V3_5_0()))
	}
	c := g.Client(append(options, kgo.TransactionalID(transactionalID), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	must(g.t, c.Ping(g.t.Context())) // the client learns the broker's features
	return c
}

// begin writes values to the partitions of "orders" in turn, in a new transaction.
func (g generation) begin(c *kgo.Client, values ...string) error {
	if err := c.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for i, v := range values {
		records = append(records, &kgo.Record{Topic: "orders", Partition: int32(i % 2), Value: []byte(v)})
	}
	return c.ProduceSync(g.t.Context(), records...).FirstErr()
}

func (g generation) transact(c *kgo.Client, end kgo.TransactionEndTry, values ...string) {
	g.t.Helper()
	must(g.t, g.begin(c, values...))
	must(g.t, c.EndTransaction(g.t.Context(), end))
}

// shows reads a topic up to a record that it appends to each partition, and compares the sorted values.
func (g generation) shows(level kgo.IsolationLevel, topic string, want ...string) {
	g.t.Helper()
	c := g.Client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(level), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer c.Close()
	ctx, cancel := context.WithTimeout(g.t.Context(), 2*time.Minute)
	defer cancel()
	end := fmt.Sprint("_", time.Now().UnixNano())
	for number := range int32(2) {
		must(g.t, c.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: number, Value: []byte(end)}).FirstErr())
	}
	var got []string
	for ends := 0; ends < 2; {
		fetches := c.PollFetches(ctx)
		must(g.t, fetches.Err())
		for r := range fetches.RecordsAll() {
			if string(r.Value) == end {
				ends++
			} else if r.Value[0] != '_' {
				got = append(got, string(r.Value))
			}
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		g.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

func (g generation) awaitState(state string) {
	service := broker.NewTransactionService(g.Nodes[0].Broker)
	replicatest.Await(g.t, "the transaction is "+state, func() bool {
		s, err := service.Describe(g.Admin(), transactionalID)
		return err == nil && s.State == state
	})
}

func TestTransactionsInARow(t *testing.T) {
	inBothGenerations(t, 3, func(t *testing.T, g generation) {
		c := g.producer()
		_, first, err := c.ProducerID(t.Context())
		must(t, err)
		g.transact(c, kgo.TryCommit, "1", "2")
		g.transact(c, kgo.TryAbort, "3", "4")
		g.transact(c, kgo.TryCommit, "5")
		g.transact(c, kgo.TryCommit, "6", "7")
		if _, last, err := c.ProducerID(t.Context()); err != nil || (last == first) != g.keepsEpoch {
			t.Errorf("the epoch went from %d to %d; %v", first, last, err)
		}
		g.shows(kgo.ReadCommitted(), "orders", "1", "2", "5", "6", "7")
		must(t, g.begin(c, "8"))
		g.shows(kgo.ReadUncommitted(), "orders", "1", "2", "3", "4", "5", "6", "7", "8")
	})
}

func TestTransactionOutlastsARestart(t *testing.T) {
	inBothGenerations(t, 1, func(t *testing.T, g generation) {
		c := g.producer()
		g.transact(c, kgo.TryAbort, "1", "2")
		must(t, g.begin(c, "3", "4"))
		g.Nodes[0].Restart()
		must(t, c.EndTransaction(t.Context(), kgo.TryCommit))
		g.transact(c, kgo.TryCommit, "5")
		g.shows(kgo.ReadCommitted(), "orders", "3", "4", "5")
	})
}

func TestNewProducerFencesTheOld(t *testing.T) {
	inBothGenerations(t, 1, func(t *testing.T, g generation) {
		zombie := g.producer()
		g.transact(zombie, kgo.TryCommit, "1")
		must(t, g.begin(zombie, "2", "3"))
		g.transact(g.producer(), kgo.TryCommit, "4", "5")
		if err := zombie.EndTransaction(t.Context(), kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
			t.Errorf("the commit of the fenced producer: %v", err)
		}
		if g.begin(zombie, "6") == nil {
			t.Error("the fenced producer writes")
		}
		g.shows(kgo.ReadCommitted(), "orders", "1", "4", "5")
	})
}

func TestTimeoutAbortsAndTheProducerRecovers(t *testing.T) {
	inBothGenerations(t, 1, func(t *testing.T, g generation) {
		c := g.producer(kgo.TransactionTimeout(time.Second))
		if err := g.begin(c, "1", "2"); err != nil {
			t.Logf("the timeout came during the write: %v", err)
		}
		g.awaitState("complete_abort")
		if c.EndTransaction(t.Context(), kgo.TryCommit) == nil {
			t.Error("the transaction is committed after its timeout")
		}
		replicatest.Await(t, "the producer commits again", func() bool { // a slow machine may time out once more
			if g.keepsEpoch { // franz-go takes the end of its epoch for a fence, as it does with Apache Kafka
				c.Close()
				c = g.producer(kgo.TransactionTimeout(time.Second))
			}
			_ = c.EndTransaction(t.Context(), kgo.TryAbort) // there may be nothing to abort
			return g.begin(c, "3") == nil && c.EndTransaction(t.Context(), kgo.TryCommit) == nil
		})
		g.shows(kgo.ReadCommitted(), "orders", "3")
	})
}

func TestOffsetsCommitWithTheTransaction(t *testing.T) {
	inBothGenerations(t, 1, func(t *testing.T, g generation) {
		g.CreateTopic("copies", 2)
		want := []string{"1", "2", "3", "4", "5", "6"}
		source := g.producer()
		g.transact(source, kgo.TryCommit, want...)
		options := append(source.Opts(), kgo.ConsumerGroup("copy group"), kgo.ConsumeTopics("orders"),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		for copied := 0; copied < len(want); { // each session starts from the committed offsets
			s, err := kgo.NewGroupTransactSession(options...)
			must(t, err)
			for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryCommit} {
				r := s.PollRecords(t.Context(), 1).Records()[0]
				must(t, s.Begin())
				must(t, s.ProduceSync(t.Context(), &kgo.Record{Topic: "copies", Value: r.Value}).FirstErr())
				committed, err := s.End(t.Context(), end)
				if must(t, err); committed {
					if copied++; copied == len(want) {
						break
					}
				}
			}
			s.Close()
		}
		g.shows(kgo.ReadCommitted(), "copies", want...)
	})
}

func (g generation) routeOrders() {
	g.CreateTopic(wasmtest.CommandTopic, 2)
	_, _, err := g.Nodes[0].PutModule(g.Admin(), "commands", wasmtest.Commands(0))
	must(g.t, err)
	_, _, err = g.Nodes[0].SetPipeline(g.Admin(), "orders", api.PipelineSpec{Stages: []api.Stage{{Module: "commands"}}}, nil)
	must(g.t, err)
}

func TestRoutedRecordsBelongToTheTransaction(t *testing.T) {
	inBothGenerations(t, 1, func(t *testing.T, g generation) {
		g.routeOrders()
		c := g.producer()
		g.transact(c, kgo.TryCommit, "x1", "1")
		g.transact(c, kgo.TryAbort, "x2", "2")
		g.transact(c, kgo.TryCommit, "x3", "dropped", "3")
		if err := g.begin(c, "x4", "rejected"); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("the rejected record: %v", err)
		}
		commit := kmsg.NewPtrEndTxnRequest() // franz-go itself would refuse to commit
		s, err := broker.NewTransactionService(g.Nodes[0].Broker).Describe(g.Admin(), transactionalID)
		must(t, err)
		_, err = fmt.Sscanf(s.Transaction, "%d.%d", &commit.ProducerID, &commit.ProducerEpoch)
		must(t, err)
		commit.Version, commit.TransactionalID, commit.Commit = 4, transactionalID, true
		wantCode(t, kafkatest.Ask[*kmsg.EndTxnResponse](g.Nodes[0].Dial(), commit).ErrorCode, kerr.TransactionAbortable)
		must(t, c.EndTransaction(t.Context(), kgo.TryAbort))
		g.transact(c, kgo.TryCommit, "x5", "5")
		g.shows(kgo.ReadCommitted(), "orders", "1", "3", "5")
		g.shows(kgo.ReadCommitted(), wasmtest.CommandTopic, "x1", "x3", "x5")
	})
}
