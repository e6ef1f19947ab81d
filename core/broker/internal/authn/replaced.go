package authn

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/metadata"
)

// keptRevisions is the number of each user's revisions that history keeps, including the current one.
const keptRevisions = 4

// history has the recent revisions of each user, newest first. It tells a client with a replaced password from one that
// guesses. It is kept only in memory. The zero value is ready and safe for concurrent use. Old hashes stay out of the
// metadata, because they do not belong in backups.
type history struct {
	revisions atomic.Pointer[map[string][]*metadata.User]
}

func (h *history) of(name string) []*metadata.User {
	if all := h.revisions.Load(); all != nil {
		return (*all)[name]
	}
	return nil
}

// update adds the current revisions, and forgets deleted users. Calls must not overlap.
func (h *history) update(access *metadata.Access) {
	all := map[string][]*metadata.User{}
	for _, u := range access.Users() {
		known := h.of(u.Name)
		if len(known) == 0 || known[0].Revision != u.Revision {
			known = slices.Concat([]*metadata.User{u}, known[:min(len(known), keptRevisions-1)])
		}
		all[u.Name] = known
	}
	h.revisions.Store(&all)
}

// FollowPasswords remembers the credentials of all users until ctx ends, so that logins with a replaced password do
// not count as guesses. next returns the first image after a version. It must be called at most once.
func (a *Authenticator) FollowPasswords(ctx context.Context, next func(context.Context, uint64) (*metadata.Image, error)) {
	var seen *metadata.Access
	for image, err := a.Image(), error(nil); err == nil; image, err = next(ctx, image.Version()) {
		if access := image.Access(); access != seen {
			a.history.update(access)
			seen = access
		}
	}
}
