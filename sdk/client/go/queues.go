package client

import (
	"cmp"
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// The shapes of work queues; core/api describes them.
type (
	QueueSpec      = api.QueueSpec
	Queue          = api.Queue
	QueueBacklog   = api.QueueBacklog
	QueuePartition = api.QueuePartition
)

func queuePath(name string) string { return "/v1/queues/" + seg(name) }

// PutQueue makes a work queue over a topic or view, or replaces the settings of the one that is there.
func (c *Client) PutQueue(ctx context.Context, name string, spec QueueSpec) (*Queue, error) {
	var out *Queue
	err := c.doJSON(ctx, put("set queue "+name, queuePath(name)), spec, &out)
	return out, err
}

// Queues lists the work queues by name, without their partitions.
func (c *Client) Queues(ctx context.Context) ([]Queue, error) {
	var out api.QueueList
	err := c.doJSON(ctx, get("list queues", "/v1/queues"), nil, &out)
	return out.Queues, err
}

// Queue describes a work queue and its backlog; UNKNOWN_QUEUE when there is none.
func (c *Client) Queue(ctx context.Context, name string) (*Queue, error) {
	var out *Queue
	err := c.doJSON(ctx, get("describe queue "+name, queuePath(name)), nil, &out)
	return out, err
}

// DeleteQueue deletes a work queue. Its topic keeps the records.
func (c *Client) DeleteQueue(ctx context.Context, name string) error {
	r := del("delete queue "+name, queuePath(name))
	r.repeatable = false // the second answer would be that there is none
	return c.doJSON(ctx, r, nil, nil)
}

// ReceiveOptions say how records are taken from a work queue. Zero values mean the defaults.
type ReceiveOptions struct {
	MaxRecords int           // default 1, at most 1,000
	Wait       time.Duration // for the first record; default 10 s, negative for none
	Lease      time.Duration // default: the queue's
}

// Delivery is a record that is leased to its receiver, which owns its bytes.
type Delivery struct {
	ConsumedRecord
	Deliveries int           // 1 the first time
	Receipt    string        // for Ack, Nack, Reject and Extend
	Lease      time.Duration // as it was granted
}

// Receive leases records of a work queue; none if none has come in time. Those that are not acknowledged before their lease ends
// are delivered again. See Work for a loop that does all of this.
func (c *Client) Receive(ctx context.Context, queue string, o ReceiveOptions) ([]Delivery, error) {
	r := post("receive from queue "+queue, queuePath(queue)+"/receive")
	r.required = "records"
	r.wait = max(0, cmp.Or(o.Wait, 10*time.Second))
	r.repeatable = true // the records of a lost answer come again when their lease ends
	in := api.QueueReceive{MaxRecords: o.MaxRecords, WaitMS: new(r.wait.Milliseconds()), LeaseMS: o.Lease.Milliseconds(), Text: true}
	var out struct {
		Topic   string `json:"topic"`
		LeaseMS int64  `json:"lease_ms"`
		Records []struct {
			textRecord
			Deliveries int    `json:"deliveries"`
			Receipt    string `json:"receipt"`
		} `json:"records"`
	}
	if err := c.doJSON(ctx, r, in, &out); err != nil {
		return nil, err
	}
	deliveries := make([]Delivery, len(out.Records))
	for i := range out.Records {
		got := &out.Records[i]
		deliveries[i] = Delivery{got.consumed(out.Topic), got.Deliveries, got.Receipt, time.Duration(out.LeaseMS) * time.Millisecond}
	}
	return deliveries, nil
}

// Ack finishes records: once it has returned nil, they are never delivered again. INVALID_RECORD_STATE says that some receipts are
// no longer valid, and lists them in its field "receipts"; the others have taken effect. The same holds for Nack, Reject and Extend.
func (c *Client) Ack(ctx context.Context, queue string, receipts ...string) error {
	return c.settle(ctx, queue, "ack", api.QueueSettle{Receipts: receipts})
}

// Nack gives records back, to be delivered again after a delay. After their last delivery they are dead instead.
func (c *Client) Nack(ctx context.Context, queue string, delay time.Duration, receipts ...string) error {
	return c.settle(ctx, queue, "nack", api.QueueSettle{Receipts: receipts, DelayMS: delay.Milliseconds()})
}

// Release returns records that were not processed. They are available at once, and the delivery does not count.
func (c *Client) Release(ctx context.Context, queue string, receipts ...string) error {
	return c.settle(ctx, queue, "release", api.QueueSettle{Receipts: receipts})
}

// Reject gives records up at once: they go to the queue's dead-letter topic, or are discarded if it has none.
func (c *Client) Reject(ctx context.Context, queue string, receipts ...string) error {
	return c.settle(ctx, queue, "reject", api.QueueSettle{Receipts: receipts})
}

// Extend has the leases of records last for so long from now; 0 for the queue's setting.
func (c *Client) Extend(ctx context.Context, queue string, lease time.Duration, receipts ...string) error {
	return c.settle(ctx, queue, "extend", api.QueueSettle{Receipts: receipts, LeaseMS: lease.Milliseconds()})
}

func (c *Client) settle(ctx context.Context, queue, action string, in api.QueueSettle) error {
	if len(in.Receipts) == 0 {
		return nil
	}
	r := post(action+" in queue "+queue, queuePath(queue)+"/"+action)
	r.repeatable = true
	return c.doJSON(ctx, r, in, nil)
}
