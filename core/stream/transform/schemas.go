package transform

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module/signature"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// UseSchemas connects the loader's pipelines to the schema registry. Call it before the first pipeline is loaded.
func (l *Loader) UseSchemas(schemas *serde.Cache) { l.schemas = schemas }

// setCodec gives s, the stage at an index, the codec that decodes its records and follows its fields.
func (l *Loader) setCodec(ctx context.Context, spec Spec, all steps, index int, s *pipeline.StageSpec) {
	stage := all.valueStage(index)
	if !all[index].Decodes() && len(stage.Paths) == 0 {
		return
	}
	if t := l.Image().Topic(spec.Topic); stage.Tombstones != nil && spec.Place == abi.PlaceWrite && t != nil && t.Compacted() {
		stage.Tombstones.Strict, stage.Tombstones.Always = true, true // a derivation has Input.Rekey for that
	}
	if stage.ComparesKeys && spec.joinsKeyValues(all[index]) {
		stage.KeySubject = func() string { return keySubject(l.Image(), spec.Topic) }
	}
	stage.Waits, stage.Members = spec.Place == abi.PlaceDerivation, s.Members
	stage.Upstream = l.upstream(func(w *originWalk, at position) { w.stageInput(spec, all[:index], at) })
	if stage.Target.SchemaID != 0 {
		stage.OutputUpstream = l.upstream(func(w *originWalk, at position) { w.stageOutput(spec, all[:index+1], at) })
	}
	if spec.Place == abi.PlaceDerivation {
		stateful, err := pipeline.KeepsState(metered(ctx), l.Engine, l.Modules, s.Hash)
		stage.Stateful = stateful || err != nil // pipeline.Compile reports a module that cannot be loaded
	}
	if !all[index].Decodes() {
		s.OptionalCodec = l.schemas.PlainCodecs(stage)
		return
	}
	if all[index].Is(builtin.Unknown) {
		stage.Folded = l.foldedNames(ctx, s.Hash)
		if stage.Target == (serde.Target{}) {
			stage.Members, stage.AnyCase = pipeline.DeclaredMembers(metered(ctx), l.Engine, l.Modules, s.Hash), true
		}
	}
	codecs, topic, usual := l.schemas.Codecs(stage), spec.Topic, spec.Topic+"-value"
	s.NewCodec = func(ctx context.Context) pipeline.Codec {
		return codecs(ctx, cmp.Or(requirement(l.Image(), topic).Value, usual))
	}
}

// foldedNames returns the names that the module with a SHA-256 declares in any case.
func (l *Loader) foldedNames(ctx context.Context, hash string) (names []string) {
	paths, _ := pipeline.DeclaredPaths(metered(ctx), l.Engine, l.Modules, hash)
	for _, key := range slices.Concat(paths...) {
		if key.Fold && !slices.Contains(names, key.Name) {
			names = append(names, key.Name)
		}
	}
	return names
}

// valueSubject returns the subject that has the versions of a topic's values.
func valueSubject(image *metadata.Image, topic string) string {
	return cmp.Or(requirement(image, topic).Value, topic+"-value")
}

// keySubject is valueSubject for keys.
func keySubject(image *metadata.Image, topic string) string {
	return cmp.Or(requirement(image, topic).Key, topic+"-key")
}

// Builtin returns the built-in plugin that the module with a SHA-256 is, with or without signatures, or "".
func (l *Loader) Builtin(ctx context.Context, hash string) (string, error) {
	hash, err := l.unsigned(ctx, hash)
	return builtin.Name(hash), err
}

// unsigned returns the SHA-256 that a module has without its signatures.
func (l *Loader) unsigned(ctx context.Context, hash string) (string, error) {
	if builtin.Name(hash) != "" {
		return hash, nil
	}
	if plain, known := l.builtins.Load(hash); known {
		return plain.(string), nil
	}
	wasm, err := l.Modules.Get(ctx, hash)
	if err != nil {
		return "", err
	}
	plain := hash
	if body, err := signature.Unsigned(wasm); err == nil && len(body) < len(wasm) {
		plain = fmt.Sprintf("%x", sha256.Sum256(body))
	}
	l.builtins.Store(hash, plain)
	return plain, nil
}

// requirement returns the schemas that a topic requires.
func requirement(image *metadata.Image, topic string) serde.Requirement {
	t := image.Topic(topic)
	if t == nil {
		return serde.Requirement{}
	}
	return serde.Requirement{
		Key:   strings.TrimSpace(t.Config["key.schema.subject"]),
		Value: strings.TrimSpace(t.Config["value.schema.subject"]),
	}
}

