package httpapi

import (
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

var stateParameters = []string{"key", "prefix", "after", "partition", "stage", "limit"}

func readState(c *call, b *broker.Broker) error {
	args := c.http.QueryArgs()
	if err := checkParameters(args, stateParameters); err != nil {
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
		if q.Limit, err = parseAmount([]byte("limit"), v, 1); err != nil {
			return err
		}
	}
	state, err := broker.StateOf(b).Read(c.ctx, c.param(0), q)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, state)
}
