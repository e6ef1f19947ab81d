package share_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

// wantPositions requires the group's positions, each as TOPIC/PARTITION:START+LAG.
func (f *fixture) wantPositions(want string) {
	f.t.Helper()
	r := kafkatest.Ask[*kmsg.DescribeShareGroupOffsetsResponse](f.node.Dial(), &kmsg.DescribeShareGroupOffsetsRequest{
		Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: f.group}},
	})
	f.want("describe offsets", r.Groups[0].ErrorCode, nil)
	var all []string
	for _, t := range r.Groups[0].Topics {
		for _, p := range t.Partitions {
			all = append(all, fmt.Sprintf("%s/%d:%d+%d", t.Topic, p.Partition, p.StartOffset, p.Lag))
		}
	}
	if got := strings.Join(all, " "); got != want {
		f.t.Fatalf("the positions are %q, want %q", got, want)
	}
}

func (f *fixture) seek(partition int32, offset int64) int16 {
	r := kafkatest.Ask[*kmsg.AlterShareGroupOffsetsResponse](f.node.Dial(), &kmsg.AlterShareGroupOffsetsRequest{
		GroupID: f.group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic: "jobs", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: partition, StartOffset: offset}},
		}},
	})
	if r.ErrorCode != 0 {
		return r.ErrorCode
	}
	return r.Topics[0].Partitions[0].ErrorCode
}

func (f *fixture) forget() int16 {
	r := kafkatest.Ask[*kmsg.DeleteShareGroupOffsetsResponse](f.node.Dial(), &kmsg.DeleteShareGroupOffsetsRequest{
		GroupID: f.group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "jobs"}},
	})
	if r.ErrorCode != 0 {
		return r.ErrorCode
	}
	return r.Topics[0].ErrorCode
}

func (f *fixture) delete() int16 {
	return kafkatest.Ask[*kmsg.DeleteGroupsResponse](f.node.Dial(), &kmsg.DeleteGroupsRequest{Groups: []string{f.group}}).Groups[0].ErrorCode
}

func (f *fixture) wantListed(want string) {
	f.t.Helper()
	var got string
	for _, g := range kafkatest.Ask[*kmsg.ListGroupsResponse](f.node.Dial(), &kmsg.ListGroupsRequest{Version: 5}).Groups {
		got += fmt.Sprintf("%s %s %s", g.GroupType, g.ProtocolType, g.GroupState)
	}
	if got != want {
		f.t.Fatalf("the groups are %q, want %q", got, want)
	}
}

func TestAdministration(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	f.group = "a/group: ü"
	f.configure("share.auto.offset.reset=by_duration:P1DT2H", longLock)
	f.wantListed("")
	f.want("delete a group that has only settings", f.delete(), kerr.GroupIDNotFound)
	f.send("jobs", 0, "a", "b", "c", "d")
	m := f.join("ann", "jobs")
	m.fetch(3, "a@0#1 b@1#1 c@2#1")
	f.want("acknowledge", m.acknowledge(offsets(0, 0, accept), offsets(2, 2, accept)), nil)
	f.wantPositions("jobs/0:1+2")
	f.wantListed("share share Stable")
	g := kafkatest.Ask[*kmsg.ShareGroupDescribeResponse](m.conn, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{f.group}}).Groups[0]
	if len(g.Members) != 1 || g.Members[0].MemberID != "ann" || g.Members[0].Assignment.TopicPartitions[0].TopicID != f.id("jobs") {
		t.Errorf("the group: %+v", g)
	}
	f.want("seek with a member", f.seek(0, 0), kerr.NonEmptyGroup)
	f.want("forget with a member", f.forget(), kerr.NonEmptyGroup)
	f.want("delete with a member", f.delete(), kerr.NonEmptyGroup)
	m.leave()

	f.node.Restart()
	f.wantPositions("jobs/0:1+2")
	f.want("a negative offset", f.seek(0, -2), kerr.InvalidRequest)
	f.want("a missing partition", f.seek(1, 0), kerr.UnknownTopicOrPartition)
	f.want("seek beyond the end", f.seek(0, 99), nil)
	f.wantPositions("jobs/0:4+0")
	f.want("seek", f.seek(0, 2), nil)
	m = f.join("bob", "jobs")
	m.fetch(9, "c@2#1 d@3#1")
	m.leave()

	f.want("forget", f.forget(), nil)
	m.epoch = 0
	m.fetch(9, "UNKNOWN_TOPIC_OR_PARTITION") // a session without a member does not bring the queue back
	f.wantPositions("")
	f.want("seek without a queue", f.seek(0, 3), nil)
	f.wantPositions("jobs/0:3+1")
	f.want("delete", f.delete(), nil)
	f.wantListed("")
	if all, err := f.node.Queues(f.Admin()); len(all) > 0 || err != nil {
		t.Errorf("the queues of a deleted group: %+v, %v", all, err)
	}
	f.join("eve", "jobs").fetch(1, "a@0#1") // the settings remain

	f.group = "defaults"
	m = f.join("ann", "jobs")
	m.fetch(9, "")
	f.send("jobs", 0, "e")
	m.fetch(9, "e@4#1")
}

