package coordination

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

const (
	defaultLeaseMS, minLeaseMS, maxLeaseMS = 30_000, 100, 12 * 3600_000
	maxDelayMS                             = 7 * 24 * 3600_000
	defaultDeliveries, maxDeliveries       = 5, 10_000
	defaultPending, maxPending             = 10_000, 100_000
	maxReceipts                            = 1000 // of one receive, and of one settlement
)

// lossProblemAge is how long lost records are reported as a problem.
const lossProblemAge = 24 * time.Hour

// Queues are the coordinators of work queues.
type Queues struct {
	coordinators[*queues.Coordinator, queues.Request, queues.Answer]
}

// NewQueues creates the coordinators and registers them with h.
func NewQueues(h *Host) *Queues {
	svc := new(Queues)
	svc.topic = catalog.QueuesTopic
	svc.start = func(p *partition.Partition, _ *slog.Logger) *queues.Coordinator {
		c := queues.New(h.Lifetime, p, queueTopics{h}, h.Answers)
		c.LimitState(h.StateBudget.Account())
		return c
	}
	svc.question = func(r *queues.Request) remote.Question {
		return remote.Question{Wait: r.Want.Wait, Repeatable: r.Do != queues.Delete && r.Do != queues.Seek}
	}
	svc.pack = func(r *queues.Request, a *queues.Answer) {
		if r.Want.Lease != 0 { // the broker that asks serves share groups, and so knows the form
			a.Pack()
		}
	}
	svc.unpack = (*queues.Answer).Unpack
	svc.register(h)
	return svc
}

// askQueue has a request carried out by the broker that coordinates its queue.
func (svc *Queues) askQueue(ctx context.Context, r *queues.Request) (*queues.Answer, error) {
	t, err := svc.find(ctx)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		err = queues.Unknown(r.Queue)
	}
	if err != nil {
		return nil, err
	}
	return svc.ask(ctx, t, queuePartition(r.Queue), r)
}

// checkRange refuses a number of a request that is neither 0, for its default, nor within bounds.
func checkRange(field string, n, least, most int64) error {
	if n == 0 || least <= n && n <= most {
		return nil
	}
	return errcode.New(errcode.InvalidRequest, "%s is %d; it must be from %d to %d", field, n, least, most)
}

func checkLease(ms int64) error { return checkRange("lease_ms", ms, minLeaseMS, maxLeaseMS) }

// Receive implements broker.Broker.Receive.
func (svc *Queues) Receive(ctx context.Context, name string, want queues.Want) (*queues.Received, error) {
	if want.Wait < 0 {
		return nil, errcode.New(errcode.InvalidRequest, "wait_ms must not be negative")
	}
	if err := cmp.Or(refuseShared(name), checkLease(want.LeaseMS), checkRange("max_records", int64(want.MaxRecords), 1, maxReceipts)); err != nil {
		return nil, err
	}
	want.MaxRecords = max(want.MaxRecords, 1)
	switch answer, err := svc.askQueue(ctx, &queues.Request{Do: queues.Receive, Queue: name, Want: want}); {
	case err == nil:
		return &answer.Received, nil
	case ctx.Err() != nil:
		return &queues.Received{}, nil
	default:
		return nil, err
	}
}

// UndoReceive implements broker.Broker.UndoReceive.
func (svc *Queues) UndoReceive(ctx context.Context, name string, got *queues.Received) {
	if _, err := svc.askQueue(context.WithoutCancel(ctx), &queues.Request{Do: queues.Settle, Queue: name, Action: queuestate.Undo, Receipts: got.Receipts()}); err != nil {
		svc.Logger.Warn("records that were not sent stay leased", "queue", name, "error", err)
	}
}

