package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// tieringSince is the first version with tiered storage.
const tieringSince = 13

// storeTiered stores a topic whose older records are only in the tier store, in several objects, of which a purge has
// rewritten the first. A later object covers an aborted transaction. tiering_test.go in the parent package continues the
// topic. It is called before the restart and again before the kill.
func (w *workload) storeTiered(ctx context.Context, name string) error {
	config := map[string]string{
		"remote.storage.enable": "true", "local.retention.bytes": "1", "retention.ms": "-1", "segment.bytes": "65536",
	}
	if _, err := w.c.CreateTopic(ctx, client.TopicSpec{Name: name, Partitions: 1, Config: config}); err != nil {
		return err
	}
	var seen client.PartitionTier
	awaitTier := func(done func(client.PartitionTier) bool) error {
		return await(func() (bool, error) {
			t, err := w.c.Topic(ctx, name)
			if err != nil || t.UploadLagBytes > 0 || !done(t.State[0].Tier) {
				return false, err
			}
			seen = t.State[0].Tier
			return true, nil
		})
	}
	for round := range 3 {
		if round == 1 { // after the records that the purge deletes
			if err := abortIn(ctx, w.c, name); err != nil {
				return err
			}
		}
		if err := w.codecs(ctx, name, 20); err != nil {
			return err
		}
		if err := awaitTier(func(t client.PartitionTier) bool { return t.LocalStartOffset > seen.RemoteEndOffset }); err != nil {
			return fmt.Errorf("%s keeps its local records: %w", name, err)
		}
	}
	if _, err := w.c.DeleteRecords(ctx, name, 0, "30"); err != nil {
		return err
	}
	return awaitTier(func(t client.PartitionTier) bool { return t.RemoteBytes < seen.RemoteBytes })
}

// abortIn leaves the record "aborted" of an aborted transaction in a topic.
func abortIn(ctx context.Context, c *client.Client, topic string) error {
	p, err := client.NewTransactionalProducer(ctx, c, client.TransactionOptions{ID: topic})
	if err != nil {
		return err
	}
	abort := errors.New("abort")
	err = p.Transact(ctx, func(tx *client.Transaction) error {
		return cmp.Or(tx.Send(ctx, topic, client.Record{Value: []byte("aborted")}), tx.Flush(ctx), abort)
	})
	if !errors.Is(err, abort) {
		return errors.Join(err, errors.New("the transaction was not aborted"))
	}
	return nil
}