func TestSettings(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	conn := f.node.Dial()
	set := func(key, value string) int16 {
		return kafkatest.Ask[*kmsg.IncrementalAlterConfigsResponse](conn, &kmsg.IncrementalAlterConfigsRequest{
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: f.group,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
			}},
		}).Resources[0].ErrorCode
	}
	for key, value := range map[string]string{
		"share.auto.offset.reset": "by_duration:PT", "share.record.lock.duration.ms": "999", "share.delivery.count.limit": "0",
		"share.isolation.level": "read_uncommitted", "share.heartbeat.interval.ms": "45000", "unknown": "1",
		"errors.deadletterqueue.topic.name": "no/name", "share.renew.acknowledge.enable": "no",
	} {
		f.want(key, set(key, value), kerr.InvalidConfig)
	}
	f.want("a new dead-letter topic", set("errors.deadletterqueue.topic.name", "created"), nil)
	f.send("created", 0, "it exists")
	f.want("locks", set("share.partition.max.record.locks", "1"), nil)
	f.want("renew", set("share.renew.acknowledge.enable", "false"), nil)
	var dynamic []string
	for _, s := range kafkatest.Ask[*kmsg.DescribeConfigsResponse](conn, &kmsg.DescribeConfigsRequest{
		Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: f.group}},
	}).Resources[0].Configs {
		if s.Source == kmsg.ConfigSourceGroupConfig {
			dynamic = append(dynamic, *s.Value)
		}
	}
	if got := fmt.Sprint(dynamic); got != "[created earliest 1 3600000 false]" {
		t.Errorf("the group has the settings %s", got)
	}

	f.send("jobs", 0, "a", "b")
	m := f.join("ann", "jobs")
	m.fetch(9, "a@0#1")
	m.fetch(9, "")
	f.want("renew", m.acknowledge(offsets(0, 0, renew)), kerr.InvalidRecordState)
	f.want("more locks", set("share.partition.max.record.locks", "2"), nil)
	f.eventually(func() error {
		if got := f.describe(m.ask(m.request(9, 0))); !strings.Contains(got, "b@1#1") {
			return fmt.Errorf("a running group does not follow its settings: %q", got)
		}
		return nil
	})
}

func errorOf[T any](_ T, err error) error { return err }

