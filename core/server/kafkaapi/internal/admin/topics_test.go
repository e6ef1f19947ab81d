package admin_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func newTopic(name string, config ...string) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for pair := range slices.Chunk(config, 2) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: pair[0], Value: &pair[1]})
	}
	return topic
}

func create(
	conn *kafkatest.Conn, topic kmsg.CreateTopicsRequestTopic, validateOnly bool,
) kmsg.CreateTopicsResponseTopic {
	q := &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{topic}, ValidateOnly: validateOnly}
	return kafkatest.Ask[*kmsg.CreateTopicsResponse](conn, q).Topics[0]
}

// overrides returns the settings of a topic that are not defaults.
func overrides(conn *kafkatest.Conn, topic string) map[string]string {
	q := &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic},
	}}
	set := map[string]string{}
	for _, c := range kafkatest.Ask[*kmsg.DescribeConfigsResponse](conn, q).Resources[0].Configs {
		if c.Source != kmsg.ConfigSourceDefaultConfig {
			set[c.Name] = *c.Value
		}
	}
	return set
}

func TestTopicLifecycle(t *testing.T) {
	t.Parallel()
	conn := kafkatest.Start(t, kafkatest.Options{}).Nodes[0].Dial()
	expectCode(t, "dry run", create(conn, newTopic("orders"), true).ErrorCode, nil)
	expectCode(t, "after the dry run", metadata(conn, "orders").Topics[0].ErrorCode, kerr.UnknownTopicOrPartition)
	created := create(conn, newTopic("orders"), false)
	if created.NumPartitions != 1 || created.TopicID != metadata(conn, "orders").Topics[0].TopicID {
		t.Fatalf("created: %+v", created)
	}
	expectCode(t, "again", create(conn, newTopic("orders"), true).ErrorCode, kerr.TopicAlreadyExists)
	for _, want := range []*kerr.Error{nil, kerr.InvalidPartitions} {
		q := &kmsg.CreatePartitionsRequest{Version: 3,
			Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "orders", Count: 3}}}
		expectCode(t, "grow", kafkatest.Ask[*kmsg.CreatePartitionsResponse](conn, q).Topics[0].ErrorCode, want)
	}
	page := kafkatest.Ask[*kmsg.DescribeTopicPartitionsResponse](conn, &kmsg.DescribeTopicPartitionsRequest{
		ResponsePartitionLimit: 1, Cursor: &kmsg.DescribeTopicPartitionsRequestCursor{Topic: "orders", Partition: 1},
	})
	if got := page.Topics[0].Partitions; len(got) != 1 || got[0].Partition != 1 || page.NextCursor.Partition != 2 {
		t.Errorf("page: %+v", page)
	}
	dirs := kafkatest.Ask[*kmsg.DescribeLogDirsResponse](conn, &kmsg.DescribeLogDirsRequest{Version: 4}).Dirs
	if len(dirs[0].Topics[0].Partitions) != 3 {
		t.Errorf("log directories: %+v", dirs)
	}
	for _, want := range []*kerr.Error{nil, kerr.UnknownTopicID} {
		q := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: created.TopicID}}}
		expectCode(t, "delete by id", kafkatest.Ask[*kmsg.DeleteTopicsResponse](conn, q).Topics[0].ErrorCode, want)
	}
}

func TestExplicitReplicas(t *testing.T) {
	t.Parallel()
	conn := kafkatest.Start(t, kafkatest.Options{Brokers: 3}).Nodes[1].Dial()
	topic := newTopic("orders", "min.insync.replicas", "2")
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{3, 9}}}
	expectCode(t, "unknown broker", create(conn, topic, false).ErrorCode, kerr.InvalidReplicaAssignment)
	topic.ReplicaAssignment[0].Replicas[1] = 1
	expectCode(t, "create", create(conn, topic, false).ErrorCode, nil)
	if got := metadata(conn, "orders").Topics[0].Partitions[0].Replicas; !slices.Equal(got, []int32{3, 1}) {
		t.Errorf("replicas: %v", got)
	}
}

