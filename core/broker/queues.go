package broker

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/coordinator"
	"github.com/wasmill/wasmill/core/dispatch"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/queue"
)

const (
	queuesTopic = "__work_queues"

	defaultLeaseMS, minLeaseMS, maxLeaseMS = 30_000, 100, 12 * 3600_000
	maxDelayMS                             = 7 * 24 * 3600_000
	defaultDeliveries, maxDeliveries       = 5, 10_000
	defaultPending, maxPending             = 10_000, 100_000
	maxReceipts                            = 1000 // of one receive, and of one settlement
)

// queues are the coordinators of work queues.
type queues = coordinators[*dispatch.Coordinator, dispatch.Request, dispatch.Answer]

func newQueues(b *Broker) *queues {
	return (&queues{
		topic: queuesTopic, needs: 4,
		start: func(p *partition.Partition, _ *slog.Logger) *dispatch.Coordinator {
			c := dispatch.New(b.ctx, p, queueTopics{b}, b.opts.Admission.Answers)
			c.LimitState(b.stateBudget.Account())
			return c
		},
		question: func(r *dispatch.Request) question {
			return question{wait: r.Want.Wait, repeatable: r.Do != dispatch.Delete}
		},
	}).register(b)
}

// askQueue has a request carried out by the broker that coordinates its queue.
func (b *Broker) askQueue(ctx context.Context, r *dispatch.Request) (*dispatch.Answer, error) {
	t, err := b.queues.find(ctx)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		err = dispatch.Unknown(r.Queue)
	}
	if err != nil {
		return nil, err
	}
	return b.queues.ask(ctx, t, partitionOf(r.Queue), r)
}

// checkRange refuses a number of a request that is neither 0, for its default, nor within bounds.
func checkRange(field string, n, least, most int64) error {
	if n == 0 || least <= n && n <= most {
		return nil
	}
	return errcode.New(errcode.InvalidRequest, "%s is %d; it must be from %d to %d", field, n, least, most)
}

func checkLease(ms int64) error { return checkRange("lease_ms", ms, minLeaseMS, maxLeaseMS) }

// Receive leases records of a work queue, and waits for the first. A wait that ctx ends returns none.
func (b *Broker) Receive(ctx context.Context, name string, want dispatch.Want) (*dispatch.Received, error) {
	if want.Wait < 0 {
		return nil, errcode.New(errcode.InvalidRequest, "wait_ms must not be negative")
	}
	if err := cmp.Or(checkLease(want.LeaseMS), checkRange("max_records", int64(want.MaxRecords), 1, maxReceipts)); err != nil {
		return nil, err
	}
	want.MaxRecords = max(want.MaxRecords, 1)
	switch answer, err := b.askQueue(ctx, &dispatch.Request{Do: dispatch.Receive, Queue: name, Want: want}); {
	case err == nil:
		return &answer.Received, nil
	case ctx.Err() != nil:
		return &dispatch.Received{}, nil
	default:
		return nil, err
	}
}

// UndoReceive gives back what Receive has returned and no consumer has seen, without counting the delivery. If that fails, the
// records come again when their leases end.
func (b *Broker) UndoReceive(ctx context.Context, name string, got *dispatch.Received) {
	if _, err := b.askQueue(context.WithoutCancel(ctx), &dispatch.Request{Do: dispatch.Settle, Queue: name, Action: queue.Undo, Receipts: got.Receipts()}); err != nil {
		b.logger.Warn("records that were not sent stay leased", "queue", name, "error", err)
	}
}

