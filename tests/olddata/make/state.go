package main

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// statefulDerivation stores values, expiring values and timers. state_test.go in the parent package
// continues it.
func statefulDerivation(ctx context.Context, c *client.Client) error {
	for _, name := range []string{"unique", "aggregate"} {
		wasm, err := plugins.Module(name)
		if err = errors.Join(err, errorOf(c.PutModule(ctx, name, wasm))); err != nil {
			return err
		}
	}
	spec := client.DerivationSpec{Topic: "visits", Output: "tallies", StartFrom: client.Earliest, Stages: []client.Stage{
		{Module: "unique", Config: json.RawMessage(`{"by":"value","within":"1m"}`)},
		{Module: "aggregate", Config: json.RawMessage(`{"size":"10s","grace":"0s"}`)},
	}}
	return errors.Join(createTopic(ctx, c, "visits"), createTopic(ctx, c, "tallies"),
		errorOf(c.PutDerivation(ctx, "tally", spec)),
		visit(ctx, c, 3, `{"key":"ann","value":"a","timestamp":1000}
{"key":"ann","value":"b","timestamp":11000}
{"key":"bob","value":"c","timestamp":12000}`))
}

func laterVisits(ctx context.Context, c *client.Client) error {
	return visit(ctx, c, 5, `{"key":"ann","value":"a","timestamp":13000}
{"key":"ann","value":"d","timestamp":14000}`)
}

// visit produces records and waits for the checkpoint at the source offset end, so that the changelog is at rest.
func visit(ctx context.Context, c *client.Client, end int64, records string) error {
	if _, err := c.ProduceNDJSON(ctx, "visits", 0, []byte(records)); err != nil {
		return err
	}
	return await(func() (bool, error) {
		s, err := client.ReadState(ctx, c, "tally", client.StateQuery{Stage: "aggregate"})
		return err == nil && s.Partitions[0].NextOffset == end, err
	})
}
