package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/benchmarks/internal/sqlbench"
)

// keyFormats make the keys objects, as Debezium writes them. Flink's joins are faster if it knows the columns of a key.
var keyFormats = map[string]string{
	"lineitem": `{"l_orderkey":%s,"l_linenumber":%s}`, "orders": `{"o_orderkey":%s}`, "customer": `{"c_custkey":%s}`,
	"supplier": `{"s_suppkey":%s}`, "nation": `{"n_nationkey":%s}`, "region": `{"r_regionkey":%s}`,
}

// feed writes the tables and reads the result over the Kafka protocol, without compression.
type feed struct {
	*kgo.Client
	rows map[string]json.RawMessage // by partition and key
}

func connect(j *sqlbench.Job) (*feed, error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(j.Broker), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(50_000),
		kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(250*time.Millisecond), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	return &feed{Client: c, rows: map[string]json.RawMessage{}}, err
}

func (c *feed) write(ctx context.Context, changes []change) error {
	records := make([]*kgo.Record, len(changes))
	for i, change := range changes {
		var columns []any
		for column := range strings.SplitSeq(change.Key, ":") {
			columns = append(columns, column)
		}
		records[i] = &kgo.Record{Topic: change.Topic, Key: fmt.Appendf(nil, keyFormats[change.Topic], columns...), Value: change.Value}
	}
	return c.ProduceSync(ctx, records...).FirstErr()
}

// await reads the output of a query from its start, until that has the expected rows.
func (c *feed) await(ctx context.Context, want result) error {
	c.AddConsumeTopics(want.Query)
	for {
		difference := want.compare(slices.Collect(maps.Values(c.rows)))
		if difference == nil {
			return nil
		}
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return errors.Join(err, difference)
		}
		for r := range fetches.RecordsAll() {
			key := fmt.Sprintf("%d/%s", r.Partition, r.Key)
			if c.rows[key] = r.Value; r.Value == nil {
				delete(c.rows, key)
			}
		}
	}
}
