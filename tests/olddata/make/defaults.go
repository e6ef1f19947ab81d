package main

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// defaultWindow stores an open window with default settings, keyed by value, and a late record in its dead-letter topic.
// defaults_test.go in the parent package continues it.
func defaultWindow(ctx context.Context, c *client.Client) error {
	spec := client.DerivationSpec{Topic: "readings", Output: "last-readings", Stages: []client.Stage{
		{Module: "aggregate", Config: json.RawMessage(`{"size":"1m","last":["state"]}`)},
	}}
	err := errors.Join(createTopic(ctx, c, "readings"), createTopic(ctx, c, "last-readings"),
		errorOf(c.PutDerivation(ctx, "last-reading", spec)),
		errorOf(c.ProduceNDJSON(ctx, "readings", 0, []byte(`{"key":"7","value":{"state":"z"},"timestamp":125000}
{"key":"7","value":{"state":"late"},"timestamp":1000}`))))
	return errors.Join(err, await(func() (bool, error) {
		t, err := c.Topic(ctx, "dead-letters.derivation.last-reading")
		return err == nil && t.Records > 0, err
	}))
}

// skippedInView stores a view that skips the record at which it would stop its readers.
func skippedInView(ctx context.Context, c *client.Client) error {
	stage := client.Stage{Module: "redact", Config: json.RawMessage(`{"remove":["card"]}`)}
	redact, err := plugins.Module(stage.Module)
	return errors.Join(err, errorOf(c.PutModule(ctx, stage.Module, redact)),
		createTopic(ctx, c, "fees", "not JSON", `{"card":"1","n":1}`),
		errorOf(c.PutView(ctx, "public-fees", "fees", []client.Stage{stage})),
		client.Discards{Client: c}.SkipInView(ctx, "public-fees", api.ViewSkip{}))
}
