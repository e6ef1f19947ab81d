package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
	"github.com/wasmill/wasmill/tests/olddata"
)

// identitiesSince is the first version with the state of this file. identities_test.go in the parent package checks it.
const identitiesSince = 10

// storeGap stores the gap after a commit in a view. It then purges the committed offset, and waits until the purged
// records have been erased from their segment.
func storeGap(ctx context.Context, b *launch.Broker, dir string) error {
	const purged = "dropped and purged"
	err := errors.Join(createTopic(ctx, b.Client, "ledger", purged, purged, "dropped", "kept"),
		errorOf(b.Client.PutView(ctx, olddata.GapView, "ledger", []client.Stage{{Module: "commands"}})))
	if err != nil {
		return err
	}
	k, err := olddata.NewKafkaClient(b.Kafka)
	if err != nil {
		return err
	}
	defer k.Close()
	m, err := joinClassic(ctx, k, olddata.GapGroup)
	if err != nil {
		return err
	}
	resp, err := (&kmsg.OffsetCommitRequest{
		Group: m.Group, MemberID: m.ID, Generation: m.Generation,
		Topics: []kmsg.OffsetCommitRequestTopic{{
			Topic: olddata.GapView, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}},
		}},
	}).RequestWith(ctx, k)
	if err != nil {
		return err
	}
	if err := errors.Join(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode), m.Heartbeat(ctx, k)); err != nil {
		return err
	}
	err = await(func() (bool, error) {
		offset, err := olddata.GapOffset(ctx, k)
		return offset == 3, err
	})
	if err := errors.Join(err, errorOf(b.Client.DeleteRecords(ctx, "ledger", 0, "2"))); err != nil {
		return err
	}
	return await(func() (bool, error) {
		segments, err := filepath.Glob(filepath.Join(dir, "partitions", "ledger.*", "0", "*.seg"))
		for _, name := range segments {
			if content, _ := os.ReadFile(name); bytes.Contains(content, []byte(purged)) { // the file may be gone
				return false, ctx.Err()
			}
		}
		return true, err
	})
}

// storeIdentities stores a user with an extended name, a re-created view, and a queue whose dead-letter topic was
// re-created. The broker must enforce permissions.
func storeIdentities(ctx context.Context, b *launch.Broker) error {
	c, err := client.New(client.Options{Server: b.URL, Token: olddata.AdminToken})
	if err != nil {
		return err
	}
	defer c.Close()
	same := []client.Stage{{Module: "same"}}
	return errors.Join(
		errorOf(client.NewSecurity(c).PutUser(ctx, "app+1@example.org", olddata.Password)),
		createTopic(ctx, c, "claims"), createTopic(ctx, c, "claims-dead"),
		errorOf(c.PutView(ctx, "claims-view", "claims", same)),
		errorOf(c.PutQueue(ctx, "replaced-letters", client.QueueSpec{Topic: "claims", DeadLetterTopic: "claims-dead"})),
		c.DeleteView(ctx, "claims-view"), errorOf(c.PutView(ctx, "claims-view", "claims", same)),
		c.DeleteTopic(ctx, "claims-dead"), createTopic(ctx, c, "claims-dead"),
	)
}
