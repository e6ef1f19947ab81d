package commit

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// A plan decides where records go: it has the derivation's version, and the partition counts of the source and of every
// output topic. It changes only in the entry that saves a position. The outputs then have the results of all earlier records,
// and of no later one. A repetition after a crash or an error therefore uses the plan of the first attempt:
//
//	saved position          the greatest position of an output        end of the source
//	| may be written in part, by the plan:      | written nowhere:
//	| the same plan, and no other topic         | the current plan is saved first
//
// Writer.until is the bound between the two. A topic that a record is routed to enters the plan with the position before
// the segment, before that is written. While an output does not tell its position, the bound is unknown. The task then
// continues with the saved plan, which is right on both sides, and does not change it.
//
// A route's topic may be deleted before a repetition. Up to the greatest position of a fallback output, all routes were
// written, and the repetition treats the topic as it was. See transform.Planned.Repeats.

// Plan returns the active plan.
func (w *Writer) Plan() transform.Plan { return w.plan }

// IsActive reports whether a plan is the one that is saved with the position.
func (w *Writer) IsActive(plan transform.Plan) bool { return plan.Encode() == w.encoded }

// HasRoutes reports whether the active plan has a topic besides the output.
func (w *Writer) HasRoutes() bool { return len(w.targets) > 1 }

// CurrentPlan returns the plan for the task's version and today's topics. hold sets Plan.Held, which then stays set.
func (w *Writer) CurrentPlan(hold bool) (transform.Plan, error) {
	source, err := w.Topic(w.Meta.Topic)
	m := w.SourceTopic()
	if m != nil && (errcode.Is(err, errcode.TopicReadOnly) || w.Backfills()) { // it is only read
		source.Partitions, err = m.Partitions, nil
	}
	if err != nil {
		return transform.Plan{}, err
	}
	if m != nil { // a record from before a growth may keep its number only if the output has the count of that time
		source.Partitions = min(source.Partitions, m.PartitionsAt(w.Number, w.Next()))
	}
	topics := transform.NewPlanned(w, w.Pipeline, transform.Plan{Version: w.Meta.Version, Sources: source.Partitions, Named: true}, false)
	if _, err := topics.Topic(w.Meta.Output); err != nil {
		return transform.Plan{}, err
	}
	plan := topics.Plan()
	// A version that is already running keeps its partitioning, so that no key moves in the middle of the stream.
	plan.Rekey, plan.ByKey = w.plan.Rekey, w.plan.ByKey
	if w.plan.Version != w.Meta.Version {
		plan.Rekey, plan.ByKey = true, w.Pipeline.Partitioning().Rekeys
	}
	plan.Held = w.plan.Held || hold
	for _, target := range w.targets {
		if now, err := w.options.Topics.Topic(target.Name); err == nil && now.ID == target.ID && !plan.Full() {
			plan = plan.With(now)
		}
	}
	return plan, nil
}

// Topic implements transform.Topics. It adds the derivation's shuffle topic to those that clients and modules may name.
func (w *Writer) Topic(name string) (transform.Topic, error) {
	if own := w.Meta.Declared().Shuffle; own == nil || name != own.Topic() {
		return w.options.Topics.Topic(name)
	}
	t := w.Image().Topic(name)
	if t == nil {
		return transform.Topic{}, errcode.New(errcode.UnknownTopicOrPartition, "the derivation was deleted or replayed")
	}
	return transform.Topic{
		ID: t.ID, Name: name, Partitions: t.Partitions, MaxMessageBytes: metadata.ShuffleMessageBytes, Turn: new(atomic.Uint32),
	}, nil
}

// DecodePlan returns the plan of a saved position. hold is as in CurrentPlan.
//
// An early release saved no plan. The topics are then those where the task has a position, and the plan is saved before
// anything is written. A lost partition does not count, because the task may have nothing to do with it.
func (w *Writer) DecodePlan(ctx context.Context, encoded string, hold bool) (transform.Plan, error) {
	if encoded != "" {
		return transform.DecodePlan(encoded)
	}
	plan, err := w.CurrentPlan(hold)
	if err != nil {
		return plan, err
	}
	plan.Rekey, plan.ByKey = false, false
	for topic := range w.options.Topics.All {
		for number := range topic.Partitions {
			at, err := w.positionIn(ctx, topic, number, w.Origin)
			if err != nil && !isDeleted(err) && errcode.From(err).Code.Info().Retriable {
				return plan, fmt.Errorf("read the position in %s/%d: %w", topic.Name, number, err)
			}
			if at.Origin != "" {
				plan = plan.With(topic)
				break
			}
		}
	}
	return plan, nil
}

// Activate makes the plan of the last Save durable and active, unless it is active already.
func (w *Writer) Activate(ctx context.Context, plan transform.Plan) error {
	encoded := plan.Encode()
	if encoded == w.encoded {
		return nil
	}
	// An output may survive a power loss that would take the plan from a relaxed source.
	if err := w.Source.Sync(ctx); err != nil {
		return fmt.Errorf("make the plan durable: %w", err)
	}
	w.follow(plan, encoded)
	return nil
}

func (w *Writer) follow(plan transform.Plan, encoded string) {
	w.plan, w.encoded, w.targets = plan, encoded, nil
	for topic := range w.options.Topics.All {
		if partitions, ok := plan.Partitions(topic.ID); ok {
			topic.Partitions = partitions
			w.targets = append(w.targets, topic)
		}
	}
	if plan.Version == w.Meta.Version {
		w.Release()
	}
	if w.options.Versions.settle(plan.Version) && len(w.Meta.Retired) > 0 {
		w.options.OnSettled()
	}
}

// PlannedPipeline returns the version of the pipeline that the active plan names.
func (w *Writer) PlannedPipeline(ctx context.Context) (*transform.Pipeline, error) {
	version := w.plan.Version
	if version == w.Meta.Version {
		return w.Pipeline, nil
	}
	if w.replaced == nil {
		if w.Meta.RetiredVersion(version) == nil {
			return nil, fmt.Errorf("cannot finish the pending writes of version %d: that version is no longer in the metadata; delete and recreate the derivation", version)
		}
		w.replaced = w.Loader.Load(ctx, step.PipelineSpec(w.Meta, version))
	}
	if err := w.replaced.Err(); err != nil {
		w.Release() // the next call loads it again
		return nil, fmt.Errorf("finish the pending writes of version %d: %w", version, err)
	}
	return w.replaced, nil
}
