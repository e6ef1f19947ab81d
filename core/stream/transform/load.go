package transform

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/secretkey"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/core/stream/resume"
	"github.com/wasmill/wasmill/core/stream/rollout"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Spec is a pipeline before it is loaded.
type Spec struct {
	Name    string // for errors
	Version uint64 // 0 for one that is not in the metadata
	Place   abi.Place
	Topic   string // where its records come from
	Output  string // where those go that no action sends elsewhere; empty: to Topic
	Stages  []metadata.Stage
	Trial   bool // a dry run or a shadow: it shares no instances with pipelines in use
	// Authorized means that the caller of a Trial may set stages on Topic, so log lines can name that topic.
	Authorized bool
	AdHoc      bool // it belongs to one fetch
	// Candidate is tried beside the stages, of which there may be none then; nil for nothing.
	Candidate *metadata.Candidate
	Skips     []metadata.ViewSkip // of a view
	AllWrites bool                // as in metadata.Pipeline
	Pinned    bool                // the stages have passed Loader.PinSchemas
	MayKeep   bool                // Loader.Try gives the windows a DefaultKeep if the output is a table
	// Shuffle loads only the head of a repartitioned derivation, or with Tail only its tail.
	Shuffle *metadata.Shuffle
	Tail    bool
	// Inputs are those of a derivation that has several. Topic is then the one to run on, except in a tail.
	Inputs []metadata.Input
	// PassesTime is that of a metadata.Derivation. It gives the stages their pipeline.Timing.
	PassesTime bool
	// Rows says that the derivation reads rows.
	Rows bool
	// RowMembers is metadata.RowGrouping.Members.
	RowMembers []string
	// DerivationID is that of a stored derivation, for its dead letters.
	DerivationID uint64
}

// Unloaded returns the pipeline of s in a state in which it refuses all records with err.
func (s Spec) Unloaded(err error) *Pipeline {
	p := newPipeline(s.Version, nil, err)
	p.allWrites, p.encodesInput = s.AllWrites, s.encodesInput()
	return p
}

// LoaderOptions say what pipelines are compiled with. Engine, Modules, Image and Logger are required.
type LoaderOptions struct {
	Engine  *engine.Engine
	Modules pipeline.ModuleSource
	Image   func() *metadata.Image // the newest
	Logger  *slog.Logger
	// TrustedKeys, if there are any, must have signed the modules of new pipelines.
	TrustedKeys []ed25519.PublicKey
	// SecretKeys decrypt the secrets of stages; nil for none.
	SecretKeys *secretkey.Ring
	// GenerateSecret creates a secret with a random value, unless it exists. It is required for Loader.ProvideSecret.
	GenerateSecret func(ctx context.Context, name string) error
	// ViewCacheBytes limits the results that readers of a view share. With 0, every read runs the pipeline.
	ViewCacheBytes int64
}

// Loader compiles pipelines. Safe for concurrent use.
type Loader struct {
	LoaderOptions
	comparisons *rollout.Allowance
	backoff     loadBackoff
	schemas     *serde.Cache
	tables      *lookup.Manager
	views       *viewCache
	builtins    sync.Map // module hash → result of unsigned
	retiming    sync.Map // module hash → result of Placement.scriptRetimes
	verified    sync.Map // module hash → result of signature.Verify
}

// NewLoader makes a loader. There is one for a broker, as candidates that are compared share what they may take.
func NewLoader(o LoaderOptions) *Loader {
	return &Loader{LoaderOptions: o, comparisons: rollout.NewAllowance(), views: newViewCache(o.ViewCacheBytes)}
}

// Load compiles a pipeline of the metadata. It always returns one; that it cannot be run is its Err, and is
// logged. When a module did not start, the same error is returned for a while without another attempt.
func (l *Loader) Load(ctx context.Context, spec Spec) *Pipeline {
	key, begin := loadKey{spec.Place, spec.Name, spec.Version, spec.Tail, spec.Topic}, time.Now()
	if err := l.backoff.check(key); err != nil {
		return spec.Unloaded(err)
	}
	p, err := l.compile(ctx, spec, l.Logger)
	if err != nil {
		l.backoff.note(key, time.Since(begin), err)
		l.Logger.Error("cannot load a pipeline; it refuses all records until it loads",
			"pipeline", spec.Name, "version", spec.Version, "error", err)
		return spec.Unloaded(err)
	}
	if spec.Place == abi.PlaceView {
		p.views, p.stops.skips = l.views, spec.Skips
	}
	return p
}

