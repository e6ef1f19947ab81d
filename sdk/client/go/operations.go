package client

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
)

// Operations are the changes of a whole cluster that cannot be undone.
type Operations struct{ Client *Client }

// Finalize raises the format version to that of the brokers' release. No broker can be downgraded afterward.
func (o Operations) Finalize(ctx context.Context) (*api.Finalized, error) {
	return operate[api.Finalized](ctx, o.Client, post("finalize the upgrade", "/v1/cluster/finalize"))
}

// TakeOver declares that the brokers' data directories replace all other copies of them, which must never run again.
func (o Operations) TakeOver(ctx context.Context) (*api.TakenOver, error) {
	return operate[api.TakenOver](ctx, o.Client, post("take over from the original", "/v1/cluster/take-over"))
}

// Adopt declares that the clusters from which this one was restored are gone. The cluster deletes their objects in the tier
// store once it no longer needs them.
func (o Operations) Adopt(ctx context.Context) (*api.Adopted, error) {
	return operate[api.Adopted](ctx, o.Client, post("adopt the original's objects", "/v1/cluster/adopt"))
}

func operate[T any](ctx context.Context, c *Client, r call) (*T, error) {
	r.repeatable = true
	out := new(T)
	if err := c.doJSON(ctx, r, nil, out); err != nil {
		return nil, err
	}
	return out, nil
}