func TestSettings(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	conn := c.Nodes[0].Dial()
	for _, config := range [][]string{
		{"min.insync.replicas", "2"}, {"message.timestamp.type", "Other"}, {"remote.storage.enable", "true"},
		{"flush", "relaxed", "flush.messages", "1"}, {"segment.ms", "0"}, {"no.such.key", "1"},
		{"min.compaction.lag.ms", "2", "max.compaction.lag.ms", "1"},
	} {
		expectCode(t, config[0], create(conn, newTopic("refused", config...), false).ErrorCode, kerr.InvalidConfig)
	}
	topic := newTopic("orders", "retention.ms", "9223372036854775807", "compression.type", "lz4", "flush", "relaxed")
	expectCode(t, "create", create(conn, topic, false).ErrorCode, nil)
	edits := []kmsg.IncrementalAlterConfigsRequestResourceConfig{
		{Name: "cleanup.policy", Op: kmsg.IncrementalAlterConfigOpAppend, Value: new("compact")},
		{Name: "compression.type", Op: kmsg.IncrementalAlterConfigOpDelete},
		{Name: "segment.ms", Value: new("5000")},
	}
	kafkatest.Ask[*kmsg.IncrementalAlterConfigsResponse](conn, &kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders", Configs: edits},
		},
	})
	c.Nodes[0].Restart()
	conn = c.Nodes[0].Dial()
	want := map[string]string{"retention.ms": "9223372036854775807", "cleanup.policy": "delete,compact",
		"segment.ms": "5000"}
	if got := overrides(conn, "orders"); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	kafkatest.Ask[*kmsg.AlterConfigsResponse](conn, &kmsg.AlterConfigsRequest{
		Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders"}},
	})
	after, err := c.Nodes[0].Topic(c.Admin(), "orders")
	if err != nil || !maps.Equal(after.Config, map[string]string{"flush": "relaxed"}) {
		t.Errorf("after replacing all settings: %+v, %v", after, err)
	}
}

func TestDeleteRecords(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	conn := c.Nodes[0].Dial()
	create(conn, newTopic("orders"), false)
	create(conn, newTopic("state", "cleanup.policy", "compact"), false)
	client := c.Client(kgo.DefaultProduceTopic("orders"))
	kafkatest.Must(t, client.ProduceSync(t.Context(), kgo.StringRecord("a"), kgo.StringRecord("b")).FirstErr())
	for _, step := range []struct {
		topic         string
		offset, start int64
		code          *kerr.Error
	}{{"orders", 1, 1, nil}, {"orders", 3, -1, kerr.OffsetOutOfRange}, {"orders", -1, 2, nil},
		{"state", 0, -1, kerr.PolicyViolation}} {
		q := &kmsg.DeleteRecordsRequest{Version: 2, Topics: []kmsg.DeleteRecordsRequestTopic{
			{Topic: step.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: step.offset}}},
		}}
		got := kafkatest.Ask[*kmsg.DeleteRecordsResponse](conn, q).Topics[0].Partitions[0]
		if expectCode(t, step.topic, got.ErrorCode, step.code); got.LowWatermark != step.start {
			t.Errorf("%+v: log start offset %d", step, got.LowWatermark)
		}
	}
}

// Without these settings, the active segment of a compacted topic stays open for a day.
func TestAgeLimitsLetCompactionRun(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Change: func(o *broker.Options) { o.MaintainEvery = 20 * time.Millisecond }})
	conn := c.Nodes[0].Dial()
	for name, config := range map[string][]string{
		"rolled":  {"segment.ms", "1", "min.compaction.lag.ms", "0", "min.cleanable.dirty.ratio", "0"},
		"overdue": {"max.compaction.lag.ms", "1", "min.cleanable.dirty.ratio", "1"},
	} {
		expectCode(t, name, create(conn, newTopic(name, append(config, "cleanup.policy", "compact")...), false).ErrorCode,
			nil)
		client := c.Client(kgo.DefaultProduceTopic(name))
		for range 3 { // after the first round, only part of the log is dirty
			written, err := client.ProduceSync(t.Context(), kgo.KeyStringRecord("key", "value")).First()
			kafkatest.Must(t, err)
			replicatest.Await(t, "older values are removed", func() bool {
				reader := c.Client(kgo.ConsumeTopics(name))
				defer reader.Close()
				records := reader.PollFetches(t.Context()).Records()
				return len(records) > 0 && records[0].Offset == written.Offset
			})
		}
	}
}