// Settle implements broker.Broker.Settle.
func (svc *Queues) Settle(ctx context.Context, name string, action queuestate.Action, s api.QueueSettle) error {
	if s.Receipts == nil || s.DelayMS != 0 && action != queuestate.Nack || s.LeaseMS != 0 && action != queuestate.Extend {
		return errcode.New(errcode.InvalidRequest,
			"the request needs a list of receipts; delay_ms is valid only for nack, and lease_ms only for extend")
	}
	err := cmp.Or(refuseShared(name), checkLease(s.LeaseMS), checkRange("delay_ms", s.DelayMS, 0, maxDelayMS),
		checkRange("the number of receipts", int64(len(s.Receipts)), 0, maxReceipts))
	if err != nil {
		return err
	}
	receipts := make([]queuestate.Receipt, len(s.Receipts))
	for i, text := range s.Receipts {
		if receipts[i], err = queuestate.ParseReceipt(text); err != nil {
			return err
		}
	}
	answer, err := svc.askQueue(ctx, &queues.Request{Do: queues.Settle, Queue: name, Action: action, Receipts: receipts, ForMS: max(s.DelayMS, s.LeaseMS)})
	if err != nil || len(answer.Invalid) == 0 {
		return err
	}
	return errcode.New(errcode.InvalidRecordState,
		"queue %q: %d of %d receipts are no longer valid because their records were settled, abandoned or redelivered; if work takes longer than the lease, extend it",
		name, len(answer.Invalid), len(receipts)).With("receipts", shape.Convert(answer.Invalid, queuestate.Receipt.String))
}

// QueueConditions are what PutQueue requires.
type QueueConditions struct {
	Expected *uint64 // as in queues.Request
	// Allow is called after the names in the spec are resolved, so that the permissions cover the topics and views that the queue is
	// bound to.
	Allow func() error
}

// PutQueue implements broker.Broker.PutQueue.
func (svc *Queues) PutQueue(
	ctx context.Context, name string, spec api.QueueSpec, start fetch.OffsetSpec, only QueueConditions,
) (q *api.Queue, created bool, err error) {
	r := &queues.Request{Do: queues.Put, Queue: name, Expected: only.Expected}
	if r.Config, err = queueConfig(name, spec); err != nil {
		return nil, false, err
	}
	if err := svc.Topics.EnsureDeadLetterTopic(ctx, spec.DeadLetterTopic, spec.Topic); err != nil {
		return nil, false, err
	}
	if err := svc.bind(ctx, r); err != nil {
		return nil, false, err
	}
	if err := only.Allow(); err != nil {
		return nil, false, err
	}
	offsets, logs, err := svc.offsetsAt(ctx, spec.Topic, nil, start, start.At != fetch.OffsetEarliest)
	if err != nil {
		return nil, false, err
	}
	if err := svc.prepareDueHeader(ctx, r); err != nil {
		return nil, false, err
	}
	r.Start, r.Epochs = positionsOf(offsets, logs)
	if _, err := svc.open(ctx); err != nil {
		return nil, false, err
	}
	answer, err := svc.askQueue(ctx, r)
	if err != nil {
		return nil, false, err
	}
	request.LogCall(ctx, svc.Logger, "queue set", "queue", name, "topic", spec.Topic)
	return &svc.queueShapes(ctx, answer.Queues)[0], answer.Created, nil
}

func queueConfig(name string, spec api.QueueSpec) (queuestate.Config, error) {
	if spec.Topic == "" {
		return queuestate.Config{}, errcode.New(errcode.InvalidRequest, "queue %.255q: topic is missing; name the topic or view that it reads, also when changing other settings", name)
	}
	config := queuestate.Config{
		Topic: spec.Topic, LeaseMS: cmp.Or(spec.LeaseMS, defaultLeaseMS), MaxDeliveries: spec.MaxDeliveries,
		DeadLetterTopic: spec.DeadLetterTopic, MaxPending: cmp.Or(spec.MaxPending, defaultPending), DueHeader: spec.DueHeader,
	}
	if spec.DeadLetterTopic != "" {
		config.MaxDeliveries = cmp.Or(spec.MaxDeliveries, defaultDeliveries)
	}
	return config, cmp.Or(refuseShared(name), metadata.CheckName(errcode.InvalidRequest, "queue", name),
		checkLease(spec.LeaseMS), checkDueHeader(spec.DueHeader),
		checkRange("max_deliveries", int64(spec.MaxDeliveries), 1, maxDeliveries), checkRange("max_pending", spec.MaxPending, 1, maxPending))
}

// bind resolves the source and the dead-letter topic of a request. The dead-letter topic must be another topic, and
// writable.
func (svc *Queues) bind(ctx context.Context, r *queues.Request) error {
	if _, err := svc.Topics.Topic(ctx, r.Config.Topic); err != nil {
		return err
	}
	r.Source = queueSourceIn(svc.Meta.Image(), r.Config.Topic)
	name := r.Config.DeadLetterTopic
	if name == "" {
		return nil
	}
	t, err := svc.Fresh.Writable(ctx, name)
	if err != nil {
		return err
	}
	if uint64(t.ID) == r.Source.ID {
		return errcode.New(errcode.InvalidRequest, "the queue reads %q, and would deliver its own dead letters; choose another dead-letter topic", t.Name)
	}
	if svc.EnforcesAccess {
		r.Config.DeadLetterID = uint64(t.ID)
	}
	return produce.RefuseCompacted(t)
}

