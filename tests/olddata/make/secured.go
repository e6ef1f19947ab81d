package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
	"github.com/wasmill/wasmill/tests/olddata"
)

// securedSince is the first version with authentication and a Kafka listener.
const securedSince = 7

// storeSecured stores the state of those features; secured_test.go in the parent package checks it. It is called before
// the restart and again before the kill, so that both snapshots and logs have such state.
func storeSecured(ctx context.Context, b *launch.Broker, name string) error {
	c, err := client.New(client.Options{Server: b.URL, Token: olddata.AdminToken})
	if err != nil {
		return err
	}
	defer c.Close()
	admin, principal := client.NewSecurity(c), "User:"+name
	stage := client.Stage{Module: "same", Routes: []string{}, Config: json.RawMessage(`{"key":{"$secret":"` + name + `"}}`)}
	return errors.Join(
		createTopic(ctx, c, name, "by HTTP"),
		errorOf(admin.PutUser(ctx, name, olddata.Password)),
		errorOf(admin.PutSecret(ctx, name, "not really secret")),
		errorOf(admin.PutQuota(ctx, principal, client.QuotaLimits{Connections: 100})),
		errorOf(admin.CreateACLs(ctx, client.ACL{Principal: principal, Role: "consumer", Name: name + "-", Pattern: "prefixed"})),
		errorOf(c.PutView(ctx, name+"-view", name, []client.Stage{stage})),
		transactInOneEpoch(ctx, b.Kafka, name),
	)
}

// transactInOneEpoch commits, aborts and commits, then stores a group offset with metadata.
func transactInOneEpoch(ctx context.Context, address, name string) error {
	k, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.TransactionalID(name+" producer"),
		kgo.MaxVersions(kversion.V3_5_0()), kgo.DefaultProduceTopic(name))
	if err != nil {
		return err
	}
	defer k.Close()
	for _, value := range []string{"first", "aborted", "second"} {
		if err := errors.Join(k.BeginTransaction(), k.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(),
			k.EndTransaction(ctx, kgo.TransactionEndTry(value != "aborted"))); err != nil {
			return err
		}
	}
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group, commit.Generation = name+" group", -1
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{
		{Offset: 1, LeaderEpoch: -1, Metadata: new("note")},
	}}}
	resp, err := commit.RequestWith(ctx, k)
	if err == nil && resp.Topics[0].Partitions[0].ErrorCode != 0 {
		err = fmt.Errorf("commit an offset: error %d", resp.Topics[0].Partitions[0].ErrorCode)
	}
	return err
}
