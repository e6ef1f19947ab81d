package derive

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
)

// A task's plan is what decides where its records go: the derivation's version, the partitions of the source, and
// of every topic that it writes to. It is saved with the task's position, in one entry, and changes only so:
// everything below the position is in the outputs by then, and nothing of what follows. So whoever repeats a
// stretch, after a crash or an error, goes by the plan of the first attempt:
//
//	saved position          the greatest position of an output        end of the source
//	| may be written in part, by the plan:      | written nowhere:
//	| the same plan, and no other topic         | the plan as of now is saved first
//
// The bound between the two is task.until. A plan that lacks a topic which a record is routed to gets it with the
// position before the stretch, before that is written. While an output cannot be asked for its position the bound is
// not known: the task goes on by the saved plan, which is right on both sides, and changes nothing in it.
//
// A route's topic may be deleted before a repetition. Up to the greatest position of a fallback output, all routes were
// written, and the repetition treats the topic as it was. See transform.Planned.Repeats.

// current is the plan as of now: the derivation's version, and what there is of the plan's topics.
func (t *task) current() (transform.Plan, error) {
	source, err := stepTopics{t}.Topic(t.meta.Topic)
	m := t.Loader.Image().Topic(t.meta.Topic)
	if m != nil && errcode.Is(err, errcode.TopicReadOnly) { // it is only read
		source.Partitions, err = m.Partitions, nil
	}
	if err != nil {
		return transform.Plan{}, err
	}
	if m != nil { // a record from before a growth may keep its number only if the output has the count of that time
		source.Partitions = min(source.Partitions, m.PartitionsAt(t.number, t.next.Load()))
	}
	topics := transform.NewPlanned(stepTopics{t}, t.pipeline, transform.Plan{Version: t.meta.Version, Sources: source.Partitions, Named: true}, false)
	if _, err := topics.Topic(t.meta.Output); err != nil {
		return transform.Plan{}, err
	}
	plan := topics.Plan()
	// A version that is already running keeps its partitioning, so that no key moves in the middle of the stream.
	plan.Rekey = t.plan.Rekey || t.plan.Version != t.meta.Version
	plan.ByKey = t.plan.ByKey
	if t.plan.Version != t.meta.Version {
		plan.ByKey = t.pipeline.Partitioning().Rekeys
	}
	plan.Held = t.plan.Held || t.mustHold()
	for _, target := range t.targets {
		if now, err := t.Topics.Topic(target.Name); err == nil && now.ID == target.ID && !plan.Full() {
			plan = plan.With(now)
		}
	}
	return plan, nil
}

// follow makes a plan that is saved the one in force.
func (t *task) follow(plan transform.Plan, saved string) {
	t.plan, t.planned, t.targets = plan, saved, nil
	for topic := range t.Topics.All {
		if partitions, ok := plan.Partitions(topic.ID); ok {
			topic.Partitions = partitions
			t.targets = append(t.targets, topic)
		}
	}
	if plan.Version == t.meta.Version {
		t.releaseReplaced()
	}
	if t.versions.settle(plan.Version) && len(t.meta.Retired) > 0 {
		t.OnSettled()
	}
}

// findUntil finds the source offset up to which a part may be written: the greatest position of an output. What
// lies behind the saved position is noted, to be made durable. A topic that was deleted meanwhile has nothing. The outputs
// are claimed: a leader of the source that was replaced, and does not know yet, adds nothing to that part.
func (t *task) findUntil(ctx context.Context) {
	t.until, t.unknown, t.found = max(t.next.Load(), t.saved), nil, nil
	for _, target := range t.targets {
		for number := range target.Partitions {
			at, err := t.positionIn(ctx, target, number, t.claim)
			switch {
			case err != nil && t.unknown == nil:
				t.unknown = fmt.Errorf("cannot determine whether %s/%d already has some of the next records: %w", target.Name, number, err)
			case err == nil && at.Next > t.saved:
				t.written.note(target, number, at.Next)
				t.until, t.found = max(t.until, at.Next), append(t.found, reach{topic: target, next: at.Next})
			}
		}
	}
}

