package preflight

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// fault is a record that a stage failed on or rejected.
type fault struct {
	origin
	failed  bool
	message string
}

// checkStages returns the findings about spec.Stages, each of which begins with the noun and the stage's number.
func (k *check) checkStages(ctx context.Context, spec transform.Spec, sample []batch, noun string) (found []string) {
	sample = k.decodable(ctx, spec, sample)
	if convertsInput(spec.Place, spec.Stages) { // the stored values are its output
		sample = slices.Clone(sample)
		for i := range sample {
			sample[i] = sample[i].without(func(r *record.Record) bool { return schemaID(r.Value) != 0 })
		}
	}
	stages, err := k.runChain(ctx, spec, sample)
	if err != nil {
		k.gaps.add("could not check %s %d or any later one: %s", noun, len(stages), k.explain(err))
	}
	var processed map[origin]bool
	if spec.Place == abi.PlaceWrite && slices.ContainsFunc(stages, func(s *stage) bool { return len(s.faults) > 0 }) {
		processed = k.processed(ctx, spec, sample)
	}
	for i, s := range stages {
		s.faults = slices.DeleteFunc(s.faults, func(f fault) bool { return processed[f.origin] })
		s.reportRuns(ctx)
		for _, text := range s.findings {
			found = append(found, fmt.Sprintf("%s %d (%s): %s", noun, i, s.Module, text))
		}
	}
	return found
}

// convertsInput reports whether stages are a write pipeline that takes values without a schema and gives them one.
func convertsInput(place abi.Place, stages []metadata.Stage) bool {
	first := slices.IndexFunc(stages, func(s metadata.Stage) bool { return s.Decodes() })
	return place == abi.PlaceWrite && first > 0 && stages[first].SchemaID != 0
}

func (k *check) explain(err error) string {
	if errcode.From(err).Code == errcode.RequestTimedOut {
		return fmt.Sprintf("the check did not finish within %v; test the stages on fewer records with a dry run", k.Limits.Check)
	}
	return clip(errcode.From(err).Detail)
}

func clip(text string) string { return fmt.Sprintf("%.300s", strings.ToValidUTF8(text, "\uFFFD")) }

// decodable removes the records whose schemas a decoding stage would reveal to a caller that may not read them.
func (k *check) decodable(ctx context.Context, spec transform.Spec, sample []batch) (kept []batch) {
	mayJoin := len(spec.Inputs) > 0 // a join always decodes
	if k.Caller.SeesAll(ctx) || !mayJoin && !slices.ContainsFunc(spec.Stages, func(s metadata.Stage) bool { return s.Decodes() }) {
		return sample
	}
	for i := range sample {
		kept = append(kept, sample[i].without(func(r *record.Record) bool {
			id := schemaID(r.Value)
			hidden := id != 0 && !k.schemas.id(ctx, id).readable
			if hidden && !k.schemas.failed {
				k.gaps.add("could not try the stages on all records: a schema does not exist, or the caller may not read it")
			}
			return hidden
		}))
	}
	return kept
}

// processed returns the sampled records that are probably outputs of the topic's write pipeline and unlike its inputs:
// the active stages cannot process them a second time. Failures of new stages on them mean nothing.
func (k *check) processed(ctx context.Context, spec transform.Spec, sample []batch) map[origin]bool {
	active := k.Image().Pipeline(spec.Topic)
	if active == nil {
		return nil
	}
	spec.Stages = active.Stages
	quiet := k.begin(k.topic) // of the active stages, only the verdicts are used
	stages, _ := quiet.runChain(ctx, spec, sample)
	first := active.Version == 1 || active.Version == metadata.Lineage{Image: k.Image()}.SkippedVersions()+1
	found := map[origin]bool{}
	for _, s := range stages {
		for _, f := range s.faults {
			found[f.origin] = !first || f.timestamp >= active.UpdatedAt.UnixMilli()
		}
	}
	return found
}

