package access

import (
	"context"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/internal/auth"
)

const (
	rehearsalWindow  = time.Minute
	rehearsalEntries = 10_000 // per window; further denials are only counted
)

// rehearsal limits the log mode to one line per minute for each principal, operation and resource, because the
// requests keep succeeding at their full rate. The zero value is ready and safe for concurrent use.
type rehearsal struct {
	mu    sync.Mutex
	seen  map[rehearsed]bool // guarded by mu
	since time.Time          // guarded by mu
}

type rehearsed struct {
	principal string
	operation auth.Operation
	resource  auth.Resource
}

// first reports whether a denial is to be logged.
func (r *rehearsal) first(ctx context.Context, op auth.Operation, resource auth.Resource) bool {
	key := rehearsed{auth.Anonymous, op, resource.Type.Named(clip(resource.Name))}
	if id := request.IdentityOf(ctx); id != nil {
		key.principal = id.Principal
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil || time.Since(r.since) > rehearsalWindow {
		r.seen, r.since = map[rehearsed]bool{}, time.Now()
	}
	if r.seen[key] || len(r.seen) >= rehearsalEntries {
		return false
	}
	r.seen[key] = true
	return true
}
