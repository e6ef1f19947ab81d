package share_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

const (
	accept, release, reject, renew = 1, 2, 3, 4

	patience = 2 * time.Minute
	longLock = "share.record.lock.duration.ms=3600000" // so that no lock runs out on a slow machine
)

var must = kafkatest.Must

type fixture struct {
	*kafkatest.Cluster
	t      *testing.T
	node   *kafkatest.Node
	client *kgo.Client
	group  string
}

// start returns a cluster with the topic "jobs", and the group "g", which begins at the earliest offset.
func start(t *testing.T, o kafkatest.Options, partitions int32) *fixture {
	t.Parallel()
	c := kafkatest.Start(t, o)
	c.CreateTopic("jobs", partitions)
	f := &fixture{c, t, c.Nodes[0], c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner())), "g"}
	f.configure("share.auto.offset.reset=earliest", longLock)
	return f
}

func changeOf(settings ...string) broker.ShareChange {
	c := broker.ShareChange{Values: map[string]*string{}}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		c.Values[key] = &value
	}
	return c
}

func (f *fixture) configure(settings ...string) {
	f.t.Helper()
	f.eventually(func() error {
		return broker.NewGroupService(f.node.Broker).Shares().Configure(f.Admin(), f.group, changeOf(settings...))
	})
}

func (f *fixture) eventually(try func() error) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	for err := try(); err != nil; err = try() {
		select {
		case <-ctx.Done():
			f.t.Fatal(err)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (f *fixture) send(topic string, partition int32, values ...string) {
	f.t.Helper()
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(v)})
	}
	must(f.t, f.client.ProduceSync(f.t.Context(), records...).FirstErr())
}

func (f *fixture) id(topic string) [16]byte {
	id, err := broker.NewTopology(f.node.Broker).IDOf(f.Admin(), topic)
	must(f.t, err)
	return id
}

// awaitBacklog waits until the group's queue of a topic has a backlog.
func (f *fixture) awaitBacklog(topic string, want api.QueueBacklog) {
	f.t.Helper()
	f.eventually(func() error {
		q, err := f.node.Queue(f.Admin(), "share:"+f.group+":"+topic)
		if err == nil && (q.Backlog != want || q.ShareGroup != f.group) {
			err = fmt.Errorf("the queue is %+v, want the backlog %+v", q, want)
		}
		return err
	})
}

func (f *fixture) want(what string, code int16, want *kerr.Error) {
	f.t.Helper()
	if got := kerr.TypedErrorForCode(code); got != want {
		f.t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

// member is a consumer that sends single requests on one connection to the first broker.
type member struct {
	*fixture
	conn         *kafkatest.Conn
	name         string
	assigned     []kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition
	beats, epoch int32 // the epochs of the member and of its session
}

func (f *fixture) join(name string, topics ...string) *member {
	f.t.Helper()
	m := &member{fixture: f, conn: f.node.Dial(), name: name}
	f.want("join", m.heartbeat(topics...).ErrorCode, nil)
	return m
}

func (m *member) heartbeat(topics ...string) *kmsg.ShareGroupHeartbeatResponse {
	r := kafkatest.Ask[*kmsg.ShareGroupHeartbeatResponse](m.conn, &kmsg.ShareGroupHeartbeatRequest{
		Version: 1, GroupID: m.group, MemberID: m.name, MemberEpoch: m.beats, SubscribedTopicNames: topics,
	})
	if r.Assignment != nil {
		m.beats, m.assigned = r.MemberEpoch, r.Assignment.TopicPartitions
	}
	return r
}

// leave closes the session, if there is one, and leaves the group.
func (m *member) leave() {
	m.t.Helper()
	kafkatest.Ask[*kmsg.ShareAcknowledgeResponse](m.conn, &kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: &m.group, MemberID: &m.name, ShareSessionEpoch: -1,
	})
	m.beats = -1
	m.want("leave", m.heartbeat().ErrorCode, nil)
}

// request returns the next fetch of the session. The first one names all assigned partitions.
func (m *member) request(records int32, wait time.Duration) *kmsg.ShareFetchRequest {
	q := &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &m.group, MemberID: &m.name, ShareSessionEpoch: m.epoch,
		MaxRecords: records, MaxBytes: 1 << 20, MaxWaitMillis: int32(wait.Milliseconds()),
	}
	for i := 0; m.epoch == 0 && i < len(m.assigned); i++ {
		t := kmsg.ShareFetchRequestTopic{TopicID: m.assigned[i].TopicID}
		for _, number := range m.assigned[i].Partitions {
			t.Partitions = append(t.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: number})
		}
		q.Topics = append(q.Topics, t)
	}
	m.epoch++
	return q
}

func (m *member) ask(q *kmsg.ShareFetchRequest) *kmsg.ShareFetchResponse {
	return kafkatest.Ask[*kmsg.ShareFetchResponse](m.conn, q)
}

// describe lists the errors of a response, and its acquired records as VALUE@OFFSET#DELIVERY.
func (f *fixture) describe(r *kmsg.ShareFetchResponse) string {
	var parts []string
	note := func(code int16) {
		if code != 0 {
			parts = append(parts, kerr.TypedErrorForCode(code).Message)
		}
	}
	note(r.ErrorCode)
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			note(p.ErrorCode)
			note(p.AcknowledgeErrorCode)
			values := map[int64]string{}
			for batch, err := range record.All(p.Records) {
				var u record.Unpacker
				must(f.t, err)
				must(f.t, u.Decode(f.t.Context(), record.NewBudget(admission.Default().Answers), batch))
				for _, one := range u.Records {
					values[batch.BaseOffset()+int64(one.OffsetDelta)] = string(one.Value)
				}
				u.Release()
			}
			for _, a := range p.AcquiredRecords {
				for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
					parts = append(parts, fmt.Sprintf("%s@%d#%d", values[offset], offset, a.DeliveryCount))
					delete(values, offset)
				}
			}
			if len(values) > 0 {
				f.t.Errorf("the response has records that were not acquired: %v", values)
			}
		}
	}
	return strings.Join(parts, " ")
}

// fetch requires the result of a fetch, which waits only if something is wanted.
func (m *member) fetch(records int32, want string) {
	m.t.Helper()
	wait := patience / 2
	if want == "" {
		wait = 0
	}
	if got := m.describe(m.ask(m.request(records, wait))); got != want {
		m.t.Fatalf("%s fetched %q, want %q", m.name, got, want)
	}
}

type batch = kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch

func offsets(first, last int64, types ...int8) batch {
	return batch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

// acknowledge returns the code for acknowledgments in partition 0 of the first assigned topic.
func (m *member) acknowledge(batches ...batch) int16 {
	m.t.Helper()
	r := kafkatest.Ask[*kmsg.ShareAcknowledgeResponse](m.conn, &kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: &m.group, MemberID: &m.name, ShareSessionEpoch: m.epoch, IsRenewAck: true,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{
			TopicID: m.assigned[0].TopicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: batches}},
		}},
	})
	if r.ErrorCode != 0 {
		return r.ErrorCode
	}
	m.epoch++
	return r.Topics[0].Partitions[0].ErrorCode
}