// repeat prepares a stretch of which a part may be written. It ends the stretch where the routes cease to be complete.
func (s *stretch) repeat() {
	var holders []metadata.TopicID
	complete := s.saved
	for _, r := range s.found {
		if r.next > s.begin {
			holders = append(holders, r.topic.ID)
		}
		if s.topics.IsFallback(r.topic.Name, s.through.Partitioning().Output) {
			complete = max(complete, r.next)
		}
	}
	s.end = s.until // what follows is written nowhere yet, and may go by another plan
	if complete > s.begin {
		s.end = complete
	}
	s.topics.Repeats(holders, complete > s.begin)
}

// ask gets the task's position from a partition: look or claim.
type ask func(context.Context, Destination) (partition.Position, bool, error)

func (t *task) look(ctx context.Context, d Destination) (partition.Position, bool, error) {
	return d.Position(ctx, t.origin)
}

func (t *task) claim(ctx context.Context, d Destination) (partition.Position, bool, error) {
	return d.Claim(ctx, t.fence, t.origin)
}

// positionIn is the task's position in a partition of an output; zero when it has none there.
func (t *task) positionIn(ctx context.Context, topic transform.Topic, number int32, ask ask) (partition.Position, error) {
	at, err := t.askPosition(ctx, topic, number, ask)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return partition.Position{}, nil
	}
	return at, err
}

// askPosition is positionIn, but fails for a deleted topic.
func (t *task) askPosition(ctx context.Context, topic transform.Topic, number int32, ask ask) (partition.Position, error) {
	d, err := t.Topics.Destination(topic, number)
	if err != nil {
		return partition.Position{}, err
	}
	at, _, err := ask(ctx, d)
	return at, err
}

// adopt makes a plan for a position that a version of the broker without plans has saved: the topics are those
// where the task has a position. It is saved before anything is written. A partition that is lost has none, as
// it may be one that the task has nothing to do with.
func (t *task) adopt(ctx context.Context) (transform.Plan, error) {
	plan, err := t.current()
	if err != nil {
		return plan, err
	}
	plan.Rekey, plan.ByKey = false, false
	for topic := range t.Topics.All {
		for number := range topic.Partitions {
			at, err := t.positionIn(ctx, topic, number, t.look)
			if err != nil && errcode.From(err).Code.Info().Retriable {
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

// refresh brings the plan to what there is now.
func (t *task) refresh(ctx context.Context) error {
	plan, err := t.current()
	if err != nil {
		return err
	}
	return t.change(ctx, plan)
}

// change saves a plan, with the position before what it is for, if it is not the one that is saved.
func (t *task) change(ctx context.Context, plan transform.Plan) error {
	if plan.Encode() == t.planned {
		return nil
	}
	if t.unknown != nil {
		return fmt.Errorf("save another plan: %w", t.unknown)
	}
	return t.save(ctx, plan)
}

// pipelineOf is the version of the pipeline that the plan names.
func (t *task) pipelineOf(ctx context.Context) (*transform.Pipeline, error) {
	version := t.plan.Version
	if version == t.meta.Version {
		return t.pipeline, nil
	}
	if t.replaced == nil {
		if t.meta.RetiredVersion(version) == nil {
			return nil, fmt.Errorf("cannot finish the pending writes of version %d: that version is no longer in the metadata; delete and recreate the derivation", version)
		}
		t.replaced = t.Loader.Load(ctx, pipelineSpec(t.meta, version))
	}
	if err := t.replaced.Err(); err != nil {
		t.releaseReplaced() // it is tried again
		return nil, fmt.Errorf("finish the pending writes of version %d: %w", version, err)
	}
	return t.replaced, nil
}

func (t *task) releaseReplaced() {
	t.replaced.Release()
	t.replaced = nil
}
