package admin

import (
	"context"

	"github.com/wasmill/wasmill/core/stream/transform"
)

// Reviewer examines stages that compile, before they are proposed. An error refuses the change.
type Reviewer func(context.Context, transform.Spec) error

type reviewerKey struct{}

// WithReviewer returns a context in which SetPipeline, PutView and PutDerivation call r.
func WithReviewer(ctx context.Context, r Reviewer) context.Context {
	return context.WithValue(ctx, reviewerKey{}, r)
}

func review(ctx context.Context, spec transform.Spec) error {
	if r, ok := ctx.Value(reviewerKey{}).(Reviewer); ok {
		return r(ctx, spec)
	}
	return nil
}
