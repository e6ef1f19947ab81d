package produce

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/intake"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// An idempotent producer repeats a batch whose answer it has not got. A part of what the first attempt routed may
// be written, and none of it may be written twice, or be left out:
//
//   - Each destination remembers how far it has the producer's records, in a run of its batches that has a name of
//     its own: so it never takes what it has of another epoch, or of an id that was used anew, for this one's.
//   - Nothing is routed of a batch whose sequence is refused: once the destinations remember it, they would take
//     the missing one before it for a repetition.
//   - What decides where records go is fixed in the producer's partition before the first is written elsewhere:
//     the plan. A batch that some destination of the plan has is run by the plan, whatever the pipeline is now;
//     else the plan as of now is fixed first.
//   - One request at a time routes batches of the producer to the partition. So none routes by a plan that
//     another is replacing; nor does one of a broker that led the partition before: see partition.Fence.
//
// resent.go covers a batch that returns in a new epoch, and abandon.go one that cannot be finished.

// Partitions take the plans that transform makes.
const _ = uint(partition.MaxPlanBytes - transform.MaxPlanBytes)

// sequencedUnit is a batch of an idempotent producer on its way into a partition.
type sequencedUnit struct {
	*produceRequest
	partition *partition.Partition
	fence     partition.Fence // under which it routes
	number    int32
	batches   []transform.Batch // one
	last      bool              // of its part, so that the part's decoded records can be given back

	resumes  *partition.Position // of the batch in an earlier epoch, if it was routed in part there
	digested uint64              // the result of digest; 0 until it is needed
}

// sequencedAttempt is what a version of the pipeline made of a batch.
type sequencedAttempt struct {
	transform.Rewritten
	plan      string // by which it is routed
	routing   transform.Routing
	duplicate bool  // the partition has the batch: nothing is written any more
	refusal   error // see produceRequest.refusal and prepareRoutes

	deliveries []delivery // of Routed, unless it is a duplicate or refused
}

func (a *sequencedAttempt) use(plan transform.Plan) { a.plan, a.routing = plan.Encode(), plan.Routing }

// appendSequenced writes a batch of an idempotent producer. Of a duplicate the verdicts are answered again, but
// nothing is written, even if another version of the pipeline would route it elsewhere. last is as in
// appendRewritten.
func (r *produceRequest) appendSequenced(ctx context.Context, p *partition.Partition, number int32, batches []transform.Batch, last bool) (ProducedPartition, error) {
	u := sequencedUnit{produceRequest: r, partition: p, number: number, batches: slices.Clone(batches), last: last}
	for {
		done, err := u.write(ctx)
		if !errors.Is(err, partition.ErrOtherPlan) || ctx.Err() != nil {
			return done, err
		}
		// Another request has fixed a plan since this one looked, or the producer was forgotten.
	}
}

func (u *sequencedUnit) write(ctx context.Context) (ProducedPartition, error) {
	done := ProducedPartition{Partition: u.number, BaseOffset: -1}
	var err error
	u.resumes = nil
	if u.fence, err = u.partition.Fence(); err != nil {
		return done, err
	}
	peeked, err := u.planner().Peek(u.batches[0].Data)
	if err != nil {
		return done, err
	}
	a, err := u.attempt(ctx, peeked)
	if err != nil {
		return done, err
	}
	defer func() { a.Release() }() // of the last attempt
	if !a.duplicate && (len(a.Routed) > 0 || a.plan != peeked.Plan || a.refusal != nil) {
		unlock, err := u.routing.lock(ctx, u.key())
		if err != nil {
			return done, err
		}
		defer unlock()
		if err := u.agree(ctx, &a, peeked.Plan); err != nil {
			return done, err
		}
	}
	u.rewritten()
	if a.duplicate {
		a.deliveries = alreadyWritten(a.Routed)
	}
	routed, err := u.route(ctx, a.deliveries, u.routedBy(a.routing))
	if u.transaction == nil && errcode.Is(err, errcode.UnknownTopicOrPartition) { // the retry applies on_error
		return done, errcode.New(errcode.RequestTimedOut, "a destination was deleted while the batch was routed; retry it: %w", err)
	}
	if err != nil {
		return done, u.afterRouting(&a.Rewritten, err)
	}
	if u.pipeline != nil {
		u.Lanes.Advance(u.topic.ID, u.number, intake.Routed{Partition: u.partition, Times: a.Times, Transaction: u.transaction, Sequenced: true})
	}
	own, err := u.append(ctx, u.partition, u.number, partition.Append{Data: a.Data, Plan: a.plan})
	if err != nil {
		return done, u.afterRouting(&a.Rewritten, err)
	}
	u.out.verdicts(&a.Rewritten, routed)
	if !own.Duplicate {
		a.CountWritten()
	}
	done.BaseOffset, done.Count, done.Duplicate, done.added = own.BaseOffset, a.Written, own.Duplicate, a.Added
	return done, nil
}

