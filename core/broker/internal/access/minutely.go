package access

import (
	"context"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/guard/auth"
)

const (
	minutelyWindow  = time.Minute
	minutelyEntries = 10_000 // per window; further denials are only counted
)

// minutely limits frequent refusals to one log line per minute for each principal, operation and resource. The zero
// value is ready and safe for concurrent use.
type minutely struct {
	mu    sync.Mutex
	seen  map[logKey]bool // guarded by mu
	since time.Time       // guarded by mu
}

type logKey struct {
	principal string
	operation auth.Operation
	resource  auth.Resource
}

// first reports whether a denial is to be logged.
func (m *minutely) first(ctx context.Context, op auth.Operation, resource auth.Resource) bool {
	return m.firstIf(ctx, op, resource, func() bool { return true })
}

// firstIf is first with a further condition. A denial that admit refuses is not remembered.
func (m *minutely) firstIf(ctx context.Context, op auth.Operation, resource auth.Resource, admit func() bool) bool {
	key := logKey{principalOf(ctx), op, resource.Type.Named(clip(resource.Name))}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.seen == nil || time.Since(m.since) > minutelyWindow {
		m.seen, m.since = map[logKey]bool{}, time.Now()
	}
	if m.seen[key] || len(m.seen) >= minutelyEntries || !admit() {
		return false
	}
	m.seen[key] = true
	return true
}
