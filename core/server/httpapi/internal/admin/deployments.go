package admin

import (
	"context"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Deployments handles the requests of deployments.
type Deployments struct{ Broker broker.Deployments }

// State handles GET /v1/deployments/latest.
func (h Deployments) State(c *wire.Call) error {
	d, err := h.Broker.State(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, d)
}

// Begin handles POST /v1/deployments.
func (h Deployments) Begin(c *wire.Call) error {
	var start api.DeploymentStart
	if err := c.Body.Decode(c.Ctx, &start); err != nil {
		return err
	}
	d, err := h.Broker.Begin(c.Ctx, start)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusCreated, d)
}

// Renew handles POST /v1/deployments/{deployment}/renew.
func (h Deployments) Renew(c *wire.Call) error { return onDeployment(c, h.Broker.Renew) }

// End handles POST /v1/deployments/{deployment}/end.
func (h Deployments) End(c *wire.Call) error { return onDeployment(c, h.Broker.End) }

// Switch handles POST /v1/deployments/{deployment}/switch.
func (h Deployments) Switch(c *wire.Call) error {
	id, err := deploymentID(c)
	if err != nil {
		return err
	}
	var s api.DeploymentSwitch
	if err := c.Body.Decode(c.Ctx, &s); err != nil {
		return err
	}
	result, err := h.Broker.Switch(c.Ctx, id, s)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, result)
}

func onDeployment(c *wire.Call, do func(context.Context, uint64) error) error {
	id, err := deploymentID(c)
	if err == nil {
		err = do(c.Ctx, id)
	}
	if err != nil {
		return err
	}
	return c.Response.NoContent()
}

func deploymentID(c *wire.Call) (uint64, error) {
	id, err := strconv.ParseUint(c.Param(0), 10, 64)
	if err != nil {
		return 0, errcode.New(errcode.InvalidRequest, "the id of a deployment must be a number, not %.64q", c.Param(0))
	}
	return id, nil
}
