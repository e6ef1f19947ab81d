package admin

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Topics handles the requests for topics.
type Topics struct{ Broker *broker.Broker }

func (h Topics) Create(c *wire.Call) error {
	var spec api.TopicSpec
	if err := c.Body.Decode(c.Ctx, &spec); err != nil {
		return err
	}
	t, err := h.Broker.CreateTopic(c.Ctx, spec)
	if err != nil {
		return err
	}
	c.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/topics/"+t.Name)
	return c.Response.JSON(fasthttp.StatusCreated, t)
}

func (h Topics) List(c *wire.Call) error {
	topics, err := h.Broker.Topics(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.TopicList{Topics: wire.OrEmpty(topics)})
}

func (h Topics) Get(c *wire.Call) error {
	t, err := h.Broker.Topic(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, t)
}

func (h Topics) Alter(c *wire.Call) error {
	name := c.Param(0)
	var change api.TopicChange
	if err := c.Body.Decode(c.Ctx, &change); err != nil {
		return err
	}
	t, err := h.Broker.AlterTopic(c.Ctx, name, change)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, t)
}

func (h Topics) Delete(c *wire.Call) error {
	if err := h.Broker.DeleteTopic(c.Ctx, c.Param(0)); err != nil {
		return err
	}
	return c.Response.NoContent()
}
