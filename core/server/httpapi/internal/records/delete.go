package records

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Deleter handles the request that deletes records.
type Deleter struct{ Broker *broker.Broker }

// Delete deletes the records of a partition before a place, which the query has to name.
func (h Deleter) Delete(c *wire.Call) error {
	topic := c.Param(0)
	partition, err := c.Partition(1)
	if err != nil {
		return err
	}
	q := fetchQuery{offset: -1}
	for k, v := range c.HTTP.QueryArgs().All() {
		if string(k) != "before" {
			return wire.UnknownParameter(k, "before")
		}
		if err := q.parseOffset(v); err != nil {
			return err
		}
	}
	if c.HTTP.QueryArgs().Len() != 1 {
		return errcode.New(errcode.InvalidRequest, "specify exactly once which records to delete: before=OFFSET, before=latest for all, or a time")
	}
	before, err := q.offsetIn(c.Ctx, h.Broker, topic, partition)
	if err != nil {
		return err
	}
	start, err := h.Broker.DeleteRecords(c.Ctx, topic, partition, before)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.DeletedRecords{Topic: topic, Partition: partition, LogStartOffset: start})
}
