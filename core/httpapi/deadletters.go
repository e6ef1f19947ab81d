package httpapi

import (
	"cmp"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
)

const defaultDeadLetterLimit = 100

func deadLetterRoutes() []*route {
	const letters = "/v1/topics/{topic}/partitions/{partition}/dead-letters"
	return []*route{
		{method: "GET", pattern: letters, handle: withOptional(listDeadLetters), waits: true},
		{method: "POST", pattern: letters + "/replay", handle: withOptional(replayDeadLetters), produces: true},
	}
}

func listDeadLetters(c *call, b *broker.Broker) error {
	topic := c.param(0)
	partition, err := c.partition(1)
	if err != nil {
		return err
	}
	if err := checkParameters(c.http.QueryArgs(), []string{"offset", "limit"}); err != nil {
		return err
	}
	q, err := parseFetchQuery(c.http.QueryArgs(), &c.s.opts)
	if err != nil {
		return err
	}
	offset, err := c.offsetIn(topic, partition, &q)
	if err != nil {
		return err
	}
	letters := broker.DeadLettersOf(b, topic, partition, c.parsed.Add)
	page, err := letters.List(c.ctx, offset, cmp.Or(q.limit, defaultDeadLetterLimit))
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, page)
}

func replayDeadLetters(c *call, b *broker.Broker) error {
	topic := c.param(0)
	partition, err := c.partition(1)
	if err != nil {
		return err
	}
	var replay api.Replay
	if err := c.decode(&replay); err != nil {
		return err
	}
	result, err := broker.DeadLettersOf(b, topic, partition, c.parsed.Add).Replay(c.ctx, replay)
	if err != nil {
		return err
	}
	if result.Error != nil {
		return c.answerJSON(fasthttp.StatusMultiStatus, result)
	}
	return c.answerJSON(fasthttp.StatusOK, result)
}
