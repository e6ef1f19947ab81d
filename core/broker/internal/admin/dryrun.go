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
	"github.com/wasmill/wasmill/core/stream/transform"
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

// DryRunChecks are the parts of a dry run that depend on its caller.
type DryRunChecks struct {
	// Inspect returns the warnings of a run.
	Inspect func(context.Context, *Trial, *TrialRun) []string
	// AllowDecoding fails unless the caller may read the schemas of the records' values.
	AllowDecoding func(context.Context, []record.Record) error
}

// DryRun implements broker.Broker.DryRun.
func (svc *Modules) DryRun(ctx context.Context, name string, version int, req DryRunRequest, checks DryRunChecks) (*DryRunResult, error) {
	if err := req.checkBench(); err != nil {
		return nil, err
	}
	if req.Draft != nil {
		return svc.dryRunDraft(ctx, name, req, checks)
	}
	m, err := svc.Module(ctx, name, version)
	if err != nil {
		return nil, err
	}
	return svc.dryRun(ctx, svc.Loader, api.Stage{Module: name, Version: m.Version}, req, checks)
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
	stored := shape.StoredStages([]api.Stage{stage})[0]
	stored.OnError, stored.DeadLetterTopic = metadata.DefaultPolicy(place, req.Topic, stored.OnError, stored.DeadLetterTopic)
	spec := TrialSpec{
		Name: "dry-run of " + stage.Module, Place: place, Topic: req.Topic, Output: req.Destination(),
		Stage: stored, First: position.first, Last: position.last,
	}
	return spec, nil
}

func (svc *Modules) dryRun(
	ctx context.Context, loader *transform.Loader, stage api.Stage, req DryRunRequest, checks DryRunChecks,
) (*DryRunResult, error) {
	spec, err := trialSpec(stage, &req)
	if err != nil {
		return nil, err
	}
	rows, err := req.readsRows(ctx, loader, spec)
	if err != nil {
		return nil, err
	}
	run := svc.dryRunSpec
	if rows {
		run = svc.dryRunRows
	}
	done, err := run(ctx, loader, spec, req, checks)
	// A write pipeline is the default place. With encode=destination, only its destination has been authorized.
	if errors.Is(err, pipeline.ErrStatePlace) && spec.Place == abi.PlaceWrite && metadata.EncodeFormat(req.Encode) != metadata.EncodeDestination {
		req.Place = "derivation"
		return svc.dryRun(ctx, loader, stage, req, checks)
	}
	return done, err
}

func (svc *Modules) dryRunSpec(
	ctx context.Context, loader *transform.Loader, spec TrialSpec, req DryRunRequest, checks DryRunChecks,
) (*DryRunResult, error) {
	if len(req.Inputs) > 0 || len(req.RecordTopics) > 0 {
		return svc.dryRunInputs(ctx, loader, spec, &req, checks)
	}
	trial, err := svc.openTrial(ctx, loader, spec, false)
	if err != nil {
		return nil, err
	}
	defer trial.Close()

	batches, err := svc.batches(ctx, loader, trial, &req)
	if err != nil {
		return nil, err
	}
	run := &TrialRun{Partition: req.Partition, Records: req.Records}
	if len(req.Records) > 0 {
		run.Partition = req.partitionOf(0)
	}
	started := time.Now()
	if err = trial.Run(ctx, run); err != nil {
		return nil, fmt.Errorf("%s: %w", spec.Name, err)
	}
	done := &DryRunResult{Module: trial.Module, Elapsed: time.Since(started)}
	if len(batches) < 2 {
		svc.addVerdicts(done, trial, &run.Result)
		done.setNotes(&run.Notes)
	} else if err = svc.runBatches(ctx, trial, &req, batches, done); err != nil { // run then serves only for the warnings
		return nil, fmt.Errorf("%s: %w", spec.Name, err)
	}
	done.Warnings = checks.Inspect(ctx, trial, run)
	if err = measureAlone(ctx, trial, run, done.Verdicts); err == nil && req.BenchMS > 0 {
		done.Bench, err = bench(ctx, trial, run, done.Verdicts, time.Duration(req.BenchMS)*time.Millisecond)
	}
	return done, err
}

func (r *DryRunResult) setNotes(notes *engine.Trial) {
	r.Fuel, r.Metrics, r.LogsOmitted = notes.Outcome.Fuel, notes.Metrics, notes.Omitted
	r.Logs = shape.Convert(notes.Lines, func(l engine.LogLine) api.DryRunLine {
		return api.DryRunLine{Level: strings.ToLower(l.Level.String()), Line: l.Text}
	})
}

// addVerdicts adds the verdicts of the next records, and the missing topics that they are routed to.
func (svc *Modules) addVerdicts(to *DryRunResult, trial *Trial, result *pipeline.Result) {
	for _, v := range dryRunVerdicts(result, trial.Output, trial.Place) {
		v.Index = len(to.Verdicts)
		to.Verdicts = append(to.Verdicts, v)
	}
	for _, e := range result.Routed {
		if e.Topic != trial.Stage.DeadLetterTopic && svc.IsMissing(e.Topic) && !slices.Contains(to.MissingTopics, e.Topic) {
			to.MissingTopics = append(to.MissingTopics, e.Topic)
		}
	}
}

// measureAlone runs each record in a call of its own, and notes what that takes: a call with many tells only the sum. Those
// that the module fails on are left out, as each may take all the fuel that there is. The instance is new, because a
// stage's fuel must also cover what a module sets up on first use.
func measureAlone(ctx context.Context, trial *Trial, run *TrialRun, verdicts []DryRunVerdict) error {
	trial, err := trial.reopen(ctx)
	if err != nil {
		return err
	}
	defer trial.Close()
	records := run.Records
	defer func() { run.Records = records }()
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
			Verdict: v.Kind.String(), Failed: v.Failed, Code: int(v.Code), Message: v.Message,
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
