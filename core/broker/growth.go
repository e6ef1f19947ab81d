package broker

import (
	"cmp"
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// grow is admin.Topics.Grow.
func (a *assembly) grow(ctx context.Context, build func(context.Context) (metadata.Command, error)) error {
	return a.deployments.Grow(ctx, cmp.Or(auth.PrincipalOf(ctx), auth.Anonymous), access.Deployments{Guard: a.guard}, build)
}

// noteStrays is derive.Options.NoteStrays.
func (a *assembly) noteStrays(ctx context.Context, c metadata.NoteStrays) error {
	_, err := a.changes.Propose(ctx, c)
	return err
}

// note is produce.Destinations.Note. It bypasses a.changes, because the producer is not the author of the change.
func (a *assembly) note(ctx context.Context, c metadata.Command) error {
	_, err := a.meta.Propose(ctx, c)
	return err
}
