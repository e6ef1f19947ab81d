package main

import (
	"context"
	"encoding/json"
	"errors"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// needsShop is a stage that rejects the records that have no shop.
func needsShop(onError client.OnError, deadLetterTopic string) client.Stage {
	return client.Stage{
		Module: "rekey", Config: json.RawMessage(`{"fields":["shop"]}`), OnError: onError, DeadLetterTopic: deadLetterTopic,
	}
}

// pausedAtRecord stores a derivation that on_error=pause has stopped, and its account. outcomes_test.go in the parent
// package continues it.
func pausedAtRecord(ctx context.Context, c *client.Client) error {
	spec := client.DerivationSpec{Topic: "refunds", Output: "shop-refunds", StartFrom: client.Earliest, Stages: []client.Stage{
		{Module: "commands"}, needsShop(client.OnErrorPause, ""),
	}}
	return errors.Join(createTopic(ctx, c, "refunds", `{"shop":"a"}`, "dropped", `{}`, `{"shop":"b"}`),
		createTopic(ctx, c, "shop-refunds"), errorOf(c.PutDerivation(ctx, "careful", spec)),
		await(func() (bool, error) {
			d, err := c.Derivation(ctx, "careful")
			return err == nil && d.Paused, err
		}))
}

// replayMarks stores two dead letters of a second stage, and replays the first.
func replayMarks(ctx context.Context, c *client.Client) error {
	passed := client.Stage{Module: "same"}
	strict := client.PipelineSpec{Stages: []client.Stage{passed, needsShop(client.OnErrorDeadLetter, "returns-dead")}}
	return errors.Join(createTopic(ctx, c, "returns"), createTopic(ctx, c, "returns-dead"),
		errorOf(client.PutPipeline(ctx, c, "returns", strict)),
		write(ctx, c, "returns", nil, []byte(`{"n":1}`)), write(ctx, c, "returns", nil, []byte(`{"n":2}`)),
		errorOf(client.PutPipeline(ctx, c, "returns", client.PipelineSpec{Stages: []client.Stage{passed}})),
		errorOf(client.ReplayDeadLetters(ctx, c, "returns-dead", 0, client.Replay{ID: "first", Destination: "returns", EndOffset: 1})))
}
