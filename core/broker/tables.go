package broker

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/broker/internal/tables"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/quota"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Tables returns the tables that stored stages use and whose topics the caller may describe, by name.
func (b *Broker) Tables(ctx context.Context) ([]api.Table, error) {
	all, err := access.List(ctx, b.guard, auth.Topic, b.tables.List, func(x api.Table) string { return x.Name })
	for n := range all {
		b.redact.Table(ctx, &all[n])
	}
	return all, err
}

// Table returns one table. It needs describe on its topic.
func (b *Broker) Table(ctx context.Context, name string) (*api.Table, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.Topic.Named(name)); err != nil {
		return nil, err
	}
	table, err := b.tables.Table(ctx, name)
	if err == nil {
		b.redact.Table(ctx, table)
	}
	return table, err
}

// Row is the latest record of a key.
type Row = tables.Row

// Row reads a compacted topic, or a view of one, by key. It needs read on that name. The error for a key without a row is
// UNKNOWN_ROW.
func (b *Broker) Row(ctx context.Context, name string, key []byte) (*Row, error) {
	ctx, tab := b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	if err := b.guard.AllowSource(ctx, auth.Read, name); err != nil {
		return nil, err
	}
	row, err := b.rows.Read(ctx, name, key)
	if err := b.guard.AllowSource(ctx, auth.Read, name); err != nil { // the name may be new here
		return nil, err
	}
	if err == nil {
		tab.Charge(quota.FetchedBytes, record.SizeAlone(&row.Record))
	}
	return row, err
}

// stageTables gives stages the table that their configuration names. It belongs to the facade, because nothing behind
// that knows the caller.
type stageTables struct {
	guard    *access.Guard
	loader   *transform.Loader
	builtins builtins
	local    bool // use this broker's metadata even if it is behind, as a fetch does
}

// of returns the tables of a stage that has been authorized, and authorizes one that only its configuration names.
// draft is as in DryRunRequest.
func (t stageTables) of(ctx context.Context, s api.Stage, draft []byte) ([]string, error) {
	if name := transform.ConfiguredTable(s.Config); name == "" || slices.Contains(s.Tables, name) {
		return s.Tables, nil
	}
	if !t.local {
		if err := t.guard.Refresh(ctx); err != nil { // the module or the topic may be new
			return nil, err
		}
	}
	names, err := t.loader.StageTables(ctx, shape.StoredStages([]api.Stage{s})[0], draft)
	if err != nil {
		return nil, err
	}
	return names, access.Transforms{Guard: t.guard}.Tables(ctx, names)
}

// complete returns a copy of stages with the tables of each. It first installs the built-in plugins that they name.
func (t stageTables) complete(ctx context.Context, stages []api.Stage) (_ []api.Stage, err error) {
	if err := t.builtins.install(ctx, stages); err != nil {
		return nil, err
	}
	stages = slices.Clone(stages)
	for n := range stages[:min(len(stages), api.MaxStages)] { // more are refused later
		if stages[n].Tables, err = t.of(ctx, stages[n], nil); errcode.Is(err, errcode.InvalidPipeline) {
			return nil, errcode.From(err).Reword("stage %d: %w", n, err).With("stage", n)
		} else if err != nil {
			return nil, err
		}
	}
	return stages, nil
}

func (t stageTables) completePipeline(ctx context.Context, spec api.PipelineSpec) (_ api.PipelineSpec, err error) {
	if spec.Stages, err = t.complete(ctx, spec.Stages); err != nil || spec.Candidate == nil {
		return spec, err
	}
	spec.Candidate = new(*spec.Candidate)
	spec.Candidate.Stages, err = t.complete(ctx, spec.Candidate.Stages)
	return spec, err
}

// completeFetch is complete for the stages that a fetch names. It authorizes the fetch first if it has to load a module.
func (t stageTables) completeFetch(ctx context.Context, partitions []FetchPartition) (_ []FetchPartition, err error) {
	incomplete := func(s api.Stage) bool { return transform.ConfiguredTable(s.Config) != "" || t.builtins.due(s) }
	if !slices.ContainsFunc(partitions, func(p FetchPartition) bool { return slices.ContainsFunc(p.Stages, incomplete) }) {
		return partitions, nil
	}
	if err := (access.Readers{Guard: t.guard}).Partitions(ctx, partitions); err != nil {
		return nil, err
	}
	partitions, t.local = slices.Clone(partitions), true
	for n := range partitions {
		if partitions[n].Stages, err = t.complete(ctx, partitions[n].Stages); err != nil {
			return nil, err
		}
	}
	return partitions, nil
}
