package security_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func expectCode(t *testing.T, what string, got int16, want *kerr.Error) {
	t.Helper()
	if kerr.TypedErrorForCode(got) != want {
		t.Errorf("%s: got %v, want %v", what, kerr.ErrorForCode(got), want)
	}
}

func allACLs() *kmsg.DescribeACLsRequest {
	return &kmsg.DescribeACLsRequest{Version: 3, ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
}

// grant creates an ACL for alice from a text such as "allow read literal topic orders *".
func grant(t *testing.T, conn *kafkatest.Conn, text string) int16 {
	t.Helper()
	words := strings.Fields(text)
	c := kmsg.CreateACLsRequestCreation{Principal: "User:alice", ResourceName: words[4], Host: words[5]}
	kafkatest.Must(t, c.PermissionType.UnmarshalText([]byte(words[0])))
	kafkatest.Must(t, c.Operation.UnmarshalText([]byte(words[1])))
	kafkatest.Must(t, c.ResourcePatternType.UnmarshalText([]byte(words[2])))
	kafkatest.Must(t, c.ResourceType.UnmarshalText([]byte(words[3])))
	q := &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{c}}
	return kafkatest.Ask[*kmsg.CreateACLsResponse](conn, q).Results[0].ErrorCode
}

func TestACLsRoundTrip(t *testing.T) {
	f := start(t, kafkatest.Options{})
	admin := f.connect("admin")
	accepted := []string{
		"allow read prefixed topic ord *", "deny all literal topic orders *", "allow describe_configs literal topic * *",
		"allow write literal topic other *", "allow read literal group a:b *", "allow write literal transactional_id t *",
		"allow idempotent_write literal cluster kafka-cluster *", "allow describe literal cluster kafka-cluster *",
	}
	for _, text := range accepted {
		expectCode(t, text, grant(t, admin, text), nil)
	}
	for _, text := range []string{ // none of them could be enforced
		"deny read literal topic orders 10.0.0.1", "deny describe_configs literal topic orders *",
		"deny idempotent_write literal cluster kafka-cluster *", "allow create literal cluster kafka-cluster *",
		"allow read match topic orders *",
	} {
		expectCode(t, text, grant(t, admin, text), kerr.InvalidRequest)
	}
	alice := f.connect("alice")
	expectCode(t, "by alice", grant(t, alice, accepted[0]), kerr.ClusterAuthorizationFailed)
	if listed := kafkatest.Ask[*kmsg.DescribeACLsResponse](alice, allACLs()).Resources; len(listed) != len(accepted)-1 {
		t.Errorf("resources: %+v", listed)
	}
	matching := kmsg.DeleteACLsRequestFilter{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: new("orders"),
		ResourcePatternType: kmsg.ACLResourcePatternTypeMatch, Operation: 1, PermissionType: 1,
	}
	everything := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
	q := &kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{matching, everything}}
	expectCode(t, "deleted by alice", kafkatest.Ask[*kmsg.DeleteACLsResponse](alice, q).Results[0].ErrorCode,
		kerr.ClusterAuthorizationFailed)
	deleted := kafkatest.Ask[*kmsg.DeleteACLsResponse](admin, q).Results
	left, err := f.security.ACLs(f.Admin(), "")
	if len(deleted[0].MatchingACLs) != 3 || len(deleted[1].MatchingACLs) != 5 || len(left) != 0 || err != nil {
		t.Errorf("deleted %+v, left %+v, %v", deleted, left, err)
	}
}

func TestListedACLsGrantNothingMoreWhenTheyAreCreated(t *testing.T) {
	f := start(t, kafkatest.Options{})
	f.CreateTopic("orders", 1)
	_, _, err := f.Nodes[0].PutModule(f.Admin(), "pass", wasmtest.Identity())
	kafkatest.Must(t, err)
	_, _, err = f.Nodes[0].PutView(f.Admin(), "clean", api.ViewSpec{Topic: "orders", Stages: []api.Stage{{Module: "pass"}}}, nil)
	kafkatest.Must(t, err)
	admin := f.connect("admin")
	everything := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
	for text, want := range map[string]int{
		"allow read literal view *": 0, "allow read literal view clean": 0, "allow all prefixed view x": 0,
		"allow read literal topic *": 0, "allow read prefixed topic cl": 0,
		"allow alter literal cluster *": 0, "allow describe literal security *": 0,
		"allow read literal topic,view *": 1, "allow alter literal cluster,security *": 1,
		"allow read literal topic orders": 1, "allow read prefixed topic a": 1, "allow write literal topic *": 1,
		"allow cluster_action literal cluster *": 1, "deny read literal view clean": 1, "deny read literal topic *": 1,
	} {
		w := strings.Fields(text)
		var acls []api.ACL
		for kind := range strings.SplitSeq(w[3], ",") {
			acls = append(acls, api.ACL{
				Principal: "User:alice", Permission: w[0], Operation: w[1], Pattern: w[2], ResourceType: kind, Name: w[4],
			})
		}
		_, err := f.security.AddACLs(f.Admin(), acls)
		kafkatest.Must(t, err)
		listed := kafkatest.Ask[*kmsg.DescribeACLsResponse](admin, allACLs()).Resources
		q := &kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{everything}}
		deleted := kafkatest.Ask[*kmsg.DeleteACLsResponse](admin, q).Results[0].MatchingACLs
		if left, err := f.security.ACLs(f.Admin(), ""); len(listed) != want || len(deleted) != want || len(left) != 0 || err != nil {
			t.Errorf("%s: listed %+v, deleted %+v, left %+v, %v", text, listed, deleted, left, err)
		}
	}
}

