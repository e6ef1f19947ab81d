package admin

import (
	"context"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/httpapi/internal/wire"
)

// ProblemLister is the part of a broker that reports problems.
type ProblemLister interface {
	List(ctx context.Context, kinds ...api.ProblemKind) ([]api.ResourceProblem, error)
}

// Problems handles GET /v1/problems.
type Problems struct{ Broker ProblemLister }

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
	problems, err := h.Broker.List(c.Ctx, kinds...)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.ProblemList{Problems: wire.OrEmpty(problems)})
}
