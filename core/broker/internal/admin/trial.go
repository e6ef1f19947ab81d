package admin

import (
	"context"
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// TrialSpec is one stage and its surroundings.
type TrialSpec struct {
	Name   string // for errors
	Place  abi.Place
	Topic  string // the source
	Output string // the topic or view of the records that the stage does not route
	Stage  metadata.Stage
	Inputs []metadata.Input // as in transform.Spec
	// First means that the input comes from Topic, and Last that the output goes to Output.
	First, Last bool
	Held        bool // records do not advance stream time, as in a source that derivations write to
	Rows        bool // as in transform.Spec
}

// Trial runs one stage without any effect on topics, state, logs or counters. It is not safe for concurrent use.
type Trial struct {
	TrialSpec
	Module                   string           // name@version
	SHA256                   string           // of the module
	ReadsValue, PlainOutputs bool             // see pipeline.Pipeline.StageTraits
	Declared                 [][]pipeline.Key // see pipeline.Pipeline.DeclaredFields

	svc      *Modules
	pipeline *transform.Pipeline
	// reopen returns another trial of the stage, with new instances.
	reopen func(context.Context) (*Trial, error)
}

// TrialRun is the input and the result of one run.
type TrialRun struct {
	Partition int32
	Records   []record.Record
	Codec     record.Codec // with which outputs would be stored
	// State, if set, makes the run continue earlier ones: it uses this state, and adds to Notes. With several inputs, the
	// OffsetDelta of a record is then its offset.
	State *pipeline.State

	Result    pipeline.Result
	Notes     engine.Trial
	Oversized []string // the topics that refused a record because of its size
}

// OpenTrial compiles a stage whose module is stored and whose schema is pinned, for a caller that may set it. The caller
// closes the trial.
func (svc *Modules) OpenTrial(ctx context.Context, spec TrialSpec) (*Trial, error) {
	return svc.openTrial(ctx, svc.Loader, spec, true)
}

func (svc *Modules) openTrial(ctx context.Context, loader *transform.Loader, spec TrialSpec, authorized bool) (*Trial, error) {
	p, err := loader.Try(ctx, transform.Spec{
		Name: spec.Name, Place: spec.Place, Topic: spec.Topic, Output: spec.Output, Trial: true, Stages: []metadata.Stage{spec.Stage},
		Authorized: authorized, Pinned: authorized, Inputs: spec.Inputs, Rows: spec.Rows, MayKeep: spec.Last && !spec.Rows,
	})
	if err != nil {
		return nil, err
	}
	if !spec.Last {
		p.Detach()
	}
	t := &Trial{TrialSpec: spec, Module: p.StageName(0), svc: svc, pipeline: p}
	t.reopen = func(ctx context.Context) (*Trial, error) { return svc.openTrial(ctx, loader, spec, authorized) }
	if name, version, err := metadata.ParseModuleRef(t.Module); err == nil {
		if m := loader.Image().Module(name, version); m != nil { // it can have been deleted since
			t.SHA256 = m.SHA256
		}
	}
	t.ReadsValue, t.PlainOutputs = p.StageTraits(0)
	t.Declared = p.DeclaredFields(0)
	return t, nil
}

// Close frees the stage's instances.
func (t *Trial) Close() { t.pipeline.Release() }

// Run takes run.Records through the stage, and replaces the results in run. A stateful stage starts with empty state,
// unless run has a State.
func (t *Trial) Run(ctx context.Context, run *TrialRun) error {
	in := pipeline.Input{
		Topic: t.Topic, Partition: run.Partition, Place: t.Place, BaseOffset: -1, Records: run.Records, Trial: &run.Notes,
		Leave: t.leave(run), // without MayStay, as every verdict is wanted
	}
	if t.Place == abi.PlaceView {
		in.Topic, in.Leave = t.Output, transform.RefuseRoute
	}
	if run.State != nil {
		if len(t.Inputs) > 0 {
			in.BaseOffset = 0
		}
		return t.pipeline.Run(pipeline.WithState(ctx, run.State), in, &run.Result)
	}
	run.Notes, run.Oversized = engine.Trial{}, nil
	if t.Held {
		ctx = pipeline.WithState(ctx, emptyState(true))
	}
	return t.pipeline.Run(ctx, in, &run.Result)
}

func emptyState(held bool) *pipeline.State {
	return &pipeline.State{Table: state.NewTable(nil, state.Usage{}), Begin: math.MinInt64, End: math.MaxInt64, Held: held}
}

// leave refuses the records that could not be stored, so that the stage fails on them as it would in use. A missing
// topic accepts everything.
func (t *Trial) leave(run *TrialRun) func(*pipeline.Leaving) error {
	outputs := transform.NewOutputs(t.svc.Writer.Destinations, nil)
	outputs.SetCodec(run.Codec)
	own, missing := outputs.Topic(t.Output)
	return func(l *pipeline.Leaving) (err error) {
		topic, produced := l.Topic, t.Place == abi.PlaceWrite && t.First && l.Intact
		switch {
		case topic != "" && !t.svc.IsMissing(topic):
			err = outputs.Check(l)
		case topic == "" && missing == nil && t.Last && !produced:
			topic, err = t.Output, own.Fits(l.Record, run.Codec)
		}
		if errcode.Is(err, errcode.MessageTooLarge) && !slices.Contains(run.Oversized, topic) {
			run.Oversized = append(run.Oversized, topic)
		}
		return err
	}
}

// IsMissing reports whether neither a topic nor a view has the name.
func (svc *Modules) IsMissing(topicName string) bool {
	_, err := svc.Catalog.Writable(topicName)
	return errcode.Is(err, errcode.UnknownTopicOrPartition)
}