func TestAnAnalystReadsAViewButNotItsTopic(t *testing.T) {
	f := start(t, kafkatest.Options{})
	f.CreateTopic("orders", 1)
	_, _, err := f.Nodes[0].PutModule(f.Admin(), "pass", wasmtest.Identity())
	kafkatest.Must(t, err)
	_, _, err = f.Nodes[0].PutView(f.Admin(), "clean",
		api.ViewSpec{Topic: "orders", Stages: []api.Stage{{Module: "pass"}}}, nil)
	kafkatest.Must(t, err)
	_, err = f.Nodes[0].ProduceRecords(f.Admin(), "orders", []broker.InputRecord{{}})
	kafkatest.Must(t, err)
	admin, alice := f.connect("admin"), f.connect("alice")
	expectCode(t, "grant", grant(t, admin, "allow read literal topic clean *"), nil)

	reader := f.Client(kgo.SASL(passwordMechanisms("alice", password)[1]), kgo.ConsumeTopics("clean"))
	if fetches := reader.PollFetches(t.Context()); fetches.NumRecords() != 1 {
		t.Fatalf("reading the view: %v", fetches.Err())
	}
	all := kafkatest.Ask[*kmsg.MetadataResponse](alice, &kmsg.MetadataRequest{Version: 12}).Topics
	id, err := broker.NewTopology(f.Nodes[0].Broker).IDOf(f.Admin(), "orders")
	if err != nil || len(all) != 1 || *all[0].Topic != "clean" || all[0].TopicID == id {
		t.Fatalf("alice sees %+v, %v", all, err)
	}
	q := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: id}, {Topic: new("orders")}}}
	topics := kafkatest.Ask[*kmsg.MetadataResponse](alice, q).Topics
	if topics[0].Topic != nil || topics[1].TopicID == id {
		t.Errorf("metadata reveals the topic: %+v", topics)
	}
	for i, version := range []int16{13, 12} {
		expectCode(t, "metadata", topics[i].ErrorCode, kerr.TopicAuthorizationFailed)
		fetch, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		fetch.Version, partition.PartitionMaxBytes = version, 1<<20
		fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", TopicID: id,
			Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		got := kafkatest.Ask[*kmsg.FetchResponse](alice, fetch).Topics[0].Partitions[0]
		if expectCode(t, "fetch", got.ErrorCode, kerr.TopicAuthorizationFailed); len(got.RecordBatches) > 0 {
			t.Error("the topic was read")
		}
	}
	deletion := &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"clean"}}
	expectCode(t, "deleting a view", kafkatest.Ask[*kmsg.DeleteTopicsResponse](admin, deletion).Topics[0].ErrorCode,
		kerr.InvalidTopicException)
}

func TestTheFacadeRefusesACallerWithoutPermissions(t *testing.T) {
	f := start(t, kafkatest.Options{})
	f.CreateTopic("orders", 1)
	b := f.Nodes[0].Broker
	topology, topics, credentials := broker.NewTopology(b), broker.NewTopicAdmin(b), broker.NewSCRAM(b)
	id, err := topology.IDOf(f.Admin(), "orders")
	kafkatest.Must(t, err)
	ctx := broker.CalledBy(t.Context(), broker.Caller{Identity: &broker.Identity{Principal: "User:nobody"}})
	last := func(results ...any) error { err, _ := results[len(results)-1].(error); return err }
	for name, err := range map[string]error{
		"anonymous Node": last(topology.Node(t.Context(), "1")), "anonymous Names": last(topology.Names(t.Context())),
		"anonymous Describe": last(topology.Describe(t.Context())), "NameOf": last(topology.NameOf(ctx, id)),
		"IDOf": last(topology.IDOf(ctx, "orders")), "Lookup": topology.Lookup(ctx, "orders")[0].Err,
		"Create":    last(topics.Create(ctx, api.TopicSpec{Name: "new"}, broker.TopicOptions{ValidateOnly: true})),
		"Configure": topics.Configure(ctx, "orders", nil, true), "Grow": topics.Grow(ctx, "orders", 2, broker.TopicOptions{}),
		"DefaultReplication": last(topics.DefaultReplication(ctx)), "Storage": last(topics.Storage(ctx)),
		"Iterations": last(credentials.Iterations(ctx)), "Set": credentials.Set(ctx, "alice", broker.SaltedPassword{}),
		"Delete": credentials.Delete(ctx, "alice", "SCRAM-SHA-256"),
	} {
		if e := errcode.From(err); e == nil || !strings.HasPrefix(e.Code.String(), "AUTHENTICATION_F") &&
			!strings.HasSuffix(e.Code.String(), "AUTHORIZATION_FAILED") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestACLsOfConnectorsAreNotListed(t *testing.T) {
	f := start(t, kafkatest.Options{})
	var acls []api.ACL
	for _, kind := range []string{"link", "sink", "source", "group"} {
		acls = append(acls, api.ACL{Principal: "User:alice", Role: "developer", ResourceType: kind, Name: "x"})
	}
	_, err := f.security.AddACLs(f.Admin(), acls)
	kafkatest.Must(t, err)
	resp := kafkatest.Ask[*kmsg.DescribeACLsResponse](f.connect("admin"), allACLs())
	if resp.ErrorCode != 0 || len(resp.Resources) != 1 || resp.Resources[0].ResourceType != kmsg.ACLResourceTypeGroup {
		t.Errorf("listed %+v", resp)
	}
}
