package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// dryRunPlaces are where a module can be tried out.
var dryRunPlaces = map[string]abi.Place{
	"": abi.PlaceWrite, "write": abi.PlaceWrite, "view": abi.PlaceView, "derivation": abi.PlaceDerivation,
}

// dryRunPositions maps DryRunRequest.Position to TrialSpec.First and Last.
var dryRunPositions = map[string]struct{ first, last bool }{
	"": {true, true}, "only": {true, true}, "first": {true, false}, "middle": {false, false}, "last": {false, true},
}

// Inspector returns the warnings of a dry run.
type Inspector func(context.Context, *Trial, *TrialRun) []string

// DryRun implements broker.Broker.DryRun.
func (svc *Modules) DryRun(ctx context.Context, name string, version int, req DryRunRequest, inspect Inspector) (*DryRunResult, error) {
	if req.Draft != nil {
		return svc.dryRunDraft(ctx, name, req, inspect)
	}
	m, err := svc.Module(ctx, name, version)
	if err != nil {
		return nil, err
	}
	return svc.dryRun(ctx, svc.Loader, api.Stage{Module: name, Version: m.Version}, req, inspect)
}

// trialSpec completes a stage that has only its module.
func trialSpec(stage api.Stage, req *DryRunRequest) (TrialSpec, error) {
	place, known := dryRunPlaces[req.Place]
	if !known {
		return TrialSpec{}, errcode.New(errcode.InvalidRequest, "dry-run: place must be write, view or derivation, not %q", req.Place)
	}
	position, known := dryRunPositions[req.Position]
	if !known {
		return TrialSpec{}, errcode.New(errcode.InvalidRequest, "dry-run: position must be only, first, middle or last, not %.64q", req.Position)
	}
	stage.Config, stage.OnError, stage.DeadLetterTopic = req.Config, req.OnError, req.DeadLetterTopic
	stage.Limits, stage.Decode, stage.Tables = req.Limits, req.Decode, req.Tables
	stage.Encode, stage.SchemaID = req.Encode, req.SchemaID
	spec := TrialSpec{
		Name: "dry-run of " + stage.Module, Place: place, Topic: req.Topic, Output: req.Destination(),
		Stage: shape.StoredStages([]api.Stage{stage})[0], First: position.first, Last: position.last,
	}
	return spec, nil
}

func (svc *Modules) dryRun(
	ctx context.Context, loader *transform.Loader, stage api.Stage, req DryRunRequest, inspect Inspector,
) (*DryRunResult, error) {
	spec, err := trialSpec(stage, &req)
	if err != nil {
		return nil, err
	}
	trial, err := svc.openTrial(ctx, loader, spec, false)
	// A write pipeline is the default place. With encode=destination, only its destination has been authorized.
	if errors.Is(err, pipeline.ErrStatePlace) && spec.Place == abi.PlaceWrite && metadata.EncodeFormat(req.Encode) != metadata.EncodeDestination {
		req.Place = "derivation"
		return svc.dryRun(ctx, loader, stage, req, inspect)
	}
	if err != nil {
		return nil, err
	}
	defer trial.Close()

	run := &TrialRun{Partition: req.Partition, Records: req.Records}
	started := time.Now()
	if err = trial.Run(ctx, run); err != nil {
		return nil, fmt.Errorf("%s: %w", spec.Name, err)
	}
	done := &DryRunResult{
		Module: trial.Module, Elapsed: time.Since(started), Verdicts: dryRunVerdicts(&run.Result, spec.Output, spec.Place),
		Fuel: run.Notes.Outcome.Fuel, Metrics: run.Notes.Metrics, LogsOmitted: run.Notes.Omitted,
		Logs: shape.Convert(run.Notes.Lines, func(l engine.LogLine) api.DryRunLine {
			return api.DryRunLine{Level: strings.ToLower(l.Level.String()), Line: l.Text}
		}),
		MissingTopics: svc.missingTopics(run.Result.Routed),
	}
	done.Warnings = inspect(ctx, trial, run)
	return done, measureAlone(ctx, trial, run, done.Verdicts)
}

// missingTopics are those of routed records that there are not.
func (svc *Modules) missingTopics(routed []pipeline.Emitted) []string {
	var missing []string
	for _, e := range routed {
		if svc.IsMissing(e.Topic) && !slices.Contains(missing, e.Topic) {
			missing = append(missing, e.Topic)
		}
	}
	return missing
}

// measureAlone runs each record in a call of its own, and notes what that takes: a call with many tells only the sum. Those
// that the module fails on are left out, as each may take all the fuel that there is.
func measureAlone(ctx context.Context, trial *Trial, run *TrialRun, verdicts []DryRunVerdict) error {
	records := run.Records
	for i := range verdicts {
		if verdicts[i].Failed {
			continue
		}
		run.Records = records[i : i+1]
		if err := trial.Run(ctx, run); err != nil {
			return fmt.Errorf("dry-run of record %d: %w", i, err)
		}
		verdicts[i].Fuel, verdicts[i].Elapsed = run.Notes.Outcome.Fuel, run.Notes.Outcome.Took
	}
	return nil
}

func dryRunVerdicts(result *pipeline.Result, topicName string, place abi.Place) []DryRunVerdict {
	verdicts := make([]DryRunVerdict, len(result.Verdicts))
	for i, v := range result.Verdicts {
		verdicts[i] = DryRunVerdict{
			Index: i, Verdict: v.Kind.String(), Failed: v.Failed, Code: int(v.Code), Message: v.Message,
			Held: result.Outcome(i) == pipeline.OutcomeAbsorbed,
		}
	}
	for _, e := range result.Own {
		if e.Extra && place == abi.PlaceView {
			continue // a view shows one record for each of its topic
		}
		v := &verdicts[e.Source]
		v.Outputs = append(v.Outputs, DryRunOutput{Topic: topicName, Partition: request.AnyPartition, Record: CloneRecord(*e.Record)})
	}
	for _, e := range result.Routed {
		v := &verdicts[e.Source]
		v.Outputs = append(v.Outputs, DryRunOutput{Topic: e.Topic, Partition: e.Partition, Record: CloneRecord(*e.Record)})
	}
	return verdicts
}

// CloneRecord copies a record out of scratch memory.
func CloneRecord(r record.Record) record.Record {
	r.Key, r.Value = slices.Clone(r.Key), slices.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i] = record.RecordHeader{Key: slices.Clone(h.Key), Value: slices.Clone(h.Value)}
	}
	return r
}
