package admin

import (
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// State handles the request for the state of a derivation.
type State struct{ Broker *broker.State }

var stateParameters = []string{"key", "prefix", "after", "partition", "stage", "limit"}

func (h State) Read(c *wire.Call) error {
	args := c.HTTP.QueryArgs()
	if err := wire.CheckParameters(args, stateParameters); err != nil {
		return err
	}
	given := func(name string) []byte {
		if !args.Has(name) {
			return nil
		}
		return append([]byte{}, args.Peek(name)...)
	}
	q := api.StateQuery{Stage: string(given("stage")), Key: given("key"), Prefix: given("prefix"), After: given("after")}
	if v := given("partition"); v != nil {
		number, err := strconv.ParseUint(string(v), 10, 31)
		if err != nil {
			return errcode.New(errcode.InvalidRequest, "partition must be a number from 0, not %.40q", v)
		}
		q.Partition = new(int32(number))
	}
	if v := given("limit"); v != nil {
		var err error
		if q.Limit, err = wire.ParseAmount([]byte("limit"), v, 1); err != nil {
			return err
		}
	}
	state, err := h.Broker.Read(c.Ctx, c.Param(0), q)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, state)
}
