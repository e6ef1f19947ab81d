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

func (e endpoint) create(t *testing.T, name string, config ...string) {
	t.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: -1}
	for _, setting := range config {
		key, value, _ := strings.Cut(setting, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(t.Context(), e.client)
	check(t, err)
	check(t, kerr.ErrorForCode(response.Topics[0].ErrorCode))
	eventually(t, func() error { // Kafka responds before its brokers host the partitions
		_, err := e.ends(t.Context(), name)
		return err
	})
}

// records returns the committed records of a topic.
func (e endpoint) records(t *testing.T, topic string) (all []*kgo.Record) {
	t.Helper()
	eventually(t, func() (err error) {
		all, err = e.read(t.Context(), topic)
		return err
	})
	return all
}

// awaitLines waits until a program has printed a number of lines.
func (p *program) awaitLines(t *testing.T, count int) {
	t.Helper()
	eventually(t, func() error {
		if got := len(p.lines()); got < count {
			return fmt.Errorf("%s has printed %d of %d lines", p.name, got, count)
		}
		return nil
	}, p)
}

// writeTransactions commits and aborts transactions of a Java producer in turn, and returns how many records count.
func writeTransactions(t *testing.T, servers, step string) int {
	t.Helper()
	p := start(t, "transactional producer", java("java", "Driver", "produce", servers, "orders", "writer")...)
	const transactions, size = 20, 50
	for n := range transactions {
		lines := []string{"begin"}
		for i := range size {
			lines = append(lines, fmt.Sprintf("k%d %s-%d-%d", i, step, n, i))
		}
		p.write(t, append(lines, "flush", []string{"commit", "abort"}[n%2])...)
	}
	p.finish(t)
	return transactions / 2 * size
}

func writeUsers(t *testing.T, e endpoint, step string) {
	t.Helper()
	for n := range 10 {
		var records []*kgo.Record
		for i := n; i < 60; i += 1 + n%3 { // so that compaction leaves parts of batches
			r := &kgo.Record{Topic: "users", Key: fmt.Append(nil, step, i), Headers: []kgo.RecordHeader{{Key: "step", Value: []byte(step)}}}
			if i%7 != 0 {
				r.Value = fmt.Append(nil, n)
			}
			records = append(records, r)
		}
		e.send(t, records...)
	}
}

// awaitCompaction waits until Kafka's cleaner has removed records. Each attempt writes, so that segments roll.
func awaitCompaction(t *testing.T, e endpoint) {
	t.Helper()
	eventually(t, func() error {
		for i := range 10 {
			e.send(t, &kgo.Record{Topic: "users", Key: fmt.Append(nil, "roll", i), Value: []byte("x")})
		}
		records, ends := e.records(t, "users"), map[int32]int64{}
		for _, r := range records {
			ends[r.Partition] = r.Offset + 1
		}
		if total := ends[0] + ends[1] + ends[2]; int64(len(records)) > total/2 {
			return fmt.Errorf("%d of %d records are left", len(records), total)
		}
		return nil
	})
}

func TestLinkFromApacheKafka(t *testing.T) {
	needPrograms(t)
	source, restartSource := restartableApacheKafka(t, loopbackHost(), "log.cleaner.backoff.ms=200", "group.initial.rebalance.delay.ms=0",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=1")
	target := startCluster(t, 3, nil, "--allow-outbound", "127.0.0.0/8")
	source.create(t, "orders", "retention.ms=86400000", "max.message.bytes=2000000")
	source.create(t, "users", "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01")
	writeUsers(t, source, "early")
	awaitCompaction(t, source)
	compacted := formatAll(source.records(t, "users"), everything)
	committed := writeTransactions(t, source.servers, "early")
	consume := func(servers string) *program {
		return start(t, "consumer", java("java", "Driver", "consume", servers, "billing", "consumer", "orders")...)
	}
	before := consume(source.servers)

	target.wasmill(t, "link", "create", "old", "--from", source.servers, "--topics", "*", "--replication", "3")
	for round := range kills(target) {
		target.Kill(t, round)
		writeUsers(t, source, fmt.Sprint("round", round))
		committed += writeTransactions(t, source.servers, fmt.Sprint("before", round))
		restartSource()
		committed += writeTransactions(t, source.servers, fmt.Sprint("after", round))
		target.restart(t, round)
	}

	// The group moves while it lags: its consumer stops before the last transactions.
	before.awaitLines(t, committed)
	before.finish(t)
	committed += writeTransactions(t, source.servers, "last")
	target.wasmill(t, "link", "wait", "old", "--group", "billing")
	after := consume(target.servers)
	target.wasmill(t, "link", "wait", "old")
	if report := target.wasmill(t, "link", "promote", "old"); !strings.Contains(report, "no further records") {
		t.Errorf("the promotion reports %s", report)
	}
	wantSame(t, "orders", formatAll(target.records(t, "orders"), everything), formatAll(source.records(t, "orders"), everything))
	for _, topic := range []string{"orders", "users"} {
		got, _ := target.ends(t.Context(), topic)
		if want, err := source.ends(t.Context(), topic); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s ends at %v, want %v: %v", topic, got, want, err)
		}
	}
	// Each cluster compacts by itself, so the copy may still have records that the source has removed since.
	users := target.records(t, "users")
	copied := formatAll(users, everything)
	for _, record := range formatAll(source.records(t, "users"), everything) {
		if !slices.Contains(copied, record) {
			t.Fatalf("the copy of users lacks %s", record)
		}
	}
	for i, r := range users {
		if strings.HasPrefix(string(r.Key), "early") && !slices.Contains(compacted, copied[i]) {
			t.Fatalf("the source did not have %s", copied[i])
		}
	}

	committed += writeTransactions(t, target.servers, "local")
	after.awaitLines(t, committed-len(before.lines()))
	after.finish(t)
	wantSame(t, "what the group has consumed", slices.Concat(before.lines(), after.lines()),
		formatAll(target.records(t, "orders"), func(r *kgo.Record) string {
			return fmt.Sprintf("%s %d %d %s", r.Topic, r.Partition, r.Offset, r.Value)
		}))
}
