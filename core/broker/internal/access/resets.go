package access

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/guard/quota"
)

// maxLoggedOffsets bounds the offsets in one audit line.
const maxLoggedOffsets = 32

// resetRate limits the lines for one connection and group. Kafka's tools reset a group with an ordinary commit from
// outside the group, which a consumer that assigns its own partitions sends continually.
var resetRate = quota.Rate{PerSecond: 1.0 / 60, Burst: 10}

// Resets audits the commits of callers that are not members of the group. It is safe for concurrent use.
type Resets struct {
	Logger *slog.Logger

	lines bounded[resetKey, *request.LogBudget]
}

type resetKey struct{ address, group string }

// Log audits the offsets whose element of errs is nil.
func (r *Resets) Log(ctx context.Context, group string, offsets []groupstate.Offset, errs []error) {
	var shown []string
	stored := 0
	for n, o := range offsets {
		if errs[n] != nil {
			continue
		}
		if stored++; stored <= maxLoggedOffsets {
			shown = append(shown, fmt.Sprintf("%s/%d:%d", o.Topic, o.Number, o.Offset))
		}
	}
	if stored == 0 {
		return
	}
	caller, _ := request.CallerOf(ctx)
	budget := r.lines.ensure(resetKey{caller.Address, clip(group)}, func() *request.LogBudget {
		return &request.LogBudget{Rate: resetRate}
	})
	if suppressed, ok := budget.Take(); ok {
		what := []any{"group", clip(group), "partitions", stored, "offsets", shown}
		request.LogCall(ctx, r.Logger, "consumer group reset", withSuppressed(what, suppressed)...)
	}
}
