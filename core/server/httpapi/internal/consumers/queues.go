package consumers

import (
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Queues handles the requests for work queues.
type Queues struct{ Broker *broker.Broker }

func (h Queues) Receive(c *wire.Call) error {
	name := c.Param(0)
	var in api.QueueReceive
	if err := c.Body.Decode(c.Ctx, &in); err != nil {
		return err
	}
	got, err := h.Broker.Receive(c.Ctx, name, queues.Want{MaxRecords: in.MaxRecords, LeaseMS: in.LeaseMS, Wait: pollWait(c, in.WaitMS)})
	if err != nil {
		return err
	}
	// The server notices a closed connection up to a second late, and a stopped worker must not use up a delivery.
	if len(got.Records) > 0 && c.ClientLeft() {
		h.Broker.UndoReceive(c.Ctx, name, got)
		got = &queues.Received{}
	}
	if err = answerReceived(c, got, in.Text); err != nil && len(got.Records) > 0 {
		c.Response.Buffer(0) // the refused answer is not kept meanwhile
		h.Broker.UndoReceive(c.Ctx, name, got)
	}
	return err
}

// answerReceived answers with records, unless there is no memory for them.
func answerReceived(c *wire.Call, got *queues.Received, text bool) error {
	if err := c.Response.Hold(got.Bytes); err != nil {
		return err
	}
	out := c.Response.Buffer(2*got.Bytes + 256)
	out.B = appendReceived(out.B, got, text)
	if err := c.Response.Hold(max(0, len(out.B)-got.Bytes)); err != nil {
		return err
	}
	c.Response.Buffered(fasthttp.StatusOK, wire.MediaJSON)
	return nil
}

// appendReceived appends the answer to a receive. Its records are those of a fetch, with two more members.
func appendReceived(dst []byte, got *queues.Received, text bool) []byte {
	dst = append(dst, '{')
	if len(got.Records) > 0 {
		dst = recordjson.AppendString(append(dst, `"topic":`...), got.Topic)
		dst = append(strconv.AppendInt(append(dst, `,"lease_ms":`...), got.LeaseMS, 10), ',')
	}
	dst = append(dst, `"records":[`...)
	for i := range got.Records {
		d := &got.Records[i]
		dst = recordjson.AppendRecord(wire.Comma(dst, i), d.Receipt.Partition, d.Receipt.Offset, &d.Record, text)
		dst = strconv.AppendInt(append(dst[:len(dst)-1], `,"deliveries":`...), int64(d.Count), 10)
		dst = append(recordjson.AppendString(append(dst, `,"receipt":`...), d.Receipt.String()), '}')
	}
	return append(dst, "]}"...)
}

// Settle returns the handler that applies an action to leased records.
func (h Queues) Settle(action queuestate.Action) wire.Handler {
	return func(c *wire.Call) error {
		name := c.Param(0)
		var in api.QueueSettle
		if err := c.Body.Decode(c.Ctx, &in); err != nil {
			return err
		}
		if err := h.Broker.Settle(c.Ctx, name, action, in); err != nil {
			return err
		}
		return c.Response.NoContent()
	}
}

func (h Queues) Put(c *wire.Call) error {
	name := c.Param(0)
	var spec api.QueueSpec
	if err := c.Body.Decode(c.Ctx, &spec); err != nil {
		return err
	}
	start, err := parseStart(spec.Start)
	if err != nil {
		return err
	}
	expected, err := c.Expected()
	if err != nil {
		return err
	}
	q, created, err := h.Broker.PutQueue(broker.ExpectQueue(c.Ctx, expected), name, spec, start)
	if err != nil {
		return err
	}
	return sendQueue(c, wire.PutStatus(created), q)
}

// sendQueue sets an ETag that covers only the settings, so it cannot be used to revalidate the backlog.
func sendQueue(c *wire.Call, status int, q *api.Queue) error {
	version := queues.SettingsVersion(queuestate.Config{
		Topic: q.Topic, LeaseMS: q.LeaseMS, MaxDeliveries: q.MaxDeliveries, DeadLetterTopic: q.DeadLetterTopic,
		MaxPending: q.MaxPending, DueHeader: q.DueHeader,
	})
	c.HTTP.Response.Header.Set(fasthttp.HeaderETag, strconv.Quote(strconv.FormatUint(version, 10)))
	return c.Response.JSON(status, q)
}

func (h Queues) List(c *wire.Call) error {
	all, err := h.Broker.Queues(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.QueueList{Queues: wire.OrEmpty(all)})
}

func (h Queues) Get(c *wire.Call) error {
	q, err := h.Broker.Queue(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return sendQueue(c, fasthttp.StatusOK, q)
}

func (h Queues) Delete(c *wire.Call) error {
	if err := h.Broker.DeleteQueue(c.Ctx, c.Param(0)); err != nil {
		return err
	}
	return c.Response.NoContent()
}
