package rows

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func (s *site) kafka(options ...kgo.Opt) *kgo.Client {
	c := harness.Must(kgo.NewClient(append(options, kgo.SeedBrokers(s.cluster.Brokers[0].Kafka))...))(s.t)
	s.t.Cleanup(c.Close)
	return c
}

// begin writes "TOPIC KEY VALUE" in a transaction, and returns the function that ends it. A tombstone has no VALUE.
func (s *site) begin(producer *kgo.Client, rows ...string) func(kgo.TransactionEndTry) {
	s.t.Helper()
	var records []*kgo.Record
	for _, text := range rows {
		parts := strings.Fields(text)
		records = append(records, &kgo.Record{Topic: parts[0], Key: []byte(parts[1]), Value: row("", strings.Join(parts[2:], "")).Value})
	}
	if err := producer.BeginTransaction(); err != nil {
		s.t.Fatal(err)
	}
	harness.Must(producer.ProduceSync(s.t.Context(), records...).First())(s.t)
	return func(how kgo.TransactionEndTry) {
		if err := producer.EndTransaction(s.t.Context(), how); err != nil {
			s.t.Fatal(err)
		}
	}
}

func TestAbortedRowsNeverCount(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "lookup", "aggregate", "compute")
	s.table("orders", 2)
	s.table("customers", 2)
	s.derive("sums", from("orders", addRegion, sumBy("value.region"), onlySum), 1)
	producer := s.kafka(kgo.TransactionalID("shop"))
	aborted := []string{
		`orders a {"customer":"ann","amount":1000}`, `orders b`, `orders c {"customer":"ann","amount":"many"}`,
		`customers ann {"region":"nowhere"}`, `customers bob`,
	}
	s.begin(producer, `customers ann {"region":"x"}`, `customers bob {"region":"y"}`,
		`orders a {"customer":"ann","amount":1}`, `orders b {"customer":"bob","amount":2}`)(kgo.TryCommit)
	s.begin(producer, aborted...)(kgo.TryAbort)
	s.expect("sums", map[string]any{"x": 1, "y": 2})

	// A table changes while the source has an open transaction.
	end := s.begin(producer, aborted[:3]...)
	s.write("customers", row("ann", `{"region":"z"}`))
	end(kgo.TryAbort)
	s.expect("sums", map[string]any{"z": 1, "y": 2})

	for _, last := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		rows := aborted
		if last == kgo.TryCommit {
			rows = []string{`orders a {"customer":"ann","amount":5}`, `customers bob {"region":"w"}`}
		}
		end = s.begin(producer, rows...)
		harness.Must(client.Rebuilds{Client: s.c}.Start(t.Context(), "sums", client.RebuildSpec{}))(t)
		end(last)
		s.awaitRebuild("sums")
	}
	s.expect("sums", map[string]any{"z": 5, "w": 2})
	s.settle()

	written := 0
	for _, values := range s.history("sums") {
		written += len(values)
	}
	reader := s.kafka(kgo.ConsumeTopics("sums"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var read []string
	s.retry(func(ctx context.Context) error {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { read = append(read, string(r.Key)+"="+string(r.Value)) })
		if len(read) != written {
			return fmt.Errorf("a Kafka client has read %q, want %d records", read, written)
		}
		return nil
	})
	slices.Sort(read)
	if got, want := strings.Join(read, " "), "w=2 x= x=1 y= y=2 z=1 z=5"; got != want {
		t.Errorf("the totals on the way are %s, want %s", got, want)
	}
}