// Try resolves stages as the metadata would for spec.Topic, and compiles them, without a candidate. The caller releases the
// result.
func (l *Loader) Try(ctx context.Context, spec Spec) (*Pipeline, error) {
	image := l.Image()
	spec.Stages, spec.Candidate = slices.Clone(spec.Stages), nil
	if err := l.PinSchemas(ctx, spec); err != nil {
		return nil, err
	}
	if spec.Place == abi.PlaceDerivation { // a dry run must find the same records late
		table := ""
		if spec.MayKeep {
			table = spec.Output
		}
		if err := l.FillTimeDefaults(ctx, spec.Topic, table, spec.Stages, ""); err != nil {
			return nil, err
		}
	}
	resolved, err := image.ResolveStages(spec.Place, spec.Topic, spec.Stages)
	if err != nil {
		return nil, err
	}
	spec.Stages = resolved
	for i, s := range resolved {
		if err := metadata.CheckSecretRefs(s.Config); err != nil {
			return nil, errcode.From(err).Reword("stage %d: %w", i, err).With("stage", i)
		}
	}
	if err := l.checkSigned(ctx, image, spec); err != nil {
		return nil, err
	}
	if err := l.checkTableRoutes(ctx, image, spec); err != nil {
		return nil, err
	}
	if err := l.checkSplit(ctx, image, spec); err != nil {
		return nil, err
	}
	return l.compile(ctx, spec, nil)
}

// Check reports why a pipeline, or its candidate, cannot be loaded.
func (l *Loader) Check(ctx context.Context, spec Spec) error {
	if c := spec.Candidate; c != nil {
		if _, _, err := l.Image().ResolvePipeline(spec.Topic, spec.Stages, c); err != nil {
			return err
		}
		p, err := l.Try(ctx, spec.candidate())
		p.Release()
		if err != nil || len(spec.Stages) == 0 {
			return err
		}
	}
	p, err := l.Try(ctx, spec)
	p.Release()
	return err
}

// KeepsState reports whether a module is stateful.
func (l *Loader) KeepsState(ctx context.Context, m *metadata.Module) (bool, error) {
	stateful, err := pipeline.KeepsState(metered(ctx), l.Engine, l.Modules, m.SHA256)
	if err != nil {
		return false, fmt.Errorf("module %s@%d: %w", m.Name, m.Version, runError(err))
	}
	return stateful, nil
}

// compile builds a pipeline with its candidate; logger is told of records on which stages fail. Its errors are UNKNOWN_MODULE,
// INVALID_PIPELINE, MODULE_UNAVAILABLE, REQUEST_TIMED_OUT when ctx ended before, and OVERLOADED when
// all modules together have as much as they may.
func (l *Loader) compile(ctx context.Context, spec Spec, logger *slog.Logger) (_ *Pipeline, err error) {
	p := newPipeline(spec.Version, nil, nil)
	p.loader, p.output, p.allWrites = l, cmp.Or(spec.Output, spec.Topic), spec.AllWrites
	p.encodesInput = spec.encodesInput()
	var own compiled
	if len(spec.Stages) > 0 || spec.Candidate == nil {
		if own, err = l.compileStages(ctx, spec, logger); err != nil {
			return nil, err
		}
	}
	p.run, p.tables, p.timeTraits = own.run, own.tables, own.steps.timeTraits(spec)
	p.sharesParse = own.sharesParse
	if p.partitioning, err = l.partitioningOf(ctx, spec, own.steps); err != nil {
		p.Release()
		return nil, err
	}
	if spec.Rows {
		p.rows = l.rowStep(spec, own, p.partitioning)
	} else {
		p.rows = l.totalsStep(spec, own)
	}
	if spec.Shuffle != nil && !p.partitioning.BareTail { // a tail without stages cannot refuse what the output does not accept
		p.output = p.partitioning.Output
	}
	if spec.Candidate != nil {
		if p.rollout, err = l.try(ctx, spec, p.run, logger); err != nil {
			p.Release()
			return nil, err
		}
	}
	return p, nil
}

// try begins to try the candidate of a pipeline, whose own stages are active.
func (l *Loader) try(ctx context.Context, spec Spec, active *pipeline.Pipeline, logger *slog.Logger) (*rollout.Rollout, error) {
	if !spec.Candidate.TakesRecords() {
		return rollout.Compare(active, l.comparisons, func(ctx context.Context) (*pipeline.Pipeline, error) {
			candidate, err := l.compileStages(ctx, spec.candidate(), logger)
			if err != nil && ctx.Err() == nil {
				l.Logger.Warn("cannot load a candidate; comparison is suspended until it loads", "pipeline", spec.Name, "version", spec.Version, "error", err)
			}
			return candidate.run, err
		}), nil
	}
	candidate, err := l.compileStages(ctx, spec.candidate(), logger)
	if err != nil {
		return nil, err
	}
	return rollout.Divide(active, candidate.run, rollout.Share{Percent: spec.Candidate.Percent, Partitions: spec.Candidate.Partitions}), nil
}

// comparedFuel is what a record may use of a candidate that is only compared, if its stage says nothing else: a tenth.
const comparedFuel = abi.DefaultFuelPerRecord / 10

// candidate is a pipeline's as one of its own.
func (s Spec) candidate() Spec {
	c := s.Candidate
	s.Name, s.Stages, s.Candidate = "candidate of "+s.Name, slices.Clone(c.Stages), nil
	s.Trial = !c.TakesRecords()
	for i := range s.Stages {
		if limits := &s.Stages[i].Limits; s.Trial && limits.FuelPerRecord == 0 {
			limits.FuelPerRecord, limits.FuelPerBatch = comparedFuel, cmp.Or(limits.FuelPerBatch, 4*comparedFuel)
		}
	}
	return s
}

