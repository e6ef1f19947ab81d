package access

import (
	"context"

	"github.com/wasmill/wasmill/core/guard/auth"
)

// Superuser requires the superuser, in log mode too. No ACL can grant it.
func (g *Guard) Superuser(ctx context.Context) error {
	if g.Off() {
		return nil
	}
	return g.require(ctx, "of the superuser", auth.TheCluster, true, func(id *auth.Identity) bool {
		return id.Principal == auth.Admin
	})
}
