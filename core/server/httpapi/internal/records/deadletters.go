package records

import (
	"cmp"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// DeadLetters handles the requests that list and replay dead letters.
type DeadLetters struct{ Broker *broker.Broker }

const defaultDeadLetterLimit = 100

func (h DeadLetters) List(c *wire.Call) error {
	topic := c.Param(0)
	partition, err := c.Partition(1)
	if err != nil {
		return err
	}
	if err := wire.CheckParameters(c.HTTP.QueryArgs(), []string{"offset", "limit"}); err != nil {
		return err
	}
	q, err := parseFetchQuery(c.HTTP.QueryArgs(), c.Limits)
	if err != nil {
		return err
	}
	offset, err := q.offsetIn(c.Ctx, h.Broker, topic, partition)
	if err != nil {
		return err
	}
	letters := broker.DeadLettersOf(h.Broker, topic, partition, c.Body.Memory.Add)
	page, err := letters.List(c.Ctx, offset, cmp.Or(q.limit, defaultDeadLetterLimit))
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, page)
}

func (h DeadLetters) Replay(c *wire.Call) error {
	topic := c.Param(0)
	partition, err := c.Partition(1)
	if err != nil {
		return err
	}
	var replay api.Replay
	if err := c.Body.Decode(c.Ctx, &replay); err != nil {
		return err
	}
	result, err := broker.DeadLettersOf(h.Broker, topic, partition, c.Body.Memory.Add).Replay(c.Ctx, replay)
	if err != nil {
		return err
	}
	if result.Error != nil {
		return c.Response.JSON(fasthttp.StatusMultiStatus, result)
	}
	return c.Response.JSON(fasthttp.StatusOK, result)
}
