package httpapi

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

func (c *call) cluster() error {
	info, err := c.s.broker.Cluster(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, info)
}

func (c *call) brokers() error {
	brokers, err := c.s.broker.Brokers(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.BrokerList{Brokers: orEmpty(brokers)})
}

func (c *call) admitBroker() error {
	var spec api.BrokerSpec
	if err := c.decode(&spec); err != nil {
		return err
	}
	joined, err := c.s.broker.Admit(c.ctx, spec)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, joined)
}

func (c *call) alterBroker() error {
	id := c.param(0)
	var change api.BrokerChange
	if err := c.decode(&change); err != nil {
		return err
	}
	if change.Draining == nil {
		return errcode.New(errcode.InvalidRequest, `change broker %q: specify a change: {"draining":true}`, id)
	}
	b, err := c.s.broker.AlterBroker(c.ctx, id, change)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, b)
}

func (c *call) removeBroker() error {
	if err := c.s.broker.RemoveBroker(c.ctx, c.param(0)); err != nil {
		return err
	}
	return c.noContent()
}

func (c *call) rebalance() error {
	moves, err := c.s.broker.Rebalance(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.MoveList{Moves: orEmpty(moves)})
}

func (c *call) repair() error {
	if err := c.s.broker.Repair(c.ctx); err != nil {
		return err
	}
	return c.noContent()
}