// Settle acknowledges, gives back or rejects received records, or extends their leases. INVALID_RECORD_STATE lists the receipts
// that are no longer valid; the others have taken effect.
func (b *Broker) Settle(ctx context.Context, name string, action queue.Action, s api.QueueSettle) error {
	if s.Receipts == nil || s.DelayMS != 0 && action != queue.Nack || s.LeaseMS != 0 && action != queue.Extend {
		return errcode.New(errcode.InvalidRequest,
			"the request needs a list of receipts; delay_ms is valid only for nack, and lease_ms only for extend")
	}
	err := cmp.Or(checkLease(s.LeaseMS), checkRange("delay_ms", s.DelayMS, 0, maxDelayMS), checkRange("the number of receipts", int64(len(s.Receipts)), 0, maxReceipts))
	if err != nil {
		return err
	}
	receipts := make([]queue.Receipt, len(s.Receipts))
	for i, text := range s.Receipts {
		if receipts[i], err = queue.ParseReceipt(text); err != nil {
			return err
		}
	}
	answer, err := b.askQueue(ctx, &dispatch.Request{Do: dispatch.Settle, Queue: name, Action: action, Receipts: receipts, ForMS: max(s.DelayMS, s.LeaseMS)})
	if err != nil || len(answer.Invalid) == 0 {
		return err
	}
	return errcode.New(errcode.InvalidRecordState,
		"queue %q: %d of %d receipts are no longer valid, as their records were settled, given up or delivered again; if work takes longer than the lease, extend it",
		name, len(answer.Invalid), len(receipts)).With("receipts", convert(answer.Invalid, queue.Receipt.String))
}

// PutQueue makes a work queue that begins at start, or replaces the settings of the one that is there.
func (b *Broker) PutQueue(ctx context.Context, name string, spec api.QueueSpec, start OffsetSpec) (q *api.Queue, created bool, err error) {
	r := &dispatch.Request{Do: dispatch.Put, Queue: name}
	if r.Config, err = queueConfig(name, spec); err != nil {
		return nil, false, err
	}
	if r.Source, err = b.queueSource(ctx, spec); err != nil {
		return nil, false, err
	}
	offsets, logs, err := logEpochs{b}.offsetsAt(ctx, spec.Topic, nil, start, start.At != OffsetEarliest)
	if err != nil {
		return nil, false, err
	}
	r.Start = convert(offsets, func(o coordinator.Offset) int64 { return o.Offset })
	r.Epochs = convert(logs, func(l coordinator.LogState) int32 { return l.LeaderEpoch })
	if _, err := b.queues.open(ctx); err != nil {
		return nil, false, err
	}
	answer, err := b.askQueue(ctx, r)
	if err != nil {
		return nil, false, err
	}
	logCall(ctx, b.logger, "queue set", "queue", name, "topic", spec.Topic)
	return &b.queueShapes(ctx, answer.Queues)[0], answer.Created, nil
}

func queueConfig(name string, spec api.QueueSpec) (queue.Config, error) {
	if spec.Topic == "" {
		return queue.Config{}, errcode.New(errcode.InvalidRequest, "queue %.255q: topic is missing; name the topic or view that it reads, also when changing other settings", name)
	}
	config := queue.Config{
		Topic: spec.Topic, LeaseMS: cmp.Or(spec.LeaseMS, defaultLeaseMS), MaxDeliveries: spec.MaxDeliveries,
		DeadLetterTopic: spec.DeadLetterTopic, MaxPending: cmp.Or(spec.MaxPending, defaultPending),
	}
	if spec.DeadLetterTopic != "" {
		config.MaxDeliveries = cmp.Or(spec.MaxDeliveries, defaultDeliveries)
	}
	return config, cmp.Or(metadata.CheckName(errcode.InvalidRequest, "queue", name), checkLease(spec.LeaseMS),
		checkRange("max_deliveries", int64(spec.MaxDeliveries), 1, maxDeliveries), checkRange("max_pending", spec.MaxPending, 1, maxPending))
}