func (u *sequencedUnit) planner() partition.Planner {
	return partition.Planner{Partition: u.partition, Resume: u.direct != nil, Retried: u.direct != nil && u.direct.Retried}
}

func (u *sequencedUnit) key() RoutingKey {
	return RoutingKey{Topic: u.topic.ID, Number: u.number, ProducerID: u.batches[0].ProducerID()}
}

// rewritten gives the decoded records back. Should the batch be run again, it is decoded anew.
func (u *sequencedUnit) rewritten() {
	if u.last {
		u.last, u.batches[0].Decoded = false, nil
		u.partRewritten()
	}
}

// position says how far the producer's records will have been routed with the batch.
func (u *sequencedUnit) position(r transform.Routing) partition.Position {
	if u.resumes != nil {
		return *u.resumes
	}
	position := partition.SequencePosition(routeOrigin{u.key(), r.Run}.String(), u.batches[0].Data)
	position.Plan = u.fingerprint()
	return position
}

// routedBy is what the appends of routed records have in common.
func (u *sequencedUnit) routedBy(r transform.Routing) partition.Append {
	return partition.Append{Positions: []partition.Position{u.position(r)}, Fence: u.fence}
}

// attempt runs the batch by the request's version of the pipeline. The plan is the producer's as far as that holds:
// with topics that the batch is the first to be routed to; or a new one, if the pipeline or a topic is another.
func (u *sequencedUnit) attempt(ctx context.Context, known partition.Peeked) (sequencedAttempt, error) {
	a := sequencedAttempt{duplicate: known.Duplicate}
	if u.pipeline == nil {
		a.Data, a.Written = u.batches[0].Data, u.batches[0].Count()
		return a, nil
	}
	plan, err := transform.DecodePlan(known.Plan)
	if err != nil {
		return a, fmt.Errorf("produce to %q: %w", u.topic.Name, err)
	}
	plan = plan.For(u.batches[0].Data, u.pipeline.Version())
	if !plan.Named {
		plan = plan.Anew()
		plan.Named = true
	}
	for {
		topics := transform.NewPlanned(u.Destinations, u.pipeline, plan, false)
		if a.Rewritten, err = u.rewriteBy(ctx, u.pipeline, topics); err != nil {
			return a, err
		}
		if !topics.Stale() {
			a.use(topics.Plan())
			a.refusal = u.judge(ctx, &a)
			return a, nil
		}
		plan = plan.Anew()
	}
}

// judge returns why the batch must be refused, or prepares its deliveries.
func (u *sequencedUnit) judge(ctx context.Context, a *sequencedAttempt) (err error) {
	a.deliveries = nil
	if err := u.refusal(&a.Rewritten); err != nil || a.duplicate || len(a.Routed) == 0 {
		return err
	}
	a.deliveries, err = u.prepareRoutes(ctx, a.Routed, u.routedBy(a.routing))
	return err
}

func (u *sequencedUnit) rewriteBy(ctx context.Context, through *transform.Pipeline, topics *transform.Planned) (transform.Rewritten, error) {
	made, err := u.rewrite(ctx, transform.Unit{
		Pipeline: through, Topic: u.topic.Routing(), Number: u.number, Batches: u.batches, Topics: topics,
	})
	topics.SortRoutesFirst(made.Routed, u.topic.Name)
	return made, err
}

// agree brings an attempt that was made with the producer's plan known together with the plan that is in force,
// by which the batch may have been routed in part; or it fixes the attempt's.
func (u *sequencedUnit) agree(ctx context.Context, a *sequencedAttempt, known string) error {
	batch := u.batches[0].Data
	now, err := u.planner().Peek(batch)
	if err != nil {
		return err
	}
	if now.Plan != known || now.Duplicate {
		if *a, err = u.attempt(ctx, now); err != nil {
			return err
		}
	}
	if a.plan == now.Plan && a.refusal == nil || a.duplicate {
		return nil
	}
	plan, err := transform.DecodePlan(now.Plan)
	if err != nil {
		return fmt.Errorf("produce to %q: %w", u.topic.Name, err)
	}
	if u.wasAbandoned(plan) {
		return u.abandoned(errors.New("an earlier attempt could not write the rest"))
	}
	if err := u.findResent(ctx, a, plan); err != nil {
		return err
	}
	holders, err := u.holders(ctx, plan)
	if err != nil {
		return errcode.From(err).Reword("produce to %q: the pipeline was replaced, and the broker cannot determine "+
			"whether it routed part of the batch: %w; retry when the partition is available or its topic is "+
			"deleted, or continue with a new producer id or epoch", u.topic.Name, err)
	}
	if len(holders) > 0 {
		return u.finish(ctx, a, plan, holders)
	}
	if a.refusal != nil {
		return u.refuse(&a.Rewritten, a.refusal)
	}
	return u.fixPlan(ctx, a)
}

