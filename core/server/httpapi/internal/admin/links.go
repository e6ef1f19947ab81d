package admin

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Links handles the requests that only links have.
type Links struct{ Broker *broker.Broker }

func (h Links) Promote(c *wire.Call) error {
	var request api.LinkPromotion
	if err := c.Body.Decode(c.Ctx, &request); err != nil {
		return err
	}
	promoted, err := h.Broker.PromoteLink(c.Ctx, c.Param(0), request)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, promoted)
}

func (h Links) Save(c *wire.Call) error {
	var request api.LinkSave
	if err := c.Body.Decode(c.Ctx, &request); err != nil {
		return err
	}
	saved, err := h.Broker.SaveStranded(c.Ctx, c.Param(0), request)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, saved)
}
