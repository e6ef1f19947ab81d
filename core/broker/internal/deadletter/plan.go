package deadletter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/resume"
	"github.com/wasmill/wasmill/core/stream/rollout"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

const chooseStage = "choose the first stage to run with from_stage (--from-stage)"

// redacts reports whether one of some stages is a built-in plugin that rejects what it cannot redact, or may be one.
func (r *replay) redacts(ctx context.Context, image *metadata.Image, stages ...metadata.Stage) bool {
	return slices.ContainsFunc(stages, func(s metadata.Stage) bool {
		traits, err := r.Writer.Loader.Describe(ctx, image, s)
		return err != nil || traits.Is(builtin.Redacts)
	})
}

// refuse returns the error for a dead letter that cannot be replayed as requested.
func refuse(format string, args ...any) error {
	return errcode.New(errcode.InvalidRecord, format, args...)
}

// route is where a dead letter resumes: in a derivation that writes to the topic, or else in the topic's pipeline.
type route struct {
	topic      *metadata.Topic
	derivation *metadata.Derivation
}

func (l letter) failure() resume.Letter {
	return resume.Letter{Stage: l.cause.Stage, Module: l.cause.Module, Passed: l.passed}
}

// precedes reports whether a derivation has begun anew since it wrote a dead letter. A letter that names no run counts
// as one of the first.
func (l letter) precedes(d *metadata.Derivation) bool {
	if l.run == "" {
		return d.FirstID != 0
	}
	return l.run != strconv.FormatUint(d.ID, 10)
}

// derivationsOf returns the derivations that may have written a dead letter to a topic: the one that the letter names,
// or else those that have the same source and dead-letter topic.
func derivationsOf(image *metadata.Image, l letter, deadLetterTopic string) []*metadata.Derivation {
	if l.cause.Kind != api.DeadLetterOfDerivation {
		return nil
	}
	if d := image.Derivation(l.cause.Derivation); d != nil && d.Reads(l.cause.Topic) {
		return []*metadata.Derivation{d}
	}
	writes := func(s metadata.Stage) bool { return s.DeadLetterTopic == deadLetterTopic }
	return slices.DeleteFunc(image.Derivations(), func(d *metadata.Derivation) bool {
		return !d.Reads(l.cause.Topic) || l.cause.Derivation != "" || !slices.ContainsFunc(d.Stages, writes)
	})
}

// route decides whether a dead letter resumes in its derivation. It does so if the destination is the derivation's
// output or its source, whose other readers have already seen the record.
func (r *replay) route(image *metadata.Image, l letter, origins []*metadata.Derivation) (to route, _ error) {
	name := r.Destination
	for _, d := range origins {
		if d.Output != r.Destination && !d.Reads(r.Destination) {
			continue
		}
		if to.derivation != nil {
			return to, refuse("the dead letter does not name its derivation, and several derivations of %q match; "+
				"replay it to the output of one of them, or use wasmill derive replay", l.cause.Topic)
		}
		to.derivation, name = d, d.Output
	}
	if _, err := r.Writer.Writable(name); err != nil {
		return to, err
	}
	if to.topic = image.Topic(name); to.topic == nil {
		return to, errcode.New(errcode.UnknownTopicOrPartition, "topic %q does not exist", name)
	}
	return to, nil
}

// plan returns the write that resumes a dead letter, after checking that the caller may skip the earlier stages.
func (r *replay) plan(ctx context.Context, image *metadata.Image, l letter, to route) (produce.Letter, error) {
	write := produce.Letter{Record: l.Record, Topic: to.topic.Name, Partition: r.partitionOf(image, l, to)}
	if l.withheld {
		return write, refuseWithheld(l)
	}
	write.Record.Timestamp = time.Now().UnixMilli() // the destination may refuse or expire an old one
	var err error
	if to.derivation != nil {
		err = r.planDerivation(ctx, l, to, &write)
	} else {
		err = r.planPipeline(ctx, image, l, &write)
	}
	return write, err
}

func refuseWithheld(l letter) error {
	return refuse("the dead letter is empty because a view failed on its record; read offset %d of partition %d in the view's topic",
		l.cause.Offset, l.cause.Partition)
}

