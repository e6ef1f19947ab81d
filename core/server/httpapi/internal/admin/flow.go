package admin

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Flow handles the requests about that graph.
type Flow struct{ Broker *broker.Broker }

func (h Flow) Describe(c *wire.Call) error {
	if err := wire.CheckParameters(c.HTTP.QueryArgs(), []string{"check"}); err != nil {
		return err
	}
	describe := h.Broker.Flow
	if check, err := flag(c, "check"); err != nil {
		return err
	} else if check {
		describe = h.Broker.CheckFlow
	}
	graph, err := describe(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, graph)
}

func (h Flow) Copies(c *wire.Call) error {
	query := c.HTTP.QueryArgs()
	if err := wire.CheckParameters(query, []string{"field"}); err != nil {
		return err
	}
	copies, err := h.Broker.FieldCopies(c.Ctx, c.Param(0), string(query.Peek("field")))
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, copies)
}
