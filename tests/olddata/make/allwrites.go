package main

import (
	"context"
	"errors"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// allWrites stores a pipeline that drops derived records, which requires version 9. allwrites_test.go in the parent
// package checks the result.
func allWrites(ctx context.Context, c *client.Client) error {
	guarded := client.PipelineSpec{Stages: []client.Stage{{Module: "commands"}}, AllWrites: new(true)}
	feed := client.DerivationSpec{Topic: "unguarded", Output: "guarded", Stages: []client.Stage{{Module: "same"}}}
	return errors.Join(createTopic(ctx, c, "unguarded", "dropped", "kept"), createTopic(ctx, c, "guarded"),
		errorOf(client.PutPipeline(ctx, c, "guarded", guarded)), errorOf(c.PutDerivation(ctx, "guarded-feed", feed)),
		await(func() (bool, error) {
			t, err := c.Topic(ctx, "guarded")
			return err == nil && t.Records > 0, err
		}))
}
