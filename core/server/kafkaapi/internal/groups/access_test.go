package groups_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/groups"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

var outside = broker.GroupMember{Generation: -1}

// secured has the topics "a1" and "a2" and the group "g" with offsets in both. The context is that of alice.
func secured(t *testing.T, acls ...api.ACL) (*kafkatest.Cluster, *broker.GroupService, context.Context) {
	cluster := kafkatest.Start(t, kafkatest.Options{Auth: broker.AuthOn})
	cluster.CreateTopic("a1", 1)
	cluster.CreateTopic("a2", 1)
	svc, security := broker.NewGroupService(cluster.Nodes[0].Broker), cluster.Nodes[0].Security()
	errs, err := svc.Commit(cluster.Admin(), bothTopics())
	kafkatest.Must(t, errors.Join(append(errs, err)...))
	if len(acls) > 0 {
		_, err = security.AddACLs(cluster.Admin(), acls)
		kafkatest.Must(t, err)
	}
	return cluster, svc, broker.CalledBy(
		t.Context(), broker.Caller{Identity: &broker.Identity{Principal: "User:alice"}},
	)
}

func bothTopics() broker.OffsetCommit {
	offsets := []broker.GroupOffset{groups.Offset("a1", 0, 1, -1, nil), groups.Offset("a2", 0, 1, -1, nil)}
	return broker.OffsetCommit{Group: "g", By: outside, Offsets: offsets}
}

func allowRead(kind, name string) api.ACL {
	return api.ACL{Principal: "User:alice", Operation: "read", ResourceType: kind, Name: name}
}

func errorOf[T any](_ T, err error) error { return err }

func TestEveryMethodNeedsPermission(t *testing.T) {
	t.Parallel()
	_, svc, ctx := secured(t)
	for name, err := range map[string]error{
		"Coordinators":  svc.Coordinators(ctx, false, "g")[0].Err,
		"Commit":        errorOf(svc.Commit(ctx, bothTopics())),
		"Offsets":       errorOf(svc.Offsets(ctx, "g", outside, nil)),
		"DeleteOffsets": errorOf(svc.DeleteOffsets(ctx, "g", nil)),
		"Describe":      errorOf(svc.Describe(ctx, "g")),
		"Join":          errorOf(svc.Join(ctx, "g", broker.ClassicJoin{}, true)),
		"Sync":          errorOf(svc.Sync(ctx, "g", broker.ClassicSync{})),
		"Heartbeat":     svc.Heartbeat(ctx, "g", outside),
		"Leave":         errorOf(svc.Leave(ctx, "g", nil)),
		"Reconcile":     errorOf(svc.Reconcile(ctx, "g", broker.MemberBeat{})),
	} {
		if !errcode.Is(err, errcode.GroupAuthorizationFailed) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := svc.Coordinators(ctx, true, "t")[0].Err; !errcode.Is(err, errcode.TransactionalIDAuthorizationFailed) {
		t.Errorf("the coordinator of a transactional id: %v", err)
	}
	if all, err := svc.List(ctx); len(all) > 0 || err != nil {
		t.Errorf("List: %+v, %v", all, err)
	}
}

func TestForbiddenTopicsStayHidden(t *testing.T) {
	t.Parallel()
	cluster, svc, ctx := secured(t, allowRead("group", "g"), allowRead("topic", "a1"), allowRead("topic", "a3"))
	if errs, err := svc.Commit(
		ctx, bothTopics(),
	); err != nil || errs[0] != nil ||
		!errcode.Is(errs[1], errcode.TopicAuthorizationFailed) {
		t.Errorf("commit: %v, %v", errs, err)
	}
	for _, topics := range [][]string{nil, {"a1", "a2"}} {
		if got, err := svc.Offsets(
			ctx, "g", outside, topics,
		); err != nil || len(got.Offsets) != 1 ||
			len(got.Refused) != len(topics)/2 {
			t.Errorf("the offsets of %v: %+v, %v", topics, got, err)
		}
	}
	beat := broker.MemberBeat{Member: "m", RebalanceTimeout: time.Minute, Names: []string{"a2"}}
	if _, err := svc.Reconcile(ctx, "g", beat); !errcode.Is(err, errcode.TopicAuthorizationFailed) {
		t.Errorf("a subscription by name: %v", err)
	}
	beat.Names, beat.Pattern = nil, new("a|a.")
	own, err := svc.Reconcile(ctx, "g", beat)
	kafkatest.Must(t, err)
	cluster.CreateTopic("a3", 1)
	_, err = svc.Reconcile(ctx, "g", broker.MemberBeat{Member: "m", Epoch: own.Epoch})
	kafkatest.Must(t, err)
	if d, err := svc.Describe(
		cluster.Admin(), "g",
	); err != nil ||
		!slices.Equal(d.Members[0].Topics, []string{"a1", "a3"}) {
		t.Errorf("a subscription by pattern: %+v, %v", d, err)
	}
}