// queueSource finds the topic of a queue, and checks that its dead-letter topic is another one that can be written to.
func (b *Broker) queueSource(ctx context.Context, spec api.QueueSpec) (queue.Source, error) {
	if _, err := b.Topic(ctx, spec.Topic); err != nil {
		return queue.Source{}, err
	}
	source := queueTopics{b}.Source(spec.Topic)
	if spec.DeadLetterTopic == "" {
		return source, nil
	}
	t, err := b.catalog.topic(spec.DeadLetterTopic)
	if b.fresh.mayKnow(ctx, &err, spec.DeadLetterTopic) {
		t, err = b.catalog.topic(spec.DeadLetterTopic)
	}
	if err == nil && uint64(t.id) == source.ID {
		err = errcode.New(errcode.InvalidRequest, "the queue reads %q, and would deliver its own dead letters; choose another dead-letter topic", t.name)
	}
	if err == nil {
		err = refuseCompacted(t)
	}
	return source, err
}

// DeleteQueue deletes a work queue. Its topic keeps the records.
func (b *Broker) DeleteQueue(ctx context.Context, name string) error {
	_, err := b.askQueue(ctx, &dispatch.Request{Do: dispatch.Delete, Queue: name})
	if err == nil {
		logCall(ctx, b.logger, "queue deleted", "queue", name)
	}
	return err
}

// Queue describes a work queue.
func (b *Broker) Queue(ctx context.Context, name string) (*api.Queue, error) {
	answer, err := b.askQueue(ctx, &dispatch.Request{Do: dispatch.Describe, Queue: name})
	if err != nil {
		return nil, err
	}
	return &b.queueShapes(ctx, answer.Queues)[0], nil
}

// Queues lists the work queues by name, without their partitions.
func (b *Broker) Queues(ctx context.Context) ([]api.Queue, error) {
	var views []dispatch.View
	t, err := b.queues.find(ctx)
	for number := int32(0); err == nil && number < internalPartitions; number++ {
		var answer *dispatch.Answer
		if answer, err = b.queues.ask(ctx, t, number, &dispatch.Request{Do: dispatch.List}); err == nil {
			views = append(views, answer.Queues...)
		}
	}
	if err != nil && !errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return nil, err
	}
	all := b.queueShapes(ctx, views)
	for i := range all {
		all[i].Partitions = nil
	}
	slices.SortFunc(all, func(a, b api.Queue) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// CoordinatedQueues describes the work queues that this broker coordinates, for metrics.
func (b *Broker) CoordinatedQueues(ctx context.Context) []api.Queue {
	var views []dispatch.View
	for c := range b.queues.led {
		if answer, err := c.Serve(ctx, &dispatch.Request{Do: dispatch.List}); err == nil { // else another broker shows them now
			views = append(views, answer.Queues...)
		}
	}
	return b.queueShapes(ctx, views)
}

func (b *Broker) queueShapes(ctx context.Context, views []dispatch.View) []api.Queue {
	ends := b.logEnds()
	return convert(views, func(v dispatch.View) api.Queue {
		q := api.Queue{Name: v.Name, Topic: v.Topic, LeaseMS: v.LeaseMS, MaxDeliveries: v.MaxDeliveries, DeadLetterTopic: v.DeadLetterTopic, MaxPending: v.MaxPending}
		states := ends(ctx, v.Topic)
		for number, p := range v.Progress {
			at := api.QueuePartition{Partition: int32(number), NextOffset: p.Next}
			if number < len(states) {
				at.HighWatermark = states[number].HighWatermark
				p.Available += max(0, at.HighWatermark-max(p.Next, states[number].LogStartOffset))
			}
			addBacklog(&at.Backlog, p)
			addBacklog(&q.Backlog, p)
			q.Partitions = append(q.Partitions, at)
		}
		return q
	})
}

func addBacklog(to *api.QueueBacklog, p queue.Progress) {
	to.Available += p.Available
	to.Leased += p.Leased
	to.Delayed += p.Delayed
	to.Dead += p.Dead
	to.Total = to.Available + to.Leased + to.Delayed + to.Dead
}
