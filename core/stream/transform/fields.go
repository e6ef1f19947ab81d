package transform

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// step is a stage with the traits of its module.
type step struct {
	*metadata.Stage
	builtin.Traits                 // with its secrets expanded
	stored         *builtin.Traits // without its secrets, so they may be stored or shown
	sha256         string          // of the module
	since          int64           // see schema.Path.Since

	knowsKeep  bool // see builtin.KnowsKeep
	earlyRekey bool // see builtin.KeepsTombstones
	joinsKeys  bool // see serde.Stage.ComparesKeys
	keyValues  bool // see builtin.ComparesKeyValues

	needsSecret bool // see builtin.NeedsSecret
}

// describeAll describes resolved stages.
func (l *Loader) describeAll(ctx context.Context, image *metadata.Image, stages []metadata.Stage) (steps, error) {
	all := make(steps, len(stages))
	for i := range stages {
		s := &stages[i]
		m := image.Module(s.Module, s.Version)
		if m == nil {
			return nil, errcode.New(errcode.UnknownModule, "stage %d names module %s@%d, which does not exist", i, s.Module, s.Version)
		}
		hash, err := l.unsigned(ctx, m.SHA256)
		if err != nil && ctx.Err() != nil {
			return nil, runError(err)
		} else if err != nil {
			return nil, moduleFault(err, "stage %d: %w", i, err)
		}
		config, _, err := image.Access().ExpandSecretsWith(*s, l.SecretKeys)
		if err != nil { // the stage cannot be loaded, but its earlier output may still be read
			config = s.Config
		}
		name := builtin.Name(hash)
		traits, stored := builtin.Describe(name, withDefaultKeep(s, config)), builtin.Describe(name, withDefaultKeep(s, s.Config))
		all[i] = step{Stage: s, Traits: *traits, stored: stored, sha256: m.SHA256, knowsKeep: builtin.KnowsKeep(hash)}
		all[i].earlyRekey, all[i].keyValues = builtin.KeepsTombstones(hash), builtin.ComparesKeyValues(hash)
		if all[i].needsSecret = builtin.NeedsSecret(hash, s.Config); all[i].needsSecret {
			all[i].Traits, all[i].stored = *all[i].WithSecret(), all[i].stored.WithSecret()
		}
	}
	return all, nil
}

// describeSpec is describeAll for stages that are about to run. It adds when they were configured.
func (l *Loader) describeSpec(ctx context.Context, image *metadata.Image, spec Spec) (steps, error) {
	all, err := l.describeAll(ctx, image, spec.Stages)
	for i := range all {
		s := &all[i]
		if at := image.ConfiguredAt(spec.resource(), *s.Stage); !at.IsZero() {
			s.since = at.UnixMilli()
		}
		s.Paths = slices.Clone(s.Paths)
		for j := range s.Paths {
			if s.Paths[j].Compares {
				s.Paths[j].Since = s.since
			}
		}
	}
	return all, err
}

// DeclaredFields is pipeline.DeclaredPaths for a resolved stage.
func (l *Loader) DeclaredFields(ctx context.Context, image *metadata.Image, s metadata.Stage) (_ [][]pipeline.Key, plainOutputs bool) {
	m := image.Module(s.Module, s.Version)
	if m == nil {
		return nil, false
	}
	return pipeline.DeclaredPaths(metered(ctx), l.Engine, l.Modules, m.SHA256)
}

// resource returns the pipeline, view or derivation that the stages belong to, or would belong to.
func (s Spec) resource() flow.Node {
	switch s.Place {
	case abi.PlaceWrite:
		return flow.Pipeline.Named(s.Topic)
	case abi.PlaceDerivation:
		return flow.Derivation.Named(s.Name)
	}
	return flow.View.Named(s.Output)
}

// asksToReinterpret reports whether the next stage may give the stage's output types of another meaning.
func (s step) asksToReinterpret() bool { return s.Is(builtin.Passes) && s.EncodesJSON() }

// steps are the stages of one pipeline.
type steps []step

// index returns the index of the first stage that has any of some roles, or -1.
func (all steps) index(roles builtin.Role) int {
	return slices.IndexFunc(all, func(s step) bool { return s.Is(roles) })
}

func (all steps) has(roles builtin.Role) bool { return all.index(roles) >= 0 }

// valueStage describes how the stage at an index decodes values.
func (all steps) valueStage(index int) serde.Stage {
	s := all[index]
	stage := serde.Stage{Paths: s.Paths, KeyHash: s.HashesKeys, Tombstones: all.tombstones(index), Since: s.since, Joins: len(s.Tables) > 0}
	stage.Stores, stage.ComparesKeys, stage.Conceals = s.Is(builtin.Joins), s.joinsKeys || s.SearchesKeys, s.Is(builtin.Redacts|builtin.Conceals)
	switch {
	case s.Encode != "":
		stage.Target = serde.Target{JSON: s.EncodesJSON(), SchemaID: s.SchemaID, Prunes: s.Prunes()}
		stage.Later, stage.Copies = s.Value.Sources(all.pathsAfter(index)), s.Value
		stage.Encoder = all.encoder(index, s.Value)
		stage.Encoder.Direct = stage.Encoder.Own
	case s.Decode && s.Is(builtin.Aggregates): // its results stay JSON
		stage.Later = s.Value.Sources(all.pathsAfter(index))
	case s.Decode && s.Value.Relocates():
		stage.Encoder = serde.Encoder{Conversion: schema.Conversion{Route: schema.Route{s.Value}, Direct: true}, Own: true}
	}
	return stage
}

// rowStage describes how the stage at an index decodes the rows of its tables.
func (all steps) rowStage(index int) serde.Stage {
	s := all[index]
	stage := serde.Stage{
		Rows: true, Paths: forLaterStages(s.RowPaths, index), Later: s.Row.RowSources(all.pathsAfter(index)),
		Encoder: all.encoder(index, s.Row),
	}
	if !s.Prunes() && !stage.Encoder.Prunes {
		stage.Copies = s.Row
	}
	return stage
}

// pathsAfter returns the paths in the output of the stage at an index that later stages name.
func (all steps) pathsAfter(index int) (paths []schema.Path) {
	for i := len(all) - 1; i > index; i-- {
		paths = slices.Concat(forLaterStages(all[i].Paths, i), all[i].Value.Sources(paths))
	}
	return paths
}

func forLaterStages(paths []schema.Path, index int) []schema.Path {
	paths = slices.Clone(paths)
	for i := range paths {
		paths[i].Later, paths[i].Stage = true, index
	}
	return paths
}

// encoder finds the first stage from an index on that encodes with a subject. first is the mapping at that index.
func (all steps) encoder(index int, first schema.Mapping) serde.Encoder {
	route := schema.Route{first}
	for i := index; i < len(all); i++ {
		if i > index {
			route = append(route, all[i].Value)
		}
		if all[i].SchemaID == 0 {
			continue
		}
		if i > index && all[i-1].asksToReinterpret() {
			route[len(route)-2].Guessed = true
		}
		return serde.Encoder{Conversion: schema.Conversion{Route: route}, SchemaID: all[i].SchemaID, Prunes: all[i].Prunes(), Own: i == index}
	}
	return serde.Encoder{}
}
