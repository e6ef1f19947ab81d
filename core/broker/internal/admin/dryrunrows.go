package admin

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// A dry run on rows shows the results of the current rows among its records. It starts with empty state, so nothing is taken back.

// readsRows reports whether the derivation of a dry run would read rows.
func (r *DryRunRequest) readsRows(ctx context.Context, loader *transform.Loader, spec TrialSpec) (bool, error) {
	switch {
	case r.Reads != "" && r.Reads != api.ReadsRows && r.Reads != api.ReadsEvents:
		return false, errcode.New(errcode.InvalidRequest, "dry-run: reads must be rows or events, not %.64q", r.Reads)
	case len(r.Stages) > api.MaxStages:
		return false, errcode.New(errcode.InvalidRequest, "dry-run: stages has more than %d entries", api.MaxStages)
	case spec.Place != abi.PlaceDerivation || r.Reads != "":
		return spec.Place == abi.PlaceDerivation && r.Reads == api.ReadsRows, nil
	}
	stages := shape.StoredStages(r.Stages)
	if len(stages) == 0 && spec.First && spec.Last {
		stages = []metadata.Stage{spec.Stage}
	}
	d := definition{output: r.Output, sources: api.DerivationSpec{Topic: r.Topic, Inputs: r.Inputs}.Sources()}
	for _, s := range stages {
		d.stages = append(d.stages, describeDraft(ctx, loader, s))
	}
	g := groupings{transform.Placement{Loader: loader, Image: loader.Image(), Graph: flows.Of(loader.Image())}}
	reading, _ := defaultReading(d.stages, g.surroundings(ctx, d)) // setting the derivation reports the error
	return reading == metadata.ReadsRows && g.Image.Upgraded(), nil
}

// describeDraft describes a stage whose module need not be stored. Its name then stands for a built-in plugin or a stateless module.
func describeDraft(ctx context.Context, loader *transform.Loader, s metadata.Stage) describedStage {
	traits := builtin.Describe(s.Module, s.Config)
	stateful := traits.Is(builtin.Deduplicates | builtin.EmitsState)
	if m := loader.Image().Module(s.Module, s.Version); m != nil { // its own dry run reports an unavailable module
		plugin, _ := loader.Builtin(ctx, m.SHA256)
		traits = builtin.Describe(plugin, s.Config)
		stateful, _ = loader.KeepsState(ctx, m)
	}
	return describedStage{shuffle.Stage{Traits: traits, Stateful: stateful, KeepsKeys: s.KeepsKeys}, s}
}

// currentRows returns the indexes of the records that are no tombstones. In the input of the first stage, a later record with
// the same key also replaces a record.
func (r *DryRunRequest) currentRows(first bool) (current []int) {
	seen := map[[2]string]bool{}
	for i, row := range slices.Backward(r.Records) {
		id := [2]string{"", string(row.Key)}
		if i < len(r.RecordTopics) {
			id[0] = r.RecordTopics[i]
		}
		if row.Value != nil && (!first || row.Key == nil || !seen[id]) {
			current = append(current, i)
		}
		seen[id] = seen[id] || row.Key != nil
	}
	slices.Reverse(current)
	return current
}

// dryRunRows runs a stage on the current rows. The other records count as dropped.
func (svc *Modules) dryRunRows(
	ctx context.Context, loader *transform.Loader, spec TrialSpec, req DryRunRequest, checks DryRunChecks,
) (*DryRunResult, error) {
	if len(req.Inputs) > 0 || len(req.RecordTopics) > 0 {
		if err := req.checkInputs(); err != nil {
			return nil, err
		}
	}
	all, current := req, req.currentRows(spec.First)
	req.Records = shape.Convert(current, func(i int) record.Record { return all.Records[i] })
	req.RecordPartitions = shape.Convert(current, all.partitionOf)
	if len(all.RecordTopics) > 0 {
		req.RecordTopics = shape.Convert(current, func(i int) string { return all.RecordTopics[i] })
	}
	spec.Rows = true
	done, err := svc.dryRunSpec(ctx, loader, spec, req, checks)
	if err != nil {
		return nil, err
	}
	verdicts := make([]DryRunVerdict, len(all.Records))
	for i := range verdicts {
		verdicts[i] = DryRunVerdict{Index: i, Verdict: pipeline.Dropped.String()}
	}
	for _, v := range done.Verdicts {
		v.Index = current[v.Index]
		verdicts[v.Index] = v
	}
	done.Verdicts = verdicts
	return done, nil
}
