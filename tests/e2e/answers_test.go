package e2e

import (
	"encoding/json"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestStoredAnswersAreHiddenAndDeleted(t *testing.T) {
	t.Parallel()
	const answers = "__derivation_state_1_answers"
	b, ctx := harness.Start(t, harness.Options{Security: harness.NewSecurity(t)}), deadline(t)
	c := b.Client(t)
	pushPlugins(t, c, "lookup")
	must(c.CreateTopic(ctx, client.TopicSpec{Name: "allowed", Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}}))(t)
	topic(t, c, "visits", 1)
	topic(t, c, "admitted", 1)
	produce(t, c, "allowed", 0, "a=1")
	produce(t, c, "visits", 0, "b=1", "a=2")
	stage := client.Stage{Module: "lookup", Config: json.RawMessage(`{"table":"allowed","missing":"drop"}`)}
	spec := client.DerivationSpec{Topic: "visits", Output: "admitted", StartFrom: client.Earliest, Stages: []client.Stage{stage}}
	must(c.PutDerivation(ctx, "admit", spec))(t)
	awaitEnd(t, c, "admitted", 0, 1)
	if got := rows(t, c, "admitted", 0); len(got) != 1 || got[0].Key != "a" {
		t.Errorf("the output is %+v", got)
	}
	replicatest.Await(t, "the answers are deleted", func() bool {
		res := must(c.FetchPartition(ctx, client.PartitionFetch{Topic: answers, Offset: client.Latest}))(t)
		defer res.Release()
		return res.Partitions[0].LogStartOffset > 0 && res.Partitions[0].LogStartOffset == res.Partitions[0].HighWatermark
	})

	security := client.NewSecurity(c)
	must(security.CreateACLs(ctx, client.ACL{Principal: "User:developer", Role: "developer", Name: "*"}))(t)
	token := must(security.CreateToken(ctx, client.TokenSpec{Principal: "User:developer"}))(t).Token
	_, err := b.ClientWith(t, client.Options{Token: token}).FetchPartition(ctx, client.PartitionFetch{Topic: answers})
	if !client.IsCode(err, errcode.AuthorizationFailed) && !client.IsCode(err, errcode.TopicAuthorizationFailed) {
		t.Errorf("a user who can read all topics fetches the answers: %v", err)
	}

	if err := c.DeleteDerivation(ctx, "admit"); err != nil {
		t.Fatal(err)
	}
	replicatest.Await(t, "the answer log is deleted", func() bool {
		_, err := c.Topic(ctx, answers)
		return client.IsCode(err, errcode.UnknownTopicOrPartition)
	})
}
