package admin

import (
	"context"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Lifecycle handles the requests that end an upgrade or a restore.
type Lifecycle struct{ Broker *broker.Broker }

// Finalize handles POST /v1/cluster/finalize.
func (h Lifecycle) Finalize(c *wire.Call) error { return respondWith(c, h.Broker.Finalize) }

// TakeOver handles POST /v1/cluster/take-over.
func (h Lifecycle) TakeOver(c *wire.Call) error {
	force := false
	if err := wire.CheckParameters(c.HTTP.QueryArgs(), []string{"force"}); err != nil {
		return err
	}
	for _, value := range c.HTTP.QueryArgs().All() {
		if force = string(value) == "true"; !force && string(value) != "false" {
			return errcode.New(errcode.InvalidRequest, "force must be true or false")
		}
	}
	return respondWith(c, func(ctx context.Context) (*api.TakenOver, error) { return h.Broker.TakeOver(ctx, force) })
}

func respondWith[T any](c *wire.Call, operation func(context.Context) (*T, error)) error {
	result, err := operation(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, result)
}