// partitionOf chooses the partition that the record would have reached without the failure, if that is known. The
// choice is the same in every replay, as the idempotency key requires.
func (r *replay) partitionOf(image *metadata.Image, l letter, to route) int32 {
	partitions, came := to.topic.Partitions, l.cause.Partition
	keeps := to.topic.Name == l.cause.Topic // the producer may have its own partitioner
	if source := image.Topic(l.cause.Topic); to.derivation != nil && source != nil {
		keeps = source.Partitions == partitions && !l.rekeyed
	}
	switch {
	case keeps && came >= 0 && came < partitions:
		return came
	case l.Key != nil:
		return record.PartitionForKey(l.Key, partitions)
	case to.derivation != nil && came >= 0:
		return came % partitions
	}
	return r.Number % partitions
}

func (r *replay) planDerivation(ctx context.Context, l letter, to route, write *produce.Letter) (err error) {
	d := to.derivation
	err = r.permit("resume a dead letter in derivation "+d.Name, func() error { return r.Caller.MayChangeDerivation(ctx, d) })
	if err != nil {
		return err
	}
	if d.OnRows() {
		return refuse("derivation %q reads rows, and the dead letter may be an outdated version of its row; "+
			"write the row to the source again, or rebuild the derivation", d.Name)
	}
	if l.precedes(d) && !r.Again {
		return refuse("derivation %q was rebuilt, replayed or re-created, and may have processed the record twice; "+
			"if both its output and the totals downstream lack the record, replay the dead letter with again (--again)", d.Name)
	}
	if write.From, err = r.firstStage(l, d.Stages, true); err != nil {
		return refuse("derivation %q: %w; %s", d.Name, err, chooseStage)
	}
	head := d.Heads()[slices.Index(d.Sources(), l.cause.Topic)]
	p := r.loaded[head.ID]
	if p.Version() != d.Version {
		p.Release()
		p = r.Writer.Loader.Load(ctx, transform.Spec{
			Name: d.Name, Version: d.Version, Place: abi.PlaceDerivation, Topic: head.Topic, Output: d.Output, Stages: d.Stages,
			Inputs: d.Inputs, DerivationID: d.ID,
		})
		r.loaded[head.ID] = p
	}
	by := p.Partitioning()
	regrouped := len(d.Inputs) > 0 || d.Shuffle != nil && (by == nil || !by.KeepsPlaces || d.Shuffle.Orders(d.Stages))
	if l.Key != nil && (regrouped || by != nil && by.Rekeys) {
		write.Partition = record.PartitionForKey(l.Key, to.topic.Partitions)
	}
	write.Stages = len(d.Stages)
	write.Derived = &produce.Derived{
		Name: d.Name, Pipeline: p, Topic: head.Topic, Partition: l.cause.Partition, Offset: l.cause.Offset, Rekeyed: l.rekeyed,
	}
	return nil
}

func (r *replay) planPipeline(ctx context.Context, image *metadata.Image, l letter, write *produce.Letter) (err error) {
	p, own := image.Pipeline(write.Topic), write.Topic == l.cause.Topic
	stages := stagesFor(p, write.Partition, l)
	if p != nil {
		write.Version, write.Stages = p.Version, len(stages)
	}
	if write.From, err = r.firstStage(l, stages, own); err != nil {
		return refuse("the pipeline of %q: %w; %s", write.Topic, err, chooseStage)
	}
	switch {
	case r.FromStage == nil && own:
		err = r.checkCopy(ctx, l, stages)
	case r.FromStage == nil:
		err = r.checkDiversion(ctx, image, l, stages[write.From:])
	case write.From > 0 && p.Candidate.TakesRecords():
		err = refuse("from_stage is ambiguous while a canary of %q takes records; promote it or roll it back", write.Topic)
	}
	if err != nil || write.From == 0 {
		return err
	}
	return r.permit("skip stages of the pipeline of "+write.Topic, func() error {
		return r.Caller.MayChangePipeline(ctx, write.Topic)
	})
}

// stagesFor returns the stages of a pipeline, or of its canary, that a record of a partition passes.
func stagesFor(p *metadata.Pipeline, partition int32, l letter) []metadata.Stage {
	if p == nil {
		return nil
	}
	if c := p.Candidate; c != nil && (rollout.Share{Percent: c.Percent, Partitions: c.Partitions}).Takes(partition, &l.Record) {
		return c.Stages
	}
	return p.Stages
}

func (r *replay) firstStage(l letter, stages []metadata.Stage, own bool) (int, error) {
	switch {
	case r.FromStage == nil:
		return resume.Find(l.failure(), stages, own)
	case *r.FromStage > len(stages):
		return 0, fmt.Errorf("from_stage must be at most %d, the number of stages", len(stages))
	}
	return *r.FromStage, nil
}