// runChain dry-runs each stage on what the previous one has left in the topic. After an error, it returns the stages
// before the one that could not run.
func (k *check) runChain(ctx context.Context, spec transform.Spec, input []batch) (stages []*stage, err error) {
	expected, split := format{}, false
	if !convertsInput(spec.Place, spec.Stages) {
		expected = k.declaredFormat(ctx, recordsOf(input))
	}
	// Only a derivation that is running knows the watermark, without which the sample's records would seem late.
	held := spec.Place == abi.PlaceDerivation &&
		slices.ContainsFunc(flows.Of(k.Image()).Writers(spec.Topic), func(e flow.Edge) bool { return e.From.Kind == flow.Derivation })
	for i, configured := range spec.Stages {
		trial, err := k.Modules.OpenTrial(ctx, admin.TrialSpec{
			Name: spec.Name, Place: spec.Place, Topic: spec.Topic, Output: cmp.Or(spec.Output, spec.Topic), Stage: configured,
			First: i == 0, Last: i == len(spec.Stages)-1, Held: held || len(spec.Inputs) > 0, Inputs: spec.Inputs, Rows: spec.Rows,
		})
		if err != nil {
			return stages, err
		}
		if spec.Rows { // the stages see no tombstones
			input = withoutTombstones(input)
		}
		s := k.newStage(ctx, trial, k.formatOf(ctx, recordsOf(input), expected))
		s.afterSplit = split
		s.afterJoin = slices.ContainsFunc(stages, func(earlier *stage) bool { return earlier.traits.Is(builtin.Joins) })
		s.totals = s.traits.Is(builtin.Aggregates) || i > 0 && stages[i-1].totals
		if k.observes {
			s.fields = observe(recordsOf(input))
		}
		s.examineInput(ctx, recordsOf(input))
		input, err = s.run(ctx, input)
		trial.Close()
		if err != nil {
			k.gaps.add("could not try %s on all sampled records: %s", trial.Module, k.explain(err))
		}
		s.examineOutput(ctx)
		stages, expected, split = append(stages, s), s.output(), s.sharesKeys()
	}
	return stages, nil
}

func withoutTombstones(batches []batch) (rows []batch) {
	for i := range batches {
		rows = append(rows, batches[i].without(func(r *record.Record) bool { return r.Value == nil }))
	}
	return rows
}

// run takes batches through the stage, and returns the records that stay in the topic.
func (s *stage) run(ctx context.Context, input []batch) (output []batch, err error) {
	var run admin.TrialRun
	for _, in := range input {
		run.Partition, run.Records, run.Codec = in.partition, in.records, in.codec
		if err := s.Run(ctx, &run); err != nil {
			return output, err
		}
		s.observe(&run)
		for i, v := range run.Result.Verdicts {
			if v.Failed || v.Discarded || v.Kind == pipeline.Rejected || run.Result.Outcome(i) == pipeline.OutcomeDeadLettered {
				s.faults = append(s.faults, fault{in.origins[i], v.Failed, clip(v.Message)})
			}
		}
		out := batch{partition: in.partition, codec: in.codec}
		for _, e := range run.Result.Own {
			if !s.Last && (!e.Extra || s.Place != abi.PlaceView) {
				out.add(e.Record, in.origins[e.Source])
			}
		}
		output = append(output, out)
	}
	return output, nil
}

// reportRuns adds the findings that a dry run shows as verdicts and missing topics.
func (s *stage) reportRuns(ctx context.Context) {
	for _, d := range s.destinations {
		if d.topic != s.Output {
			s.checkExists(ctx, d.topic)
		}
	}
	for _, failed := range []bool{true, false} {
		faults := slices.DeleteFunc(slices.Clone(s.faults), func(f fault) bool { return f.failed != failed })
		if len(faults) == 0 {
			continue
		}
		verb := "rejects"
		if failed {
			verb = "fails on"
		}
		s.findings = append(s.findings, fmt.Sprintf("it %s %d of %d sampled records, first at partition %d, offset %d: %s; %s",
			verb, len(faults), s.records, faults[0].partition, faults[0].offset, cmp.Or(faults[0].message, "no reason given"),
			s.consequence(failed)))
	}
}

// consequence says what would become of the records that the stage fails on or rejects, and what to do.
func (s *stage) consequence(failed bool) string {
	fix := "; correct the stage"
	if failed && s.Stage.Decode && s.Stage.Encode == "" && s.traits.Is(builtin.AddsFields) {
		fix = "; set encode if the output needs another schema, or correct the stage"
	}
	switch policy := s.Stage.OnError; {
	case policy == abi.OnErrorDeadLetter:
		return fmt.Sprintf("such records go to topic %q%s unless that is intended", s.Stage.DeadLetterTopic, fix)
	case policy == abi.OnErrorPause && s.Place == abi.PlaceView:
		return "the view stops its readers at such a record" + fix + ", or set on_error=drop"
	case policy == abi.OnErrorPause:
		return "the derivation pauses at such a record" + fix + ", or set on_error=dead_letter"
	case policy == abi.OnErrorSkip && failed:
		return "such records pass unchanged" + fix + " unless that is intended"
	case s.Place == abi.PlaceView:
		return "the view omits such records" + fix + " unless that is intended"
	case s.Place == abi.PlaceDerivation:
		return "such records are discarded" + fix + ", or set on_error=pause or dead_letter"
	case policy == abi.OnErrorDrop && failed:
		return "such records are discarded" + fix + ", or set on_error=dead_letter"
	}
	return "producers get an error for such records" + fix + " unless that is intended"
}
