package admin

import (
	"context"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/httpapi/internal/wire"
)

// RollbackBroker is the part of a broker that describes rollbacks.
type RollbackBroker interface {
	RollbackTarget(ctx context.Context, topic string, version int) (*api.RollbackTarget, error)
}

// Rollbacks handles the request for the target of a rollback.
type Rollbacks struct{ Broker RollbackBroker }

// Target handles GET /v1/topics/{topic}/pipeline/rollback.
func (h Rollbacks) Target(c *wire.Call) error {
	version, err := versionParameter(c.HTTP.QueryArgs())
	if err != nil {
		return err
	}
	target, err := h.Broker.RollbackTarget(c.Ctx, c.Param(0), version)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, target)
}
