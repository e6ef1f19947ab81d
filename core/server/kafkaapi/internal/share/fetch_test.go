package share_test

import (
	"fmt"
	"math"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/share"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestAcknowledgmentsApplyWhollyOrNotAtAll(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	f.send("jobs", 0, "a", "b", "c", "d", "e")
	ann, bob := f.join("ann", "jobs"), f.join("bob", "jobs")
	ann.fetch(3, "a@0#1 b@1#1 c@2#1")
	bob.fetch(9, "d@3#1 e@4#1")
	f.want("another member's record", ann.acknowledge(offsets(0, 3, accept)), kerr.InvalidRecordState)
	for name, batches := range map[string][]batch{
		"unread offsets": {offsets(0, 0, accept), offsets(5, math.MaxInt64-1, accept)},
		"overflow":       {offsets(0, math.MaxInt64, accept)},
		"negative":       {offsets(-1, 0, accept)},
		"reversed":       {offsets(1, 0, accept)},
		"overlap":        {offsets(0, 1, accept), offsets(1, 2, accept)},
		"no type":        {offsets(0, 0)},
		"too few types":  {offsets(0, 2, accept, accept)},
		"unknown type":   {offsets(0, 1, accept, 5)},
	} {
		f.want(name, ann.acknowledge(batches...), kerr.InvalidRequest)
	}
	f.awaitBacklog("jobs", api.QueueBacklog{Total: 5, Leased: 5})

	f.want("valid", ann.acknowledge(offsets(0, 2, accept, release, renew)), nil)
	f.want("accept after release", ann.acknowledge(offsets(1, 1, accept)), kerr.InvalidRecordState)
	f.want("renew after accept", ann.acknowledge(offsets(0, 0, renew)), kerr.InvalidRecordState)
	bob.fetch(9, "b@1#2")

	q := bob.request(9, 0)
	q.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: f.id("jobs"), Partitions: []kmsg.ShareFetchRequestTopicPartition{{
		AcknowledgementBatches: []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
			{FirstOffset: 1, LastOffset: 1, AcknowledgeTypes: []int8{reject}}, {FirstOffset: 3, LastOffset: 4, AcknowledgeTypes: []int8{accept, release}},
		},
	}}}}
	if r := bob.ask(q); f.describe(r) != "e@4#2" || r.AcquisitionLockTimeoutMillis != 3_600_000 {
		t.Fatalf("a fetch with acknowledgments: %+v", r)
	}
	f.awaitBacklog("jobs", api.QueueBacklog{Total: 2, Leased: 2})
}

func TestAFetchOmitsTheRecordsThatItAccepts(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	f.configure("share.record.lock.duration.ms=1000")
	f.send("jobs", 0, "accepted", "forgotten")
	m := f.join("ann", "jobs")
	m.fetch(9, "accepted@0#1 forgotten@1#1")
	f.awaitBacklog("jobs", api.QueueBacklog{Total: 2, Available: 2})
	q := m.request(9, patience/2)
	q.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: f.id("jobs"), Partitions: []kmsg.ShareFetchRequestTopicPartition{{
		AcknowledgementBatches: []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{accept}}},
	}}}}
	if got := f.describe(m.ask(q)); got != "forgotten@1#2" {
		t.Errorf("fetched %q", got)
	}
}

func TestSessions(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	f.send("jobs", 0, "a", "b", "c")
	ann, bob, eve := f.join("ann", "jobs"), f.join("bob", "jobs"), f.join("eve", "jobs")
	f.want("an acknowledgment opens a session", ann.acknowledge(), kerr.InvalidShareSessionEpoch)
	ann.epoch = 1
	ann.fetch(1, "SHARE_SESSION_NOT_FOUND")
	ann.epoch = 0
	ann.fetch(1, "a@0#1")
	ann.epoch = 5
	ann.fetch(1, "INVALID_SHARE_SESSION_EPOCH")
	ann.epoch = 0 // on the same connection, the member keeps its records
	ann.fetch(1, "b@1#1")
	f.want("a record of the earlier session", ann.acknowledge(offsets(0, 0, accept)), nil)
	bob.fetch(1, "c@2#1")
	eve.fetch(9, "")

	ann.leave()
	eve.fetch(9, "b@1#2")
	must(t, bob.conn.Close())
	eve.fetch(9, "c@2#2")
	eve.conn, eve.epoch = f.node.Dial(), 0 // a record that was lost twice comes alone
	eve.fetch(9, "b@1#3")
	eve.fetch(9, "c@2#3")

	f.send("jobs", 0, "d")
	q := eve.request(9, 0)
	q.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: f.id("jobs"), Partitions: []int32{0}}}
	if got := f.describe(eve.ask(q)); got != "" {
		t.Errorf("a forgotten partition gives %q", got)
	}
}

func TestSessionsAreBounded(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	m := &member{fixture: f, conn: f.node.Dial()}
	open := func(name string, partitions int32) int16 {
		m.name, m.epoch = name, 0
		q := m.request(0, 0)
		q.MaxBytes, q.IsRenewAck, q.Topics = 0, true, make([]kmsg.ShareFetchRequestTopic, 1)
		for number := range partitions {
			q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: number})
		}
		return m.ask(q).ErrorCode
	}
	f.want("too large a session", open("large", share.MaxSessionPartitions+1), kerr.ShareSessionLimitReached)
	for i := range share.MaxPartitions / share.MaxSessionPartitions {
		f.want("a large session", open(strconv.Itoa(i), share.MaxSessionPartitions), nil)
	}
	f.want("one partition too many", open("more", 1), kerr.ShareSessionLimitReached)
	for i := range share.MaxSessions {
		f.want("a session", open(strconv.Itoa(i), 0), nil)
	}
	f.want("one session too many", open("more", 0), kerr.ShareSessionLimitReached)
	must(t, m.conn.Close())
	m.conn = f.node.Dial()
	f.eventually(func() error { return kerr.ErrorForCode(open("more", 1)) })
}

