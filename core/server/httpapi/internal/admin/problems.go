package admin

import (
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Problems handles GET /v1/problems.
type Problems struct{ Broker *broker.Broker }

func (h Problems) List(c *wire.Call) error {
	query := c.HTTP.QueryArgs()
	if err := wire.CheckParameters(query, []string{"kinds"}); err != nil {
		return err
	}
	var kinds []api.ProblemKind
	if query.Has("kinds") {
		for kind := range strings.SplitSeq(string(query.Peek("kinds")), ",") {
			kinds = append(kinds, api.ProblemKind(kind))
		}
	}
	problems, err := h.Broker.Problems(c.Ctx, kinds...)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.ProblemList{Problems: wire.OrEmpty(problems)})
}
