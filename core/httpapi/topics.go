package httpapi

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

func (c *call) createTopic() error {
	var spec api.TopicSpec
	if err := c.decode(&spec); err != nil {
		return err
	}
	t, err := c.s.broker.CreateTopic(c.ctx, spec)
	if err != nil {
		return err
	}
	c.http.Response.Header.Set(fasthttp.HeaderLocation, "/v1/topics/"+t.Name)
	return c.answerJSON(fasthttp.StatusCreated, t)
}

func (c *call) listTopics() error {
	topics, err := c.s.broker.Topics(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.TopicList{Topics: orEmpty(topics)})
}

func (c *call) getTopic() error {
	t, err := c.s.broker.Topic(c.ctx, c.param(0))
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, t)
}

func (c *call) alterTopic() error {
	name := c.param(0)
	var change api.TopicChange
	if err := c.decode(&change); err != nil {
		return err
	}
	t, err := c.s.broker.AlterTopic(c.ctx, name, change)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, t)
}

func (c *call) deleteTopic() error {
	if err := c.s.broker.DeleteTopic(c.ctx, c.param(0)); err != nil {
		return err
	}
	return c.noContent()
}

// deleteRecords deletes the records of a partition before a place, which the query has to name.
func (c *call) deleteRecords() error {
	topic := c.param(0)
	partition, err := c.partition(1)
	if err != nil {
		return err
	}
	q := fetchQuery{offset: -1}
	for k, v := range c.http.QueryArgs().All() {
		if string(k) != "before" {
			return unknownParameter(k, "before")
		}
		if err := q.parseOffset(v); err != nil {
			return err
		}
	}
	if c.http.QueryArgs().Len() != 1 {
		return errcode.New(errcode.InvalidRequest, "specify exactly once which records to delete: before=OFFSET, before=latest for all, or a time")
	}
	before, err := c.offsetIn(topic, partition, &q)
	if err != nil {
		return err
	}
	start, err := c.s.broker.DeleteRecords(c.ctx, topic, partition, before)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.DeletedRecords{Topic: topic, Partition: partition, LogStartOffset: start})
}

// orEmpty makes an empty list appear as [] rather than null.
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
