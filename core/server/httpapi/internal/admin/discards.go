package admin

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Discards handles the requests that acknowledge discarded records.
type Discards struct{ Broker *broker.Broker }

// AcknowledgePipeline handles POST /v1/topics/{topic}/pipeline/acknowledge.
func (h Discards) AcknowledgePipeline(c *wire.Call) error {
	if err := h.Broker.AcknowledgePipeline(c.Ctx, c.Param(0)); err != nil {
		return err
	}
	return c.Response.NoContent()
}

// AcknowledgeView handles POST /v1/views/{view}/acknowledge.
func (h Discards) AcknowledgeView(c *wire.Call) error {
	if err := h.Broker.AcknowledgeView(c.Ctx, c.Param(0)); err != nil {
		return err
	}
	return c.Response.NoContent()
}

// SkipInView handles POST /v1/views/{view}/skips.
func (h Discards) SkipInView(c *wire.Call) error {
	skip := api.ViewSkip{Partition: -1, Offset: -1} // both are required
	if err := c.Body.Decode(c.Ctx, &skip); err != nil {
		return err
	}
	if err := h.Broker.SkipInView(c.Ctx, c.Param(0), skip); err != nil {
		return err
	}
	return c.Response.NoContent()
}
