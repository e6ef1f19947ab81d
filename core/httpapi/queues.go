package httpapi

import (
	"context"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/dispatch"
	"github.com/wasmill/wasmill/core/queue"
	"github.com/wasmill/wasmill/core/recordjson"
)

// Queues are work queues, whose consumers lease and acknowledge single records. They are served if the Broker implements this.
type Queues interface {
	PutQueue(ctx context.Context, name string, spec api.QueueSpec, start broker.OffsetSpec) (q *api.Queue, created bool, err error)
	Queues(ctx context.Context) ([]api.Queue, error)
	Queue(ctx context.Context, name string) (*api.Queue, error)
	DeleteQueue(ctx context.Context, name string) error
	// Receive leases records. A cancelled context ends its wait.
	Receive(ctx context.Context, name string, want dispatch.Want) (*dispatch.Received, error)
	UndoReceive(ctx context.Context, name string, got *dispatch.Received)
	Settle(ctx context.Context, name string, action queue.Action, s api.QueueSettle) error
}

var _ Queues = (*broker.Broker)(nil)

func queueRoutes() []*route {
	const one = "/v1/queues/{queue}"
	return []*route{
		{method: "POST", pattern: one + "/receive", handle: withOptional((*call).receive), waits: true},
		{method: "POST", pattern: one + "/ack", handle: settling(queue.Ack)},
		{method: "POST", pattern: one + "/nack", handle: settling(queue.Nack)},
		{method: "POST", pattern: one + "/release", handle: settling(queue.Undo)},
		{method: "POST", pattern: one + "/reject", handle: settling(queue.Reject)},
		{method: "POST", pattern: one + "/extend", handle: settling(queue.Extend)},
		{method: "GET", pattern: "/v1/queues", handle: withOptional((*call).listQueues)},
		{method: "PUT", pattern: one, handle: withOptional((*call).putQueue)},
		{method: "GET", pattern: one, handle: withOptional((*call).getQueue)},
		{method: "DELETE", pattern: one, handle: withOptional((*call).deleteQueue)},
	}
}

func (c *call) receive(queues Queues) error {
	name := c.param(0)
	var in api.QueueReceive
	if err := c.decode(&in); err != nil {
		return err
	}
	got, err := queues.Receive(c.ctx, name, dispatch.Want{MaxRecords: in.MaxRecords, LeaseMS: in.LeaseMS, Wait: c.pollWait(in.WaitMS)})
	if err != nil {
		return err
	}
	// watchClients notices a closed connection up to lookEvery late, and a stopped worker must not use up a delivery.
	if to, ok := c.http.Conn().(*conn); ok && len(got.Records) > 0 && closedByPeer(to.Conn) {
		queues.UndoReceive(c.ctx, name, got)
		got = &dispatch.Received{}
	}
	if err = c.answerReceived(got, in.Text); err != nil && len(got.Records) > 0 {
		c.buffer(0) // the refused answer is not kept meanwhile
		queues.UndoReceive(c.ctx, name, got)
	}
	return err
}

// answerReceived answers with records, unless there is no memory for them.
func (c *call) answerReceived(got *dispatch.Received, text bool) error {
	if err := c.hold(got.Bytes); err != nil {
		return err
	}
	out := c.buffer(2*got.Bytes + 256)
	out.b = appendReceived(out.b, got, text)
	if err := c.hold(max(0, len(out.b)-got.Bytes)); err != nil {
		return err
	}
	c.answerOut(fasthttp.StatusOK, mediaJSON)
	return nil
}

// appendReceived appends the answer to a receive. Its records are those of a fetch, with two more members.
func appendReceived(dst []byte, got *dispatch.Received, text bool) []byte {
	dst = append(dst, '{')
	if len(got.Records) > 0 {
		dst = recordjson.AppendString(append(dst, `"topic":`...), got.Topic)
		dst = append(strconv.AppendInt(append(dst, `,"lease_ms":`...), got.LeaseMS, 10), ',')
	}
	dst = append(dst, `"records":[`...)
	for i := range got.Records {
		d := &got.Records[i]
		dst = recordjson.AppendRecord(comma(dst, i), d.Receipt.Partition, d.Receipt.Offset, &d.Record, text)
		dst = strconv.AppendInt(append(dst[:len(dst)-1], `,"deliveries":`...), int64(d.Count), 10)
		dst = append(recordjson.AppendString(append(dst, `,"receipt":`...), d.Receipt.String()), '}')
	}
	return append(dst, "]}"...)
}

func settling(action queue.Action) func(*call) error {
	return withOptional(func(c *call, queues Queues) error {
		name := c.param(0)
		var in api.QueueSettle
		if err := c.decode(&in); err != nil {
			return err
		}
		if err := queues.Settle(c.ctx, name, action, in); err != nil {
			return err
		}
		return c.noContent()
	})
}

func (c *call) putQueue(queues Queues) error {
	name := c.param(0)
	var spec api.QueueSpec
	if err := c.decode(&spec); err != nil {
		return err
	}
	start, err := parseStart(spec.Start)
	if err != nil {
		return err
	}
	q, created, err := queues.PutQueue(c.ctx, name, spec, start)
	if err != nil {
		return err
	}
	if created {
		return c.answerJSON(fasthttp.StatusCreated, q)
	}
	return c.answerJSON(fasthttp.StatusOK, q)
}

func (c *call) listQueues(queues Queues) error {
	all, err := queues.Queues(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.QueueList{Queues: orEmpty(all)})
}

func (c *call) getQueue(queues Queues) error {
	q, err := queues.Queue(c.ctx, c.param(0))
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, q)
}

func (c *call) deleteQueue(queues Queues) error {
	if err := queues.DeleteQueue(c.ctx, c.param(0)); err != nil {
		return err
	}
	return c.noContent()
}
