package admin

import (
	"context"

	"github.com/wasmill/wasmill/core/httpapi/internal/wire"
)

// DiscardBroker is the part of a broker that acknowledges discarded records.
type DiscardBroker interface {
	AcknowledgePipeline(ctx context.Context, topic string) error
	AcknowledgeView(ctx context.Context, name string) error
}

// Discards handles the requests that acknowledge discarded records.
type Discards struct{ Broker DiscardBroker }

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