// DeleteQueue implements broker.Broker.DeleteQueue.
func (svc *Queues) DeleteQueue(ctx context.Context, name string) error {
	if err := refuseShared(name); err != nil {
		return err
	}
	_, err := svc.askQueue(ctx, &queues.Request{Do: queues.Delete, Queue: name})
	if err == nil {
		request.LogCall(ctx, svc.Logger, "queue deleted", "queue", name)
	}
	return err
}

// Queue implements broker.Broker.Queue.
func (svc *Queues) Queue(ctx context.Context, name string) (*api.Queue, error) {
	answer, err := svc.askQueue(ctx, &queues.Request{Do: queues.Describe, Queue: name})
	if errcode.Is(err, errcode.UnknownQueue) && strings.HasPrefix(name, sharePrefix) {
		err = errcode.New(errcode.UnknownQueue, "there is no queue %.600q; a share group creates it with its first fetch from the topic", name)
	}
	if err != nil {
		return nil, err
	}
	return &svc.queueShapes(ctx, answer.Queues)[0], nil
}

// Views returns all queues. It fails if a coordinator does not respond.
func (svc *Queues) Views(ctx context.Context) (views []queues.View, _ error) {
	t, err := svc.find(ctx)
	for number := int32(0); err == nil && number < internalPartitions; number++ {
		var answer *queues.Answer
		if answer, err = svc.ask(ctx, t, number, &queues.Request{Do: queues.List}); err == nil {
			views = append(views, answer.Queues...)
		}
	}
	if err != nil && !errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return nil, err
	}
	return views, nil
}

// Queues implements broker.Broker.Queues.
func (svc *Queues) Queues(ctx context.Context) ([]api.Queue, error) {
	views, err := svc.Views(ctx)
	if err != nil {
		return nil, err
	}
	all := svc.queueShapes(ctx, views)
	for i := range all {
		all[i].Partitions = nil
	}
	slices.SortFunc(all, func(a, svc api.Queue) int { return cmp.Compare(a.Name, svc.Name) })
	return all, nil
}

// CoordinatedQueues implements broker.Broker.CoordinatedQueues.
func (svc *Queues) CoordinatedQueues(ctx context.Context) []api.Queue {
	var views []queues.View
	for c := range svc.led {
		if answer, err := c.Serve(ctx, &queues.Request{Do: queues.List}); err == nil { // else another broker shows them now
			views = append(views, answer.Queues...)
		}
	}
	return svc.queueShapes(ctx, views)
}

func (svc *Queues) queueShapes(ctx context.Context, views []queues.View) []api.Queue {
	ends := svc.logEnds()
	return shape.Convert(views, func(v queues.View) api.Queue {
		q := api.Queue{Name: v.Name, Topic: v.Topic, LeaseMS: v.LeaseMS, MaxDeliveries: v.MaxDeliveries, DeadLetterTopic: v.DeadLetterTopic, MaxPending: v.MaxPending}
		topic := sourceIn(svc.Meta.Image(), v.Topic)
		q.Problem = cmp.Or(svc.queueProblem(&v), svc.stallProblem(&v), delayProblem(topic, &v))
		q.DueHeader, q.DeletedJobs, q.ShareGroup = v.DueHeader, v.Delays.Deleted, v.ShareGroup
		q.DiscardedJobs = v.Losses.Discarded
		if at := time.UnixMilli(v.Losses.LastAt); time.Since(at) < lossProblemAge {
			q.RecentLossAt = at.UTC()
		}
		if v.DueHeader != "" && v.Detached == "" {
			q.MaxDelayMS = maxDelayIn(topic).Milliseconds()
		}
		var states []api.PartitionState
		if v.Detached == "" { // otherwise they describe another topic
			states = ends(ctx, v.Topic)
		}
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

func addBacklog(to *api.QueueBacklog, p queuestate.Progress) {
	to.Available += p.Available
	to.Leased += p.Leased
	to.Delayed += p.Delayed
	to.Dead += p.Dead
	to.Total = to.Available + to.Leased + to.Delayed + to.Dead
}
