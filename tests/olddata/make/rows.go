package main

import (
	"context"
	"encoding/json"
	"errors"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// totalOfRows stores a repartitioned total of rows that have looked up a table. rows_test.go in the parent package continues it.
func totalOfRows(ctx context.Context, c *client.Client) (err error) {
	for name, partitions := range map[string]int32{"loans": 2, "branches": 1, "debt": 1} {
		err = errors.Join(err, errorOf(c.CreateTopic(ctx, client.TopicSpec{Name: name, Partitions: partitions, Config: map[string]string{"cleanup.policy": "compact"}})))
	}
	spec := client.DerivationSpec{Topic: "loans", Output: "debt", Stages: []client.Stage{
		{Module: "lookup", Config: json.RawMessage(`{"table":"branches","key":"value.branch","fields":["city"]}`)},
		{Module: "aggregate", Config: json.RawMessage(`{"by":"value.city","fields":["amount"]}`)},
	}}
	err = errors.Join(err, write(ctx, c, "branches", []byte("1"), []byte(`{"city":"Oslo"}`)),
		write(ctx, c, "loans", []byte("a"), []byte(`{"branch":1,"amount":3}`)), write(ctx, c, "loans", []byte("b"), []byte(`{"branch":1,"amount":4}`)),
		errorOf(c.PutDerivation(ctx, "debt", spec)))
	return errors.Join(err, await(func() (bool, error) {
		t, err := c.Topic(ctx, "debt")
		return err == nil && t.Records == 2, err
	}))
}