func TestKindsOfGroupsStayApart(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	m, ctx, groups := f.join("ann", "jobs"), f.Admin(), broker.NewGroupService(f.node.Broker)
	m.fetch(1, "")
	m.beats++
	f.want("a wrong epoch", m.heartbeat().ErrorCode, kerr.FencedMemberEpoch)
	m.leave()
	m.beats = 1
	f.want("a member that has left", m.heartbeat().ErrorCode, kerr.UnknownMemberID)
	commit := broker.OffsetCommit{
		Group: "g", By: broker.GroupMember{Generation: -1}, Offsets: []broker.GroupOffset{{Partition: broker.GroupPartition{Topic: "jobs"}}},
	}
	errs, err := groups.Commit(ctx, commit)
	must(t, err)
	for name, err := range map[string]error{
		"commit":   errs[0],
		"offsets":  errorOf(groups.Offsets(ctx, "g", commit.By, nil)),
		"KIP-848":  errorOf(groups.Reconcile(ctx, "g", broker.MemberBeat{Member: "m", Names: []string{"jobs"}})),
		"join":     errorOf(f.node.JoinGroup(ctx, "g", api.GroupJoin{Topics: []string{"jobs"}}, broker.OffsetSpec{})),
		"reset":    errorOf(f.node.ResetGroup(ctx, "g", "jobs", nil, broker.GroupPlace{})),
		"describe": errorOf(f.node.Group(ctx, "g")),
	} {
		if !errcode.Is(err, errcode.GroupIDNotFound) {
			t.Errorf("%s: %v", name, err)
		}
	}
	const name = "share:g:jobs"
	for what, err := range map[string]error{
		"receive": errorOf(f.node.Receive(ctx, name, queues.Want{})),
		"settle":  f.node.Settle(ctx, name, queuestate.Ack, api.QueueSettle{Receipts: []string{"0-0-1"}}),
		"delete":  f.node.DeleteQueue(ctx, name),
	} {
		if !errcode.Is(err, errcode.InvalidRequest) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if all, err := f.node.Groups(ctx); len(all) > 0 || err != nil {
		t.Errorf("the consumer groups: %+v, %v", all, err)
	}
	commit.Group, f.group, m.beats = "consumers", "consumers", 0
	must(t, errorOf(groups.Commit(ctx, commit)))
	f.want("a share consumer in a consumer group", m.heartbeat("jobs").ErrorCode, kerr.GroupIDNotFound)
	f.want("seek in a consumer group", f.seek(0, 0), kerr.GroupIDNotFound)
	f.want("delete a consumer group", f.delete(), nil)
}

func TestPermissions(t *testing.T) {
	f := start(t, kafkatest.Options{Auth: broker.AuthOn}, 1)
	f.CreateTopic("dead", 1)
	svc := broker.NewGroupService(f.node.Broker).Shares()
	ctx := broker.CalledBy(t.Context(), broker.Caller{Identity: &broker.Identity{Principal: "User:alice"}})
	grant := func(operation, kind, name string) {
		acl := api.ACL{Principal: "User:alice", Operation: operation, ResourceType: kind, Name: name}
		must(t, errorOf(f.node.Security().AddACLs(f.Admin(), []api.ACL{acl})))
	}
	session := broker.ShareSession{Group: "g", Lease: 1}
	var received int
	fetch := func(ctx context.Context) error {
		topic := &broker.ShareTopic{Name: "jobs", Partitions: []int32{0}}
		svc.Fetch(ctx, &broker.ShareFetch{Session: session, Topics: []*broker.ShareTopic{topic}, MaxRecords: 1, MaxBytes: 1 << 20})()
		received = len(topic.Received.Records)
		return topic.Err
	}
	refused := func(code errcode.Code, errs map[string]error) {
		t.Helper()
		for name, err := range errs {
			if !errcode.Is(err, code) {
				t.Errorf("%s: %v, want %v", name, err, code)
			}
		}
	}
	write := func() {
		a := broker.DirectAppend{Topic: "jobs", Batch: recordtest.Batch(t, "a")}
		must(t, errorOf(broker.NewPartitions(f.node.Broker).Append(f.Admin(), a)))
	}
	write()
	beat, start := broker.MemberBeat{Member: "m", Names: []string{"jobs"}}, map[string]map[int32]int64{"jobs": {0: 0}}
	refused(errcode.GroupAuthorizationFailed, map[string]error{
		"Heartbeat": errorOf(svc.Heartbeat(ctx, "g", beat)), "Fetch": fetch(ctx), "Acknowledge": errorOf(svc.Acknowledge(ctx, session, "jobs", nil, false)),
		"Positions": errorOf(svc.Positions(ctx, "g")), "Seek": errorOf(svc.Seek(ctx, "g", start)), "Settings": errorOf(svc.Settings(ctx, "g")),
	})
	grant("read", "group", "g")
	refused(errcode.GroupAuthorizationFailed, map[string]error{
		"Forget": errorOf(svc.Forget(ctx, "g", nil)), "Configure": svc.Configure(ctx, "g", changeOf()),
	})
	grant("delete", "group", "g")
	sought, _ := svc.Seek(ctx, "g", start)
	forgotten, _ := svc.Forget(ctx, "g", []string{"jobs"})
	must(t, errorOf(svc.Heartbeat(f.Admin(), "g", beat)))
	deadLetters := changeOf("errors.deadletterqueue.topic.name=dead")
	refused(errcode.TopicAuthorizationFailed, map[string]error{
		"Heartbeat": errorOf(svc.Heartbeat(ctx, "g", beat)), "Fetch": fetch(ctx), "Acknowledge": errorOf(svc.Acknowledge(ctx, session, "jobs", nil, false)),
		"Seek": sought["jobs"], "Forget": forgotten["jobs"], "dead letters": svc.Configure(ctx, "g", deadLetters),
	})
	must(t, svc.Configure(f.Admin(), "g", deadLetters))
	f.eventually(func() error {
		if err := fetch(f.Admin()); err != nil {
			return err
		}
		if q, err := f.node.Queue(f.Admin(), "share:g:jobs"); err != nil || q.DeadLetterTopic == "" {
			return fmt.Errorf("the queue: %+v, %w", q, err)
		}
		return nil
	})
	if positions, err := svc.Positions(ctx, "g"); len(positions) > 0 || err != nil {
		t.Errorf("the positions in a forbidden topic: %v, %v", positions, err)
	}
	grant("read", "topic", "jobs")
	refused(errcode.TopicAuthorizationFailed, map[string]error{"dead letters without write": svc.Configure(ctx, "g", deadLetters)})
	refused(errcode.TopicAuthorizationFailed, map[string]error{"a fetch without write on the dead-letter topic": fetch(ctx)})
	grant("write", "topic", "dead")

	// The queue follows a topic that is created again, because each fetch is authorized.
	must(t, f.node.DeleteTopic(f.Admin(), "jobs"))
	f.CreateTopic("jobs", 1)
	write()
	limit := api.Quota{Principal: "User:alice", QuotaLimits: api.QuotaLimits{FetchBytesPerSecond: 1}}
	must(t, errorOf(f.node.Security().SetQuota(f.Admin(), limit)))
	if err := fetch(ctx); err != nil || received != 1 {
		t.Fatalf("%d records, %v", received, err)
	}
	refused(errcode.ThrottlingQuotaExceeded, map[string]error{"after a fetch beyond the quota": f.node.Security().Admit(ctx, broker.WorkFetch)})
}
