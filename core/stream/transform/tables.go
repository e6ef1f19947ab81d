package transform

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/validate"
)

// UseTables connects the loader's pipelines to the copies of lookup tables. Call it before the first pipeline is loaded.
func (l *Loader) UseTables(tables *lookup.Manager) { l.tables = tables }

// bindings are the tables of a pipeline's stages. Pipeline holds them by pointer, because it must stay comparable.
type bindings struct {
	stages  []*lookup.Binding
	indexes []int // of those stages
	open    []func(context.Context) (pipeline.TableReader, error)
}

// bindTables gives the stages of spec their tables. It returns nil if they have none.
func (l *Loader) bindTables(image *metadata.Image, spec Spec, steps steps, stages []pipeline.StageSpec) (*bindings, error) {
	var all bindings
	from, to := spec.part()
	for i, s := range spec.Stages {
		stages[i].Tables = s.Tables // they also restrict who may read the logs of later stages
		if len(s.Tables) == 0 || i < from || i >= to {
			continue
		}
		if l.tables == nil {
			return nil, errcode.New(errcode.InvalidPipeline, "%s: stage %d reads tables, which need a broker", spec.Name, i)
		}
		rows := l.rowStage(spec, steps, i)
		codecs := l.schemas.Codecs(rows)
		binding, err := l.tables.BindFor(image, s.Tables, func(ctx context.Context, table string) pipeline.Codec {
			return codecs(ctx, valueSubject(l.Image(), table))
		}, spec.tableUser())
		if err != nil {
			return nil, errcode.From(err).Reword("%s: stage %d: %w", spec.Name, i, err)
		}
		stages[i].OpenTables = withPlainRows(binding.Open, l.schemas.PlainCodecs(rows))
		if spec.Place == abi.PlaceDerivation { // it stores the answers, and runs rows again whose answers change
			stages[i].OpenTables = withExcerpts(stages[i].OpenTables, builtin.RowNeeds(stages[i].Hash, s.Config))
		}
		all.stages, all.indexes, all.open = append(all.stages, binding), append(all.indexes, i), append(all.open, stages[i].OpenTables)
		stages[i].LooksUpEach, stages[i].ExpectsRows = steps[i].Is(builtin.LooksUp), steps[i].ExpectsRows
	}
	if all.stages == nil {
		return nil, nil
	}
	return &all, nil
}

func (s Spec) tableUser() lookup.User {
	node := s.resource()
	if node.Kind == flow.View {
		node.Name = "" // nothing waits for a view, so all views wait for the same fillers
	}
	return lookup.User{Node: node, Trial: s.Trial}
}

// rowStage describes how the rows are decoded that the stage at an index reads.
func (l *Loader) rowStage(spec Spec, all steps, index int) serde.Stage {
	stage := all.rowStage(index)
	stage.Waits = spec.Place == abi.PlaceDerivation
	stage.Stateful = true // a lookup holds its module instance
	stage.Upstream = l.upstream(func(w *originWalk, at position) {
		for _, table := range all[index].Tables {
			w.topic(table, at)
		}
	})
	return stage
}

// withPlainRows makes a reader follow renamed fields in rows of plain JSON, in the runs for which codecs returns one.
func withPlainRows(
	open func(context.Context) (pipeline.TableReader, error), codecs func(context.Context) pipeline.Codec,
) func(context.Context) (pipeline.TableReader, error) {
	return func(ctx context.Context) (pipeline.TableReader, error) {
		reader, err := open(ctx)
		if err != nil {
			return nil, err
		}
		if codec := codecs(ctx); codec != nil {
			return &plainRows{TableReader: reader, codec: codec}, nil
		}
		return reader, nil
	}
}

type plainRows struct {
	pipeline.TableReader
	codec pipeline.Codec
	row   []byte
}

func (r *plainRows) Get(table string, key []byte) (row []byte, found bool, err error) {
	if row, found, err = r.TableReader.Get(table, key); !found || err != nil {
		return row, found, err
	}
	r.row, err = r.codec.Decode(r.row[:0], row)
	return r.row, err == nil, err
}

func (r *plainRows) Close() {
	r.codec.Close()
	r.TableReader.Close()
}