// checkCopy refuses to add a second copy of a record to its source if that would repeat stages or double results.
func (r *replay) checkCopy(ctx context.Context, l letter, stages []metadata.Stage) error {
	source := l.cause.Topic
	switch {
	case l.cause.Kind == api.DeadLetterOfPipeline:
		return nil
	case l.cause.Kind == api.DeadLetterOfDerivation:
		return refuse("the derivation that wrote the dead letter cannot be found, and every reader of %q would get the record a "+
			"second time; replay it to another topic and %s", source, chooseStage)
	case len(stages) > 0:
		return refuse("the record was already stored in %q and may have passed its pipeline; %s: 0 runs all stages, %d none",
			source, chooseStage, len(stages))
	}
	doubled, err := r.doubledBy(ctx, source)
	another := func(n flow.Node) bool {
		return n != flow.Sink.Named(l.cause.Sink) && n != flow.Queue.Named(l.cause.Queue)
	}
	if err != nil || !slices.ContainsFunc(doubled, another) {
		return err
	}
	instead := "another topic with its own queue"
	if l.cause.Kind == api.DeadLetterOfSink {
		instead = SinkPrefix + l.cause.Sink
	}
	return refuse("a stateful derivation or another sink or queue would process a copy in %q a second time; "+
		"replay the dead letter to %.300s, or set from_stage (--from-stage) to 0 to accept that", source, instead)
}

// doubledBy returns flows.Doubled for a topic. It lists the queues once per request and topic.
func (r *replay) doubledBy(ctx context.Context, topic string) ([]flow.Node, error) {
	if doubled, known := r.doubled[topic]; known {
		return doubled, nil
	}
	image, graph, err := r.Flow(ctx)
	if err != nil {
		return nil, err
	}
	doubled, err := flows.Doubled(ctx, r.Writer.Loader, image, graph, flow.Topic.Named(topic))
	if err == nil {
		r.doubled[topic] = doubled
	}
	return doubled, err
}

// checkDiversion refuses to replay a dead letter to another topic if it would then miss stages of its source, any of
// which may be a redaction. ahead are the stages that it runs instead.
func (r *replay) checkDiversion(ctx context.Context, image *metadata.Image, l letter, ahead []metadata.Stage) error {
	var sources [][]metadata.Stage
	if l.cause.Kind == api.DeadLetterOfPipeline {
		sources = append(sources, stagesFor(image.Pipeline(l.cause.Topic), l.cause.Partition, l))
	}
	for _, d := range derivationsOf(image, l, r.Topic) {
		sources = append(sources, d.Stages)
	}
	consumed := l.cause.Kind == api.DeadLetterOfQueue || l.cause.Kind == api.DeadLetterOfSink
	if v := image.View(l.cause.Topic); consumed && v != nil && v.Topic == r.Destination && r.redacts(ctx, image, v.Stages...) {
		return refuse("the dead letter is the redacted output of view %q, so %q would get a redacted copy that the view "+
			"redacts again; replay it to another topic, or set from_stage (--from-stage) to accept that", v.Name, v.Topic)
	}
	if !consumed && (len(sources) == 0 || image.Topic(l.cause.Topic) == nil) {
		return refuse("the derivation or topic that wrote the dead letter no longer exists, so the record may miss its "+
			"stages, such as a redaction; inspect it, then %s", chooseStage)
	}
	for _, stages := range sources {
		next, err := resume.Find(l.failure(), stages, true)
		missed := stages[next:]
		// A stage that rejected the record has given its verdict, which the replay overrules.
		if len(missed) > 0 && l.cause.Code != 0 && l.failure().FailedIn(missed[0]) && !r.redacts(ctx, image, missed[0]) {
			missed = missed[1:]
		}
		if err != nil || !resume.Covers(ahead, missed) {
			return refuse("in %q the record may miss stages that apply to %q, such as a redaction; replay it to its "+
				"source, or accept that and %s", r.Destination, l.cause.Topic, chooseStage)
		}
	}
	return nil
}

// permit turns the denial of an action into the refusal of a dead letter. Any producer to the dead-letter topic can
// write the headers, so they are no proof that a record has passed a stage.
func (r *replay) permit(action string, check func() error) error {
	err, checked := r.allowed[action]
	if !checked {
		err = check()
		r.allowed[action] = err
	}
	if denial := (*errcode.Error)(nil); errors.As(err, &denial) && !denial.Retriable() {
		return refuse("only a principal that may change the stages may %s: %s", action, denial.Detail)
	}
	return err
}
