package admin

import (
	"context"
	"math"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/httpapi/internal/wire"
)

// TimeAdvancer is the part of a broker that advances stream time on request.
type TimeAdvancer interface {
	AdvanceTime(ctx context.Context, by time.Duration, idle bool) error
}

// StreamTime handles the request by which a test advances stream time.
type StreamTime struct{ Broker TimeAdvancer }

// Advance handles POST /v1/stream-time/advance.
func (h StreamTime) Advance(c *wire.Call) error {
	args := c.HTTP.QueryArgs()
	if err := wire.CheckParameters(args, []string{"by_ms", "watermarks"}); err != nil {
		return err
	}
	var by time.Duration
	if args.Has("by_ms") {
		ms, err := strconv.ParseUint(string(args.Peek("by_ms")), 10, 63)
		if err != nil || ms > uint64(math.MaxInt64/time.Millisecond) {
			return errcode.New(errcode.InvalidRequest, "by_ms must be a number of milliseconds, not %.40q", args.Peek("by_ms"))
		}
		by = time.Duration(ms) * time.Millisecond
	}
	if err := h.Broker.AdvanceTime(c.Ctx, by, !args.GetBool("watermarks")); err != nil {
		return err
	}
	return c.Response.NoContent()
}
