package admin

import (
	"math"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// StreamTime handles the request by which a test advances stream time.
type StreamTime struct{ Broker *broker.State }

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
