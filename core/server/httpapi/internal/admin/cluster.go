package admin

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Cluster handles the requests for the cluster and its brokers.
type Cluster struct{ Broker *broker.Broker }

func (h Cluster) Get(c *wire.Call) error {
	info, err := h.Broker.Cluster(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, info)
}

func (h Cluster) Brokers(c *wire.Call) error {
	brokers, err := h.Broker.Brokers(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.BrokerList{Brokers: wire.OrEmpty(brokers)})
}

func (h Cluster) AdmitBroker(c *wire.Call) error {
	var spec api.BrokerSpec
	if err := c.Body.Decode(c.Ctx, &spec); err != nil {
		return err
	}
	joined, err := h.Broker.Admit(c.Ctx, spec)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, joined)
}

func (h Cluster) AlterBroker(c *wire.Call) error {
	id := c.Param(0)
	var change api.BrokerChange
	if err := c.Body.Decode(c.Ctx, &change); err != nil {
		return err
	}
	if (change.Draining == nil) == (change.Maintenance == nil) {
		return errcode.New(errcode.InvalidRequest, `change broker %q: specify one change: {"draining":true} or {"maintenance":true}`, id)
	}
	b, err := h.Broker.AlterBroker(c.Ctx, id, change)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, b)
}

func (h Cluster) RemoveBroker(c *wire.Call) error {
	if err := h.Broker.RemoveBroker(c.Ctx, c.Param(0)); err != nil {
		return err
	}
	return c.Response.NoContent()
}

func (h Cluster) Rebalance(c *wire.Call) error {
	moves, err := h.Broker.Rebalance(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.MoveList{Moves: wire.OrEmpty(moves)})
}

func (h Cluster) Repair(c *wire.Call) error {
	if err := h.Broker.Repair(c.Ctx); err != nil {
		return err
	}
	return c.Response.NoContent()
}
