//go:build linux

package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestLoadToTheEnd checks that a client reaches the end offset of a partition that ends in a gap, and receives only the
// records that were written.
func TestLoadToTheEnd(t *testing.T) {
	needPrograms(t)
	c := startCluster(t, 1, nil)
	c.wasmill(t, "module", "push", "--builtin", "filter")
	c.createTopics(t, "source", "filtered", "transactional")
	const filter = `filter,config={"keep":"value.n > 0"}`
	c.wasmill(t, "pipeline", "set", "filtered", "--stage", filter)
	c.wasmill(t, "view", "create", "view", "--topic", "source", "--stage", filter)
	producer := func(options ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.servers), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		check(t, err)
		t.Cleanup(client.Close)
		return client
	}
	write := func(client *kgo.Client, topic string, numbers ...int) {
		for _, n := range numbers {
			check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"n":%d}`, n)}).FirstErr())
		}
	}
	plain, transactor := producer(), producer(kgo.TransactionalID("load"))
	write(plain, "source", 0, 1, 0, 2, 0, 0)
	write(plain, "filtered", 0, 1, 0, 2, 0, 0)
	check(t, transactor.BeginTransaction())
	write(transactor, "transactional", 1, 2)
	check(t, transactor.EndTransaction(t.Context(), kgo.TryCommit))

	for _, l := range libraries() {
		if !l.loads {
			continue
		}
		for _, topic := range []string{"view", "filtered", "transactional"} {
			t.Run(l.name+" "+topic, func(t *testing.T) {
				p := start(t, l.name, slices.Concat(l.driver, []string{"load", c.servers, topic})...)
				if got, want := p.finish(t), "{\"n\":1}\n{\"n\":2}\n"; got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		}
	}
}

// TestCompactedTopic checks that a consumer receives only the records that compaction has left, and continues after
// the gap at their end.
func TestCompactedTopic(t *testing.T) {
	needPrograms(t)
	c := startCluster(t, 1, nil, "--maintain-every", "500ms")
	c.compact(t, "compacted")
	var consumers []*program
	for _, l := range libraries() {
		if l.loads {
			consumers = append(consumers, start(t, l.name, slices.Concat(l.driver, []string{"consume", c.servers, l.name, "classic", "compacted"})...))
		}
	}
	want := []string{`compacted 0 1 {"n":1}`, `compacted 0 3 {"n":2}`, `compacted 0 5 {"n":3}`}
	await := func(p *program, last string) {
		eventually(t, func() error {
			if !slices.Contains(p.lines(), last) {
				return fmt.Errorf("%s has printed %q, but not %q", p.name, p.lines(), last)
			}
			return nil
		}, p)
	}
	for _, p := range consumers {
		await(p, want[1])
	}
	check(t, c.client.ProduceSync(t.Context(), &kgo.Record{Topic: "compacted", Key: []byte("d"), Value: []byte(`{"n":3}`)}).FirstErr())
	for _, p := range consumers {
		await(p, want[2])
		// A consumer may see an offset again after a rebalance.
		if got := slices.Compact(slices.Sorted(slices.Values(completeLines(p.finish(t))))); !slices.Equal(got, want) {
			t.Errorf("%s got %q, want %q", p.name, got, want)
		}
	}
}

// compact creates a topic with the values 1 and 2 between gaps. Its last record was a tombstone.
func (c *cluster) compact(t *testing.T, topic string) {
	t.Helper()
	create := kmsg.NewCreateTopicsRequestTopic()
	create.Topic, create.NumPartitions, create.ReplicationFactor = topic, 1, 1
	for name, value := range map[string]string{
		"cleanup.policy": "compact", "min.compaction.lag.ms": "0", "max.compaction.lag.ms": "1000", "segment.ms": "100",
		"delete.retention.ms": "100",
	} {
		create.Configs = append(create.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, create)
	response, err := request.RequestWith(t.Context(), c.client)
	check(t, err)
	check(t, kerr.ErrorForCode(response.Topics[0].ErrorCode))
	for _, r := range []*kgo.Record{
		kgo.KeyStringRecord("a", `{"n":0}`), kgo.KeyStringRecord("a", `{"n":1}`), kgo.KeyStringRecord("c", `{"n":0}`),
		kgo.KeyStringRecord("b", `{"n":2}`), {Key: []byte("c")},
	} {
		r.Topic = topic
		check(t, c.client.ProduceSync(t.Context(), r).FirstErr())
	}
	eventually(t, func() error {
		if left := c.wasmill(t, "consume", topic); strings.Count(left, "\n") != 2 {
			return fmt.Errorf("compaction has left %q", left)
		}
		return nil
	})
}

// awaitNoLag waits until a group resumes at the end of some partitions.
func (e endpoint) awaitNoLag(t *testing.T, group string, partitions []position) {
	t.Helper()
	eventually(t, func() error {
		offsets, err := e.committed(t.Context(), group)
		if err != nil {
			return err
		}
		for _, at := range partitions {
			request := kmsg.NewPtrListOffsetsRequest()
			request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: at.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{
				{Partition: at.partition, CurrentLeaderEpoch: -1, Timestamp: -1},
			}}}
			response, err := request.RequestWith(t.Context(), e.client)
			if err != nil {
				return err
			}
			if end := response.Topics[0].Partitions[0].Offset; offsets[at] != end {
				return fmt.Errorf("group %s resumes %v at %d, but the end is %d", group, at, offsets[at], end)
			}
		}
		return nil
	})
}
