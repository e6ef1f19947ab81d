package queues

import (
	"cmp"
	"context"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// Do says what a Request asks for.
type Do string

// What can be asked for.
const (
	Put      Do = "put" // Config and Source, and Start for a new queue; answered with Created and Queues, of one
	Delete   Do = "delete"
	Describe Do = "describe" // answered with Queues, of one
	List     Do = "list"     // answered with all Queues of the partition
	Receive  Do = "receive"  // Want; answered with Received
	Settle   Do = "settle"   // Action, Receipts, ForMS; answered with Invalid
)

// Request is what a consumer or an administrator asks of a queue. The broker that has got it has checked its bounds.
type Request struct {
	Do       Do                   `json:"do"`
	Queue    string               `json:"queue,omitempty"`
	Config   queuestate.Config    `json:"config,omitzero"`
	Source   queuestate.Source    `json:"source,omitzero"`
	Start    []int64              `json:"start,omitempty"`  // offsets by partition
	Epochs   []int32              `json:"epochs,omitempty"` // the leader epochs of Start
	Want     Want                 `json:"want,omitzero"`
	Action   queuestate.Action    `json:"action,omitempty"`
	Receipts []queuestate.Receipt `json:"receipts,omitempty"`
	ForMS    int64                `json:"for_ms,omitempty"` // the delay of Nack; the lease of Extend, 0 for the queue's

	Lease  uint64             `json:"lease,omitempty"`
	Ranges []PartitionActions `json:"ranges,omitempty"`
	// Receiving means that the sender of Ranges has a concurrent Receive.
	Receiving bool `json:"receiving,omitempty"`
	// Partitions restricts a Receive. It is sorted; nil stands for all.
	Partitions []int32 `json:"partitions,omitempty"`
	// Existing refuses a Put that would create the queue.
	Existing bool `json:"existing,omitempty"`
	// Expected is the SettingsVersion that a Put requires, or 0 if the queue must not exist.
	Expected *uint64 `json:"expected,omitempty"`
}

// Want is what a consumer asks for.
type Want struct {
	MaxRecords int           `json:"max_records"`
	LeaseMS    int64         `json:"lease_ms"` // 0 for the queue's
	Wait       time.Duration `json:"wait"`     // for the first record

	// The other fields are for share groups.
	MaxBytes int    `json:"max_bytes,omitempty"` // the first record may have more; 0 for the most
	Lease    uint64 `json:"lease,omitempty"`     // the id of the leases; 0 for a new one
	// Peek leases nothing. The answer only says whether there is a record, so that a consumer can wait on several queues.
	Peek bool `json:"peek,omitempty"`
}

// Answer is what a coordinator answers.
type Answer struct {
	Created  bool                 `json:"created,omitempty"`
	Queues   []View               `json:"queues,omitempty"`
	Received Received             `json:"received,omitzero"`
	Invalid  []queuestate.Receipt `json:"invalid,omitempty"`
	Refusals []Refusal            `json:"refusals,omitempty"` // for each of Request.Ranges
	Packed   *Packed              `json:"packed,omitempty"`
}

// Received is what a consumer gets, and owns. Without records it is zero.
type Received struct {
	Topic   string     `json:"topic"`
	LeaseMS int64      `json:"lease_ms"`
	Bytes   int        `json:"bytes"` // about what the records take
	Records []Delivery `json:"records"`
	TopicID uint64     `json:"topic_id,omitempty"` // older brokers omit it
	Ready   bool       `json:"ready,omitempty"`    // the answer to Want.Peek
}

// Receipts returns the receipts of the records.
func (r *Received) Receipts() []queuestate.Receipt {
	receipts := make([]queuestate.Receipt, len(r.Records))
	for i := range r.Records {
		receipts[i] = r.Records[i].Receipt
	}
	return receipts
}

// Delivery is a leased record.
type Delivery struct {
	Receipt queuestate.Receipt `json:"receipt"`
	Count   int32              `json:"count"` // 1 the first time
	Record  record.Record      `json:"record"`
}

// View is a queue as others see it.
type View struct {
	Name string `json:"name"`
	queuestate.Config
	Progress []queuestate.Progress `json:"progress"`          // by partition
	Settled  []int64               `json:"settled,omitempty"` // see queuestate.Queue.Settled; older brokers omit it
	// Detached is why the queue does not read the topic or view that has its source's name; see Bindings.
	Detached string            `json:"detached,omitempty"`
	TopicID  uint64            `json:"topic_id,omitempty"` // older brokers omit it
	Delays   queuestate.Delays `json:"delays,omitzero"`
	// TimersFull means that the queue cannot read past another delayed record.
	TimersFull bool              `json:"timers_full,omitempty"`
	Stall      queuestate.Stall  `json:"stall,omitzero"`
	Losses     queuestate.Losses `json:"losses,omitzero"`
}

// Serve carries out a request. Its errors are *errcode.Error; NOT_LEADER_OR_FOLLOWER says that another broker coordinates the queue.
func (c *Coordinator) Serve(ctx context.Context, r *Request) (*Answer, error) {
	switch r.Do {
	case Put:
		return c.put(r)
	case Delete:
		return &Answer{}, c.delete(r.Queue)
	case Describe:
		answer := &Answer{}
		return answer, c.update(r.Queue, func(q *queuestate.Queue, _ int64) { answer.Queues = []View{c.view(r.Queue, q)} })
	case List:
		return c.list()
	case Receive:
		got, err := c.receive(ctx, r.Queue, r.Partitions, r.Want)
		return &Answer{Received: got}, err
	case Settle:
		return c.settle(r)
	case SettleRanges:
		return c.settleRanges(r)
	case EndLeases:
		return &Answer{}, c.update(r.Queue, func(q *queuestate.Queue, now int64) { q.EndLeases(r.Lease, now) })
	case Seek:
		return &Answer{}, c.seek(r)
	}
	return nil, errcode.New(errcode.UnsupportedVersion, "this broker version does not support the queue operation %q", r.Do)
}

func (c *Coordinator) view(name string, q *queuestate.Queue) View {
	now := time.Now().UnixMilli()
	v := View{
		Name: name, Config: q.Config, Progress: q.Progress(now), Settled: q.Settled(), TopicID: q.Source.ID,
		Stall: q.Stall(), Delays: q.Delays(now), TimersFull: q.DueHeader != "" && !admitsTimers(c.state, q.Timers(), 1),
		Losses: q.Losses(),
	}
	if _, err := c.bindings.BoundSource(q); err != nil {
		v.Detached = errcode.From(err).Detail
	}
	return v
}

func (c *Coordinator) put(r *Request) (*Answer, error) {
	answer := &Answer{}
	return answer, c.change(r.Queue, 0, func(q *queuestate.Queue) (*queuestate.Queue, error) {
		if err := r.checkExpected(q); err != nil {
			return nil, err
		}
		switch {
		case q == nil && r.Existing:
			return nil, Unknown(r.Queue)
		case q == nil && len(c.all()) >= maxQueues:
			return nil, errcode.New(errcode.InvalidRequest, "queue %q: its coordinator has reached the limit of %d queues; delete unused queues", r.Queue, maxQueues)
		case q == nil:
			q, answer.Created = queuestate.New(r.Config, r.Source, r.Start), true
			for partition, epoch := range r.Epochs {
				q.SetLeaderEpoch(int32(partition), epoch)
			}
			if err := c.state.AdmitNew("create queue "+r.Queue, q.Bytes()); err != nil {
				return nil, err
			}
		case q.Topic != r.Config.Topic:
			return nil, errcode.New(errcode.AlreadyExists, "queue %q reads %q, which cannot be changed; delete it first, or choose another name", r.Queue, q.Topic)
		case q.DueHeader != r.Config.DueHeader && q.Delays(time.Now().UnixMilli()).Waiting > 0:
			return nil, errcode.New(errcode.InvalidRequest, "queue %q has delayed jobs, so its due header cannot be changed or removed; "+
				"set due_header to %q, wait until the jobs are due, or delete the queue", r.Queue, q.DueHeader)
		}
		q.Follow(r.Source)                                                  // the request was authorized for this source
		if q.ShareGroup == "" || r.Config.ShareRevision > q.ShareRevision { // brokers repeat a share group's settings
			q.AcceptLosses()
		}
		if r.Config.ShareRevision >= q.ShareRevision {
			q.Configure(r.Config, time.Now().UnixMilli())
		}
		answer.Queues = []View{c.view(r.Queue, q)}
		return q, nil
	})
}

func (c *Coordinator) delete(name string) error {
	return c.change(name, 0, func(q *queuestate.Queue) (*queuestate.Queue, error) {
		if q == nil {
			return nil, Unknown(name)
		}
		return nil, nil
	})
}

func (c *Coordinator) list() (*Answer, error) {
	if err := c.log.Load(); err != nil {
		return nil, err
	}
	answer := &Answer{}
	for name, q := range c.all() {
		answer.Queues = append(answer.Queues, c.view(name, q))
	}
	return answer, c.log.Confirm()
}

func (c *Coordinator) settle(r *Request) (*Answer, error) {
	answer := &Answer{}
	return answer, c.update(r.Queue, func(q *queuestate.Queue, now int64) {
		until := now + r.ForMS
		if r.Action == queuestate.Extend {
			until = now + cmp.Or(r.ForMS, q.LeaseMS)
		}
		for _, receipt := range r.Receipts {
			if !q.Settle(r.Action, receipt, until) {
				answer.Invalid = append(answer.Invalid, receipt)
			}
		}
	})
}
