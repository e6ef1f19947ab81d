package admin

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Rollbacks handles the request for the target of a rollback.
type Rollbacks struct{ Broker broker.TopicAdmin }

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
