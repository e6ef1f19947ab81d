package admin

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/metadata"
)

// lookUp finds a resource in the metadata, or returns nil. A broker that has just started or lags may not know a recent
// resource, so a miss counts only in the newest metadata.
func lookUp[T any](ctx context.Context, fresh *reconcile.Freshness, find func(*metadata.Image) *T) (*T, error) {
	if found := find(fresh.Meta.Image()); found != nil {
		return found, nil
	}
	if err := fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	return find(fresh.Meta.Image()), nil
}