// compiled is the stages of a Spec, without its candidate.
type compiled struct {
	run    *pipeline.Pipeline
	tables *bindings
	steps  steps // including those that another step of the derivation runs
	// sharesParse says that there are several stages, and that all have pipeline.StageSpec.Members.
	sharesParse bool
}

func (l *Loader) compileStages(ctx context.Context, spec Spec, logger *slog.Logger) (compiled, error) {
	stages := make([]pipeline.StageSpec, len(spec.Stages))
	image := l.Image()
	for i, s := range spec.Stages {
		m := image.Module(s.Module, s.Version)
		if m == nil {
			return compiled{}, errcode.New(errcode.UnknownModule, "%s: stage %d names module %s@%d, which does not exist", spec.Name, i, s.Module, s.Version)
		}
		config, secrets, err := image.Access().ExpandSecretsWith(s, l.SecretKeys)
		if err != nil {
			return compiled{}, errcode.From(err).Reword("%s: stage %d: %w", spec.Name, i, err)
		}
		stages[i] = pipeline.StageSpec{
			Module: s.Module, Version: m.Version, Hash: m.SHA256, Config: config, Secrets: secrets, MayRoute: s.MayRoute,
			OnError: s.OnError, DeadLetterTopic: s.DeadLetterTopic, Capabilities: s.Capabilities, StateName: s.StateName,
			Limits: engine.Limits{
				MemoryBytes: s.Limits.MemoryBytes, FuelPerRecord: s.Limits.FuelPerRecord, FuelPerBatch: s.Limits.FuelPerBatch,
			},
		}
		stages[i].KeepsKeys = s.KeepsKeys
		stages[i].LetterHeaders = resume.Headers(spec.Place, spec.Name, spec.DerivationID, spec.Stages[:i])
		if s.Limits == (metadata.StageLimits{}) && s.Encode == "" { // a lower limit must see the cost of whole values
			stages[i].Members = builtin.Members(m.SHA256, config)
		}
	}
	all, err := l.describeSpec(ctx, image, spec)
	if err != nil {
		return compiled{}, fmt.Errorf("%s: %w", spec.Name, err)
	}
	if err := l.configureStages(ctx, spec, all, stages); err != nil {
		return compiled{}, err
	}
	tables, err := l.bindTables(image, spec, all.forInput(spec.input()), stages)
	if err != nil {
		return compiled{}, err
	}
	built := pipeline.Spec{
		Name: spec.Name, Version: spec.Version, Place: spec.Place, Topic: spec.Topic, Output: spec.Output, Stages: stages, Logger: logger,
		Trial: spec.Trial,
	}
	from, to := spec.part()
	built.SkipFirst, built.SkipLast = from, len(stages)-to
	attribute(ctx, image, spec, &built)
	run, err := pipeline.Compile(metered(ctx), l.Engine, l.Modules, built)
	switch {
	case err != nil && (ctx.Err() != nil || isBrokerFault(err)):
		return compiled{}, fmt.Errorf("%s: %w", spec.Name, runError(err))
	case err != nil:
		return compiled{}, errcode.New(errcode.InvalidPipeline, "%s: %w", spec.Name, err)
	}
	whole := func(s pipeline.StageSpec) bool { return s.Members == nil }
	return compiled{run, tables, all, len(stages) > 1 && !slices.ContainsFunc(stages, whole)}, nil
}

// configureStages completes each stage by what it and the others are known to do.
func (l *Loader) configureStages(ctx context.Context, spec Spec, all steps, stages []pipeline.StageSpec) error {
	described := shuffleStages(all)
	for i := range stages {
		stages[i].Config, stages[i].PauseCode = all[i].withDefaultGrace(stages[i].Config), all[i].PauseCode
		configureSecret(spec, all[i], &stages[i])
		stages[i].Config = all[i].withZoneRules(stages[i].Config)
		switch {
		case all[i].Is(builtin.Joins):
			if err := configureJoin(spec, all[i], &stages[i]); err != nil {
				return err
			}
		case all[i].Is(builtin.Aggregates) && spec.Rows:
			if err := configureRowTotals(spec, i, &stages[i]); err != nil {
				return err
			}
		case all[i].Is(builtin.Aggregates):
			configureAggregate(all[i], &stages[i], all[i+1:], spec.PassesTime)
		}
		l.setInputCodecs(ctx, spec, all, i, &stages[i])
		if all[i].keyValues && all[i].ReadsKey {
			stages[i].DecodeKeys = l.schemas.KeyDecoder(func(topic string) string { return keySubject(l.Image(), topic) })
		}
		stages[i].Rekeys, stages[i].CheckRekey = all[i].followsTombstones(), l.checkTombstones(spec, all, i)
		stages[i].ComparesKeys, stages[i].InSourceTime = shuffle.GetsSourceKeys(described, i), all[:i].keepJoinTimes(spec)
		if spec.PassesTime && !spec.Rows {
			stages[i].Timing = all[i].timing()
		}
		if !spec.Rows && all[i].FinalResults {
			stages[i].Timing.Delay = all[i].grace()
		}
	}
	return nil
}
