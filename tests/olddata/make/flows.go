package main

import (
	"context"
	"encoding/json"
	"errors"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// repartitioned stores a count of one group whose records are in both partitions. flows_test.go in the parent package
// continues it.
func repartitioned(ctx context.Context, c *client.Client) error {
	count := client.DerivationSpec{Topic: "logins", Output: "login-counts", Stages: []client.Stage{
		{Module: "aggregate", Config: json.RawMessage(`{"by":"value.user"}`)},
	}}
	err := errors.Join(errorOf(c.CreateTopic(ctx, client.TopicSpec{Name: "logins", Partitions: 2})),
		createTopic(ctx, c, "login-counts"), errorOf(c.PutDerivation(ctx, "count-logins", count)))
	for partition := range int32(2) {
		r := client.NewJSONRecord(nil, []byte(`{"user":"ann"}`))
		r.Partition = &partition
		err = errors.Join(err, errorOf(c.ProduceRecords(ctx, "logins", []client.JSONRecord{r})))
	}
	return err
}

// grownTable adds a partition to a table, and stores a key in both partitions.
func grownTable(ctx context.Context, c *client.Client) error {
	price := func(partition int32, timestamp, value string) error {
		r := client.NewJSONRecord([]byte("1"), []byte(value))
		r.Partition, r.Timestamp = &partition, json.RawMessage(timestamp)
		return errorOf(c.ProduceRecords(ctx, "tariffs", []client.JSONRecord{r}))
	}
	join := client.Stage{Module: "lookup", Config: json.RawMessage(`{"table":"tariffs","key":"value.item","into":"price"}`)}
	return errors.Join(
		errorOf(c.CreateTopic(ctx, client.TopicSpec{Name: "tariffs", Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}})),
		errorOf(c.AlterTopic(ctx, "tariffs", client.TopicChange{Partitions: 2})), price(0, "1000", "5"), price(1, "2000", "7"),
		createTopic(ctx, c, "quotes", `{"item":1}`), errorOf(c.PutView(ctx, "priced", "quotes", []client.Stage{join})))
}

// skippedRecord stores a derivation that has skipped one record into a dead-letter topic, and has paused at the next.
func skippedRecord(ctx context.Context, c *client.Client) error {
	spec := client.DerivationSpec{Topic: "appeals", Output: "shop-appeals", Stages: []client.Stage{needsShop(client.OnErrorPause, "")}}
	pausesAt := func(offset int64) error {
		return await(func() (bool, error) {
			d, err := c.Derivation(ctx, "picky")
			return err == nil && d.PausedRecord != nil && d.PausedRecord.Offset == offset, err
		})
	}
	skip := client.DerivationChange{Skip: &client.RecordSkip{DeadLetterTopic: "appeals-dead"}}
	return errors.Join(createTopic(ctx, c, "appeals", `{"n":1}`, `{"n":2}`, `{"shop":"a"}`), createTopic(ctx, c, "shop-appeals"),
		createTopic(ctx, c, "appeals-dead"), errorOf(c.PutDerivation(ctx, "picky", spec)),
		pausesAt(0), errorOf(c.AlterDerivation(ctx, "picky", skip)), pausesAt(1))
}

// joinedStreams stores a join with one pair, and one order that waits for its payment.
func joinedStreams(ctx context.Context, c *client.Client) error {
	spec := client.DerivationSpec{
		Inputs: []client.DerivationInput{{Topic: "purchases", Key: "value.id"}, {Topic: "charges", Key: "value.purchase"}},
		Output: "paid", IdleTimeoutMS: client.IdleTimeoutOff,
		Stages: []client.Stage{{Module: "join", Config: json.RawMessage(`{"within":"36500d"}`)}},
	}
	return errors.Join(createTopic(ctx, c, "purchases", `{"id":1}`, `{"id":2}`), createTopic(ctx, c, "charges", `{"purchase":1}`),
		createTopic(ctx, c, "paid"), errorOf(c.PutDerivation(ctx, "match", spec)))
}

// windowOfWindows stores a count per 10 ms with a grace period, and a count of those per 100 ms. Both have an open window.
func windowOfWindows(ctx context.Context, c *client.Client) error {
	spec := client.DerivationSpec{Topic: "beats", Output: "beat-counts", IdleTimeoutMS: client.IdleTimeoutOff, Stages: []client.Stage{
		{Module: "aggregate", Config: json.RawMessage(`{"size":"10ms","grace":"5ms"}`)},
		{Module: "aggregate", Config: json.RawMessage(`{"size":"100ms","grace":"0s"}`)},
	}}
	err := errors.Join(createTopic(ctx, c, "beats"), createTopic(ctx, c, "beat-counts"), errorOf(c.PutDerivation(ctx, "count-beats", spec)))
	for _, at := range []string{"1", "20"} {
		r := client.NewJSONRecord(nil, []byte(`{}`))
		r.Timestamp = json.RawMessage(at)
		err = errors.Join(err, errorOf(c.ProduceRecords(ctx, "beats", []client.JSONRecord{r})))
	}
	return err
}