// finish makes an attempt repeat the one that routed part of the batch.
func (u *sequencedUnit) finish(ctx context.Context, a *sequencedAttempt, plan transform.Plan, holders []transform.Topic) error {
	through, current := u.pipeline, *a
	if plan.Version != through.Version() {
		var err error
		if through, err = u.otherVersion(ctx, plan.Version); err != nil {
			return u.giveUp(ctx, plan, nil, err)
		}
		defer through.Release()
	}
	topics := transform.NewPlanned(u.Destinations, through, plan, true)
	topics.Repeats(shape.Convert(holders, func(t transform.Topic) metadata.TopicID { return t.ID }),
		slices.ContainsFunc(holders, func(t transform.Topic) bool { return topics.IsFallback(t.Name, u.topic.Name) }))
	var err error
	if a.Rewritten, err = u.rewriteBy(ctx, through, topics); err != nil {
		return err
	}
	if a.use(topics.Plan()); u.refusal(&a.Rewritten) != nil {
		if err := u.adoptTopics(ctx, a, through, plan); err != nil {
			return err
		}
	}
	if err := u.checkNotSwitched(ctx, a, plan); err != nil {
		return err
	}
	if a.plan != plan.Encode() {
		if err := u.fixPlan(ctx, a); err != nil {
			return err
		}
	}
	if err := u.judge(ctx, a); err != nil { // it is too late to refuse, and an earlier run succeeded
		return u.unblock(ctx, a, &current, partlyRouted{plan, holders}, err)
	}
	return nil
}

// fixPlan stores the plan of an attempt.
func (u *sequencedUnit) fixPlan(ctx context.Context, a *sequencedAttempt) error {
	fixed, err := u.planner().FixPlan(ctx, u.batches[0].Data, a.plan)
	a.duplicate = fixed.Duplicate
	return err
}

// adoptTopics extends the plan of an attempt that would be refused by the topics that were created since. The first attempt
// was not refused, so its rejected records are those of a destination that was deleted. If a topic has that name again, it
// gets them. The attempt stays as it is if a new topic would take records that another destination may have already.
func (u *sequencedUnit) adoptTopics(ctx context.Context, a *sequencedAttempt, through *transform.Pipeline, plan transform.Plan) error {
	topics := transform.NewPlanned(u.Destinations, through, plan, false)
	extended, err := u.rewriteBy(ctx, through, topics)
	if err != nil {
		return err
	}
	if u.refusal(&extended) != nil || !keepsRoutes(extended.Routed, a.Routed) {
		extended.Release()
		return nil
	}
	a.Release()
	a.Rewritten = extended
	a.use(topics.Plan())
	return nil
}

// keepsRoutes reports whether every record of the earlier outputs goes to the same partition in the later ones.
func keepsRoutes(later, earlier []transform.Output) bool {
	type route struct {
		topic metadata.TopicID
		RoutedRecord
	}
	routes := func(outputs []transform.Output) map[route]bool {
		all := map[route]bool{}
		for _, o := range outputs {
			for _, place := range appendPlaces(nil, o, -1) {
				all[route{o.Topic.ID, place}] = true
			}
		}
		return all
	}
	kept := routes(later)
	for r := range routes(earlier) {
		if !kept[r] {
			return false
		}
	}
	return true
}

// otherVersion finds a version of the topic's pipeline that is not the request's: a newer one, which another copy of
// the batch went by, or one that was replaced. The caller releases it. The error is ROUTING_CHANGED when the version
// is gone for good, and else why it cannot be run now.
func (u *sequencedUnit) otherVersion(ctx context.Context, version uint64) (*transform.Pipeline, error) {
	// In this order: one that is replaced in between is among the replaced ones by then.
	p := u.topic.Write.Acquire()
	if p.Version() != version {
		p.Release()
		image := u.Image()
		if catalog.PipelineVersion(image.Pipeline(u.topic.Name)) == version {
			return nil, errcode.New(errcode.NotLeaderOrFollower,
				"produce to %q: this broker is still loading version %d of the pipeline; retry", u.topic.Name, version)
		}
		revision := image.RetiredPipeline(u.topic.Name, version)
		if revision == nil {
			return nil, u.routingChanged(version, fmt.Errorf("the last %d versions are kept", metadata.MaxRetiredPipelines))
		}
		if err := (metadata.Tables{Image: image}).CheckRevision(*revision); err != nil {
			return nil, u.routingChanged(version, err)
		}
		p = u.Loader.Load(ctx, catalog.WriteSpec(u.topic.Name, *revision))
	}
	err := p.Err()
	if err == nil {
		return p, nil
	}
	p.Release()
	if errcode.Is(err, errcode.UnknownModule) {
		err = u.routingChanged(version, err)
	}
	return nil, err
}

func (u *sequencedUnit) routingChanged(version uint64, why error) error {
	return errcode.New(errcode.RoutingChanged,
		"produce to %q: the batch was routed in part by version %d of the pipeline, which can no longer run (%w): "+
			"the remaining records cannot be written in the same way; check its destination topics and continue "+
			"with a new producer id",
		u.topic.Name, version, why)
}
