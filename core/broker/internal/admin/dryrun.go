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

// DryRun implements broker.Broker.DryRun.
func (svc *Modules) DryRun(ctx context.Context, name string, version int, req DryRunRequest) (*DryRunResult, error) {
	if req.Draft != nil {
		return svc.dryRunDraft(ctx, name, req)
	}
	m, err := svc.Module(ctx, name, version)
	if err != nil {
		return nil, err
	}
	return svc.dryRun(ctx, svc.Loader, name, m.Version, req)
}

func (svc *Modules) dryRun(
	ctx context.Context, loader *transform.Loader, name string, version int, req DryRunRequest,
) (*DryRunResult, error) {
	place, known := dryRunPlaces[req.Place]
	if !known {
		return nil, errcode.New(errcode.InvalidRequest, "dry-run: place must be write, view or derivation, not %q", req.Place)
	}
	own := req.Topic
	if place == abi.PlaceDerivation && req.Output != "" {
		own = req.Output
	}
	stages := shape.StoredStages([]api.Stage{{
		Module: name, Version: version, Config: req.Config, OnError: req.OnError, DeadLetterTopic: req.DeadLetterTopic,
		Limits: req.Limits, Decode: req.Decode,
	}})
	trial, err := loader.Try(ctx, transform.Spec{Name: "dry-run of " + name, Place: place, Topic: req.Topic, Output: own, Trial: true, Stages: stages})
	if errors.Is(err, pipeline.ErrStatePlace) && place == abi.PlaceWrite { // the default
		req.Place = "derivation"
		return svc.dryRun(ctx, loader, name, version, req)
	}
	if err != nil {
		return nil, err
	}
	defer trial.Release()

	in := pipeline.Input{
		Topic: req.Topic, Partition: req.Partition, Place: place, BaseOffset: -1, Records: req.Records, Trial: &engine.Trial{},
		Leave: svc.leaveTrial(own, place), // without MayStay, as every verdict is wanted
	}
	var result pipeline.Result
	started := time.Now()
	if err = trial.Run(ctx, in, &result); err != nil {
		return nil, fmt.Errorf("dry-run of %s: %w", name, err)
	}
	done := &DryRunResult{
		Module: trial.StageName(0), Elapsed: time.Since(started), Verdicts: dryRunVerdicts(&result, own, place),
		Fuel: in.Trial.Outcome.Fuel, Metrics: in.Trial.Metrics, LogsOmitted: in.Trial.Omitted,
		Logs: shape.Convert(in.Trial.Lines, func(l engine.LogLine) api.DryRunLine {
			return api.DryRunLine{Level: strings.ToLower(l.Level.String()), Line: l.Text}
		}),
		MissingTopics: svc.missingTopics(result.Routed),
	}
	return done, measureAlone(ctx, trial, in, done.Verdicts)
}

// leaveTrial refuses what could not be stored in use: the module fails on those records here too. own is the topic of records that
// no action sends elsewhere. A topic that there is not takes everything.
func (svc *Modules) leaveTrial(own string, place abi.Place) func(*pipeline.Leaving) error {
	if place == abi.PlaceView {
		return transform.RefuseRoute
	}
	outputs := transform.NewOutputs(svc.Writer.Destinations, nil)
	to, missing := outputs.Topic(own)
	return func(l *pipeline.Leaving) error {
		switch {
		case l.Topic != "" && !svc.isMissing(l.Topic):
			return outputs.Check(l)
		case l.Topic == "" && missing == nil && (place == abi.PlaceDerivation || !l.Intact):
			return to.Fits(l.Record, record.CodecNone)
		}
		return nil
	}
}

func (svc *Modules) isMissing(topicName string) bool {
	_, err := svc.Catalog.Writable(topicName)
	return errcode.Is(err, errcode.UnknownTopicOrPartition)
}

// missingTopics are those of routed records that there are not.
func (svc *Modules) missingTopics(routed []pipeline.Emitted) []string {
	var missing []string
	for _, e := range routed {
		if svc.isMissing(e.Topic) && !slices.Contains(missing, e.Topic) {
			missing = append(missing, e.Topic)
		}
	}
	return missing
}

// measureAlone runs each record in a call of its own, and notes what that takes: a call with many tells only the sum. Those
// that the module fails on are left out, as each may take all the fuel that there is.
func measureAlone(ctx context.Context, trial *transform.Pipeline, in pipeline.Input, verdicts []DryRunVerdict) error {
	records := in.Records
	var result pipeline.Result
	for i := range verdicts {
		if verdicts[i].Failed {
			continue
		}
		in.Records, in.Trial = records[i:i+1], &engine.Trial{}
		if err := trial.Run(ctx, in, &result); err != nil {
			return fmt.Errorf("dry-run of record %d: %w", i, err)
		}
		verdicts[i].Fuel, verdicts[i].Elapsed = in.Trial.Outcome.Fuel, in.Trial.Outcome.Took
	}
	return nil
}

func dryRunVerdicts(result *pipeline.Result, topicName string, place abi.Place) []DryRunVerdict {
	verdicts := make([]DryRunVerdict, len(result.Verdicts))
	for i, v := range result.Verdicts {
		verdicts[i] = DryRunVerdict{Index: i, Verdict: v.Kind.String(), Failed: v.Failed, Code: int(v.Code), Message: v.Message}
	}
	for _, e := range result.Own {
		if e.Extra && place == abi.PlaceView {
			continue // a view shows one record for each of its topic
		}
		v := &verdicts[e.Source]
		v.Outputs = append(v.Outputs, DryRunOutput{Topic: topicName, Partition: request.AnyPartition, Record: cloneRecord(*e.Record)})
	}
	for _, e := range result.Routed {
		v := &verdicts[e.Source]
		v.Outputs = append(v.Outputs, DryRunOutput{Topic: e.Topic, Partition: e.Partition, Record: cloneRecord(*e.Record)})
	}
	return verdicts
}

// cloneRecord copies a record out of a pipeline's scratch memory.
func cloneRecord(r record.Record) record.Record {
	r.Key, r.Value = slices.Clone(r.Key), slices.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i] = record.RecordHeader{Key: slices.Clone(h.Key), Value: slices.Clone(h.Value)}
	}
	return r
}
