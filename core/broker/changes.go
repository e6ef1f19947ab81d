package broker

import (
	"cmp"
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/deploy"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

type allowMixedKey struct{}

// AllowMixed returns a context in which a pipeline or derivation may change although records in the state of a join, window or total
// would then pass a part of each flow.
func AllowMixed(ctx context.Context) context.Context {
	return context.WithValue(ctx, allowMixedKey{}, true)
}

// commit is admin.Transforms.Commit.
func (a *assembly) commit(ctx context.Context, c metadata.Command) (metadata.Result, error) {
	if err := a.fresh.Refresh(ctx); err != nil {
		return metadata.Result{}, err
	}
	mixed := ctx.Value(allowMixedKey{}) != nil
	if put, ok := c.(metadata.PutDerivation); ok && put.Rows != nil {
		put.Mixed = mixed
		c = put
	}
	draft := &deploy.Draft{Image: a.meta.Image()}
	if err := draft.Add(c); err != nil {
		return metadata.Result{}, err
	}
	if err := a.checker.RefuseMistakes(ctx, draft.Image, draft.Staged()); err != nil {
		return metadata.Result{}, err
	}
	if mixed {
		return a.changes.Serve(ctx, c, "")
	}
	return a.deployments.Change(ctx, cmp.Or(auth.PrincipalOf(ctx), auth.Anonymous), access.Deployments{Guard: a.guard}, draft)
}
