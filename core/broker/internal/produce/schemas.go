package produce

import (
	"context"

	"github.com/wasmill/wasmill/core/stream/transform"
)

// checkSchemas refuses a request with a record that lacks a schema which the topic requires.
func (r *produceRequest) checkSchemas(ctx context.Context, parts []transform.Part) error {
	if r.topic.Config.KeySubject == "" && r.topic.Config.ValueSubject == "" {
		return nil
	}
	if r.pipeline == nil && r.unpacked != nil {
		r.unpacked.Release() // the parts were split off as copies, and need the budget to be unpacked
	}
	return r.Loader.CheckInput(ctx, r.budget, r.pipeline, r.topic.Name, parts)
}

// checkLetterSchemas is checkSchemas for a dead letter. through is the pipeline that it will pass; nil for none.
func (r *produceRequest) checkLetterSchemas(ctx context.Context, through *transform.Pipeline, outputs []transform.Output) error {
	for _, o := range outputs {
		if err := r.Loader.CheckInput(ctx, r.budget, through, o.Topic.Name, []transform.Part{o.Part}); err != nil {
			return err
		}
	}
	return nil
}
