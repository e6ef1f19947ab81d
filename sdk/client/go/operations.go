package client

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
)

// Operations are the changes of a whole cluster that cannot be undone.
type Operations struct{ Client *Client }

// Finalize raises the format version to that of the brokers' release. No broker can be downgraded afterward.
func (o Operations) Finalize(ctx context.Context) (*api.Finalized, error) {
	out := new(api.Finalized)
	if err := o.run(ctx, post("finalize the upgrade", "/v1/cluster/finalize"), out); err != nil {
		return nil, err
	}
	return out, nil
}

// TakeOver declares that the brokers' data directories replace all other copies of them, which must never run again.
func (o Operations) TakeOver(ctx context.Context) (*api.TakenOver, error) {
	out := new(api.TakenOver)
	if err := o.run(ctx, post("take over from the original", "/v1/cluster/take-over"), out); err != nil {
		return nil, err
	}
	return out, nil
}

// Adopt declares that the clusters from which this one was restored are gone. The cluster deletes their objects in the tier
// store once it no longer needs them.
func (o Operations) Adopt(ctx context.Context) (*api.Adopted, error) {
	out := new(api.Adopted)
	if err := o.run(ctx, post("adopt the original's objects", "/v1/cluster/adopt"), out); err != nil {
		return nil, err
	}
	return out, nil
}

func (o Operations) run(ctx context.Context, r call, out any) error {
	r.repeatable = true
	return o.Client.doJSON(ctx, r, nil, out)
}