// checkTableRoutes refuses the built-in router where a write pipeline would refuse each of its routes. The routes of
// other modules are known only when they run.
func (l *Loader) checkTableRoutes(ctx context.Context, image *metadata.Image, spec Spec) error {
	first := slices.IndexFunc(spec.Stages, func(s metadata.Stage) bool { return len(s.Tables) > 0 })
	if first < 0 || spec.Place != abi.PlaceWrite {
		return nil
	}
	for i := first; i < len(spec.Stages); i++ {
		traits, err := l.Describe(ctx, image, spec.Stages[i])
		if err != nil {
			return moduleFault(err, "stage %d: %w", i, err)
		}
		if traits.Is(builtin.OnlyRoutes) {
			return errcode.New(errcode.InvalidPipeline, "stage %d: a write pipeline cannot route after stage %d, which reads "+
				"a table, because a retry could route differently; route first, or use a derivation", i, first).With("stage", i)
		}
	}
	return nil
}

// ReadsTables reports whether a stage has lookup tables. It ignores a candidate.
func (p *Pipeline) ReadsTables() bool { return p != nil && p.tables != nil }

// SyncTables waits for a bounded time until the pipeline's tables have the records that are committed now. Its errors
// are retriable.
func (p *Pipeline) SyncTables(ctx context.Context) error {
	if !p.ReadsTables() {
		return nil
	}
	for _, b := range p.tables.stages {
		if err := b.Sync(ctx); err != nil {
			return err
		}
	}
	return nil
}

// AwaitFillers waits until the derivations and links that fill the pipeline's tables have written what was acknowledged
// upstream before since. If until passes first, it returns false, and the cause unless the wait is still short.
func (p *Pipeline) AwaitFillers(ctx context.Context, since, until time.Time) (done bool, cause string, err error) {
	if p.ReadsTables() {
		for _, b := range p.tables.stages {
			if done, cause, err := b.AwaitFillers(ctx, since, until); !done {
				return false, cause, err
			}
		}
	}
	return true, "", nil
}

// TablesReady reports whether a run could read the pipeline's tables without waiting.
func (p *Pipeline) TablesReady() bool {
	_, ready := p.tableVersion()
	return ready
}

// tableVersion grows when a row of the pipeline's tables may have changed. ready is false if a table cannot be read now.
func (p *Pipeline) tableVersion() (sum uint64, ready bool) {
	if !p.ReadsTables() {
		return 0, true
	}
	for _, b := range p.tables.stages {
		version, ready := b.Version()
		if !ready {
			return 0, false
		}
		sum += version
	}
	return sum, true
}

// ConfiguredTable returns the top-level string "table" of a stage's configuration, or "".
func ConfiguredTable(config json.RawMessage) (name string) {
	var members map[string]json.RawMessage
	if len(config) == 0 || json.Unmarshal(config, &members) != nil || json.Unmarshal(members["table"], &name) != nil {
		return ""
	}
	return name
}

// StageTables returns the tables of a stage: its own list, or else the table that its configuration names, if the module
// reads tables. draft, unless nil, replaces the stored module. A module that is unknown or invalid is left to Try.
func (l *Loader) StageTables(ctx context.Context, s metadata.Stage, draft []byte) ([]string, error) {
	name := ConfiguredTable(s.Config)
	if name == "" || slices.Contains(s.Tables, name) || s.Capabilities != nil && !slices.Contains(s.Capabilities, "tables") {
		return s.Tables, nil
	}
	info, err := l.moduleInfo(ctx, s, draft)
	if err != nil || !abi.ReadsTables(info.Imports) {
		return s.Tables, err
	}
	if len(s.Tables) > 0 {
		return nil, errcode.New(errcode.InvalidPipeline, "its config names table %.64q, but its tables are %.64q; "+
			"add the table to them, or omit tables", name, s.Tables[:min(len(s.Tables), 16)])
	}
	return []string{name}, nil
}

// moduleInfo returns the zero value for a module that is unknown or invalid.
func (l *Loader) moduleInfo(ctx context.Context, s metadata.Stage, draft []byte) (info module.Info, _ error) {
	if draft != nil {
		_, info, _ = validate.Check(draft, validate.StoredLimits())
		return info, nil
	}
	name, version, _ := metadata.ParseModuleRef(s.Module)
	m := l.Image().Module(name, max(version, s.Version))
	if m == nil {
		return info, nil
	}
	info, err := pipeline.ModuleInfo(metered(ctx), l.Engine, l.Modules, m.SHA256)
	if err != nil {
		return info, fmt.Errorf("module %s@%d: %w", m.Name, m.Version, runError(err))
	}
	return info, nil
}
