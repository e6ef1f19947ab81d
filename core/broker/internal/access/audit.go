package access

import (
	"context"
	"net"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/guard/auth"
)

func principalOf(ctx context.Context) string {
	if id := request.IdentityOf(ctx); id != nil {
		return id.Principal
	}
	return auth.Anonymous
}

// logDenial audits a denial, with further fields in more. One request can name many resources, so the lines are
// limited. Each principal has its own budget, and cannot suppress the lines about others.
func (g *Guard) logDenial(ctx context.Context, op auth.Operation, r auth.Resource, enforced bool, more ...any) {
	budget := g.denialLines.ensure(principalOf(ctx), func() *request.LogBudget { return new(request.LogBudget) })
	var suppressed int
	admit := func() (ok bool) {
		suppressed, ok = budget.Take()
		return ok
	}
	if enforced && !admit() || !enforced && !g.logged.firstIf(ctx, op, r, admit) {
		return
	}
	what := append([]any{"operation", op, "resource_type", r.Type, "resource", clip(r.Name), "enforced", enforced}, more...)
	request.LogRefusal(ctx, g.Logger, "access denied", withSuppressed(what, suppressed)...)
}

// ReportAnonymous audits, in log mode, a request that needs credentials and has no valid ones. It does so once per
// minute for each client host and kind of request.
func (g *Guard) ReportAnonymous(ctx context.Context, kind string) {
	if g.Mode != api.AuthLog {
		return
	}
	caller, _ := request.CallerOf(ctx)
	host, _, _ := net.SplitHostPort(caller.Address)
	if g.anonymous.first(ctx, auth.Operation(kind), auth.Resource{Name: host}) {
		request.LogRefusal(ctx, g.Logger, "request without valid credentials", "request", kind, "enforced", false)
	}
}

func withSuppressed(what []any, suppressed int) []any {
	if suppressed > 0 {
		return append(what, "suppressed", suppressed)
	}
	return what
}