func TestSessionReadsOnlyItsPartitions(t *testing.T) {
	f := start(t, kafkatest.Options{}, 2)
	f.send("jobs", 0, "a")
	f.send("jobs", 1, "b")
	ann, bob := f.join("ann", "jobs"), f.join("bob", "jobs")
	ann.assigned[0].Partitions, bob.assigned[0].Partitions = []int32{1}, []int32{0, 2}
	ann.fetch(9, "b@0#1")
	ann.fetch(9, "")
	bob.fetch(9, "a@0#1 UNKNOWN_TOPIC_OR_PARTITION")
}

func TestWaitingOnSeveralTopicsUsesNoDeliveries(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	f.CreateTopic("more", 1)
	m := f.join("ann", "jobs", "more")
	m.fetch(1, "")
	for i, topic := range []string{"jobs", "more", "more", "jobs"} {
		q := m.request(1, patience/2)
		m.conn.Send(q)
		f.send(topic, 0, "first", "second")
		r, err := m.conn.Receive(q)
		must(t, err)
		if got, want := f.describe(r.(*kmsg.ShareFetchResponse)), fmt.Sprintf("first@%d#1", i/2*2); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
		m.fetch(1, fmt.Sprintf("second@%d#1", i/2*2+1))
	}
}

func TestDeadLetters(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	f.CreateTopic("dead", 1)
	f.configure("errors.deadletterqueue.topic.name=dead", "share.delivery.count.limit=2", "share.record.lock.duration.ms=1000")
	f.send("jobs", 0, "rejected", "released", "forgotten")
	m := f.join("ann", "jobs")
	m.fetch(2, "rejected@0#1 released@1#1")
	f.want("first", m.acknowledge(offsets(0, 1, reject, release)), nil)
	reader := f.Client(kgo.ConsumeTopics("dead"))
	deliveries := map[string]string{}
	f.eventually(func() error {
		m.ask(m.request(9, 0))                                // the locks run out
		for _, r := range reader.PollFetches(nil).Records() { //nolint:staticcheck // a nil context does not wait
			for _, h := range r.Headers {
				if h.Key == "wasmill.deliveries" {
					deliveries[string(r.Value)] = string(h.Value)
				}
			}
		}
		if got := fmt.Sprint(deliveries); got != "map[forgotten:2 rejected:1 released:2]" {
			return fmt.Errorf("the dead letters are %s", got)
		}
		return nil
	})
	f.awaitBacklog("jobs", api.QueueBacklog{})
	f.join("bob", "dead").fetch(9, "INVALID_REQUEST")
}

func TestViewsAndTransactions(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	_, _, err := f.node.PutModule(f.Admin(), "commands", wasmtest.Commands(0))
	must(t, err)
	_, _, err = f.node.PutView(f.Admin(), "seen", api.ViewSpec{Topic: "jobs", Stages: []api.Stage{{Module: "commands"}}}, nil)
	must(t, err)
	f.send("jobs", 0, "keep", "drop", "edit!")
	m := f.join("ann", "seen")
	m.fetch(9, "keep@0#1 edit@2#1")
	f.want("a range with a hidden record", m.acknowledge(offsets(0, 2, accept)), nil)

	producer := f.Client(kgo.TransactionalID("t"), kgo.DefaultProduceTopic("jobs"))
	for _, value := range []string{"aborted", "kept"} {
		must(t, producer.BeginTransaction())
		must(t, producer.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr())
		m.fetch(9, "")
		must(t, producer.EndTransaction(t.Context(), value == "kept"))
	}
	m.fetch(9, "kept@5#1")
}

func TestRecreatedTopic(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	f.send("jobs", 0, "old")
	m := f.join("ann", "jobs")
	m.fetch(9, "old@0#1")
	must(t, f.node.DeleteTopic(f.Admin(), "jobs"))
	f.CreateTopic("jobs", 1)
	f.client = f.Client()
	f.send("jobs", 0, "new")
	m.fetch(9, "UNKNOWN_TOPIC_ID")
	old := m.assigned
	m.heartbeat()
	m.epoch = 0
	m.fetch(9, "new@0#1")
	m.assigned = old
	f.want("a record of the deleted topic", m.acknowledge(offsets(0, 0, accept)), kerr.UnknownTopicID)
	f.awaitBacklog("jobs", api.QueueBacklog{Total: 1, Leased: 1})

	_, err := f.node.AlterTopic(f.Admin(), "jobs", api.TopicChange{Partitions: 2})
	must(t, err)
	m.heartbeat()
	if len(m.assigned[0].Partitions) != 2 {
		t.Errorf("the assignment after a partition was added: %v", m.assigned)
	}
}

func TestTemporaryFailuresAreRetried(t *testing.T) {
	more := []errcode.Code{errcode.CoordinatorNotAvailable, errcode.FencedLeaderEpoch, errcode.UnknownQueue, errcode.TransformFailed}
	kafkatest.CheckTemporary(t, "ShareFetch", share.FetchCode,
		[]*kerr.Error{kerr.NotLeaderForPartition, kerr.KafkaStorageError, kerr.UnknownTopicOrPartition}, more...)
	kafkatest.CheckTemporary(t, "ShareAcknowledge", share.AcknowledgeCode,
		[]*kerr.Error{kerr.RequestTimedOut, kerr.KafkaStorageError, kerr.CoordinatorNotAvailable})
}
