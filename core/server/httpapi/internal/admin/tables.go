package admin

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Tables handles the requests for lookup tables.
type Tables struct{ Broker *broker.Broker }

func (h Tables) List(c *wire.Call) error {
	tables, err := h.Broker.Tables(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.TableList{Tables: tables})
}

func (h Tables) Describe(c *wire.Call) error {
	table, err := h.Broker.Table(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, table)
}
