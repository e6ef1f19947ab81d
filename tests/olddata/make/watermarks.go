package main

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// watermarks stores a tick, the event times of an upstream derivation, and a window that a watermark holds open.
// watermarks_test.go in the parent package continues it.
func watermarks(ctx context.Context, c *client.Client) error {
	rekey, err := plugins.Module("rekey")
	byShop := client.DerivationSpec{Topic: "sales", Output: "shop-sales", StartFrom: client.Earliest, Stages: []client.Stage{
		{Module: "rekey", Config: json.RawMessage(`{"fields":["shop"]}`)},
	}}
	totals := client.DerivationSpec{
		Topic: "shop-sales", Output: "shop-totals", StartFrom: client.Earliest, IdleTimeoutMS: api.IdleTimeoutOff,
		Stages: []client.Stage{{Module: "aggregate", Config: json.RawMessage(`{"size":"10s","grace":"0s"}`)}},
	}
	sales := client.TopicSpec{Name: "sales", Partitions: 2, Config: map[string]string{"retention.ms": "-1"}}
	err = errors.Join(err, errorOf(c.PutModule(ctx, "rekey", rekey)), errorOf(c.CreateTopic(ctx, sales)),
		createTopic(ctx, c, "shop-sales"), createTopic(ctx, c, "shop-totals"),
		errorOf(c.PutDerivation(ctx, "by-shop", byShop)), errorOf(c.PutDerivation(ctx, "totals", totals)))
	for partition := range int32(2) {
		err = errors.Join(err, errorOf(c.ProduceNDJSON(ctx, "sales", partition, []byte(`{"value":{"shop":"a"},"timestamp":1000}
{"value":{"shop":"a"},"timestamp":11000}`))))
	}
	return errors.Join(err, await(func() (bool, error) {
		t, err := c.Topic(ctx, "shop-totals")
		return err == nil && t.Records > 0, err
	}))
}

// stageIDs inserts a stage before one of the same module in the derivation of state.go, and disables its idle timeout,
// which would close its windows.
func stageIDs(ctx context.Context, c *client.Client) error {
	d, err := c.Derivation(ctx, "tally")
	if err != nil {
		return err
	}
	first := client.Stage{ID: "brief", Module: "unique", Config: json.RawMessage(`{"by":"value","within":"1s"}`)}
	return errorOf(c.PutDerivation(ctx, "tally", client.DerivationSpec{
		Topic: d.Topic, Output: d.Output, Stages: append([]client.Stage{first}, d.Stages...), IdleTimeoutMS: api.IdleTimeoutOff,
	}, client.AllowMixed()))
}