// CheckInput refuses the records of a request if one of them lacks a schema that the topic requires. If p, the topic's
// write pipeline, encodes values, it checks them itself. The caller must hold no share of the budget, unless all batches
// are decoded.
func (l *Loader) CheckInput(ctx context.Context, budget *record.Budget, p *Pipeline, topic string, parts []Part) error {
	required := requirement(l.Image(), topic)
	if required.Key == schema.ClosedSubject {
		return closedError(topic)
	}
	if p != nil && p.encodesInput {
		required.Value = ""
	}
	if required == (serde.Requirement{}) {
		return nil
	}
	x, session := GetTransformer(), l.schemas.Begin(ctx)
	defer PutTransformer(x)
	defer session.Close()
	check := func(b *Batch) error {
		if err := x.take(ctx, budget, b); err != nil {
			return BatchError(topic, 0, 0, err)
		}
		defer x.Release()
		for i := range x.decoded.Records {
			if err := session.Check(&x.decoded.Records[i], required); err != nil {
				return schemaRefusal(topic, b.RequestIndex(i), err)
			}
		}
		return nil
	}
	for _, part := range parts {
		for i := range part.Batches {
			if err := check(&part.Batches[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func closedError(topic string) error {
	return errcode.New(errcode.InvalidRecord, "topic %q is closed while an apply changes its pipeline; "+
		"retry when the apply has finished, or repeat the apply if it was interrupted", topic)
}

func schemaRefusal(topic string, index int, err error) error {
	if abort := (*pipeline.AbortError)(nil); errors.As(err, &abort) && !errcode.Is(err, errcode.InvalidRecord) {
		return abort.Err
	}
	return errcode.New(errcode.InvalidRecord,
		"produce to %q: the topic requires a schema: record %d: %w", topic, index, err).With("record", index)
}

// schemaGate checks the records that leave one run against the requirements of their destinations.
type schemaGate struct {
	ctx         context.Context
	pipeline    *Pipeline
	image       *metadata.Image
	next        func(*pipeline.Leaving) error // the run's own Leave
	leave       func(*pipeline.Leaving) error // g.check, allocated once
	own, routed requiringTopic                // the pipeline's output, and the last destination of a routed record
	session     *serde.Session                // nil until a record needs it
}

type requiringTopic struct {
	name     string
	required serde.Requirement
}

var schemaGates = sync.Pool{New: func() any {
	g := new(schemaGate)
	g.leave = g.check
	return g
}}

// guard adds a gate to a run whose records are stored. It returns nil for any other run.
func (p *Pipeline) guard(ctx context.Context, in *pipeline.Input) *schemaGate {
	if p.loader == nil || in.Leave == nil || in.Place == abi.PlaceView {
		return nil
	}
	in.MayStay = in.MayStay && !p.encodesInput // an unchanged value has not been checked either
	g := schemaGates.Get().(*schemaGate)
	g.ctx, g.pipeline, g.image, g.next, in.Leave = ctx, p, p.loader.Image(), in.Leave, g.leave
	return g
}

// PauseAtRefused adds a pausing fault for each result of a run without stages that the output does not accept. leave is as in
// pipeline.Input.
func PauseAtRefused(ctx context.Context, of *Pipeline, result *pipeline.Result, leave func(*pipeline.Leaving) error) error {
	in := pipeline.Input{Place: abi.PlaceDerivation, Leave: leave}
	defer of.guard(ctx, &in).close()
	var l pipeline.Leaving
	for _, e := range result.Own {
		l = pipeline.Leaving{Record: e.Record, Source: e.Source}
		if err := in.Leave(&l); errors.As(err, new(*pipeline.AbortError)) {
			return runError(err)
		} else if err != nil {
			result.Faults = append(result.Faults, pipeline.Fault{
				Source: e.Source, Module: "repartitioning", Outcome: pipeline.OutcomeFailed, Message: err.Error(), Paused: true,
			})
		}
	}
	return nil
}

func (g *schemaGate) close() {
	if g == nil {
		return
	}
	if g.session != nil {
		g.session.Close()
	}
	*g = schemaGate{leave: g.leave}
	schemaGates.Put(g)
}

func (g *schemaGate) check(l *pipeline.Leaving) error {
	topic := &g.own
	if l.Topic != "" {
		topic = &g.routed
	}
	if name := cmp.Or(l.Topic, g.pipeline.output); name != topic.name {
		*topic = requiringTopic{name, requirement(g.image, name)}
	}
	if topic.required == (serde.Requirement{}) {
		return g.next(l)
	}
	if topic.required.Key == schema.ClosedSubject { // it is not the record's fault, so on_error must not discard the record
		return &pipeline.AbortError{Err: closedError(topic.name)}
	}
	if g.session == nil {
		g.session = g.pipeline.loader.schemas.Begin(g.ctx)
	}
	err := g.session.Check(l.Record, topic.required)
	switch {
	case err == nil:
		return g.next(l)
	case l.DeadLetter && !errors.As(err, new(*pipeline.AbortError)): // a derivation would drop the record
		return &pipeline.AbortError{Err: errcode.New(errcode.InvalidPipeline,
			"dead-letter topic %q requires a schema that a record lacks; choose a topic that requires none", topic.name)}
	}
	return fmt.Errorf("topic %q requires a schema: %w", topic.name, err)
}
