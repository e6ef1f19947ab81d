package transform

import (
	"cmp"
	"context"
	"encoding/json"
	"iter"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// copiedTimerBytes leaves room in a run for the copies of a stage's results: its own encoding makes one, and so does each later stage.
const copiedTimerBytes = 4 << 20

// joinSpan returns the length of the join's interval plus its grace period in ms, or 0 without a join.
func (all steps) joinSpan() int64 {
	if at := all.index(builtin.Joins); at >= 0 {
		return all[at].Span + all[at].grace()
	}
	return 0
}

// keepJoinTimes reports whether there is a join, and the stages after it are known to keep timestamps.
func (all steps) keepJoinTimes(spec Spec) bool {
	at := all.index(builtin.Joins)
	return at >= 0 && !slices.ContainsFunc(all[at+1:], func(s step) bool { return !s.keepsTimestamps() || s.StateName != "" && !spec.PassesTime })
}

// forInput returns the stages as the records of one input pass them. A join decodes values of any format, and writes JSON
// unless it has another encode.
func (all steps) forInput(in metadata.Input) steps {
	at := all.index(builtin.Joins)
	if at < 0 {
		return all
	}
	all = slices.Clone(all)
	join, stage := &all[at], *all[at].Stage
	stage.Encode = cmp.Or(stage.Encode, metadata.EncodeJSON)
	join.Stage, join.Traits, join.joinsKeys = &stage, *join.ForInput(in.Topic, in.Key), in.Key == ""
	for i := range join.Paths {
		join.Paths[i].Since = join.since
	}
	return all
}

// perInput yields the stages and their Spec for each input whose values are in their output: both after a join, and else that
// of spec.
func (all steps) perInput(spec Spec) iter.Seq2[Spec, steps] {
	return func(yield func(Spec, steps) bool) {
		if !all.has(builtin.Joins) {
			yield(spec, all)
			return
		}
		for _, in := range spec.Inputs {
			if spec.Topic = in.Topic; !yield(spec, all.forInput(in)) {
				return
			}
		}
	}
}

// inputsOf returns the inputs of a derivation, or else its only topic.
func inputsOf(topic string, inputs []metadata.Input) []metadata.Input {
	if len(inputs) == 0 {
		return []metadata.Input{{Topic: topic}}
	}
	return inputs
}

// input returns the input that is the Topic of s.
func (s Spec) input() metadata.Input {
	if at := slices.IndexFunc(s.Inputs, func(in metadata.Input) bool { return in.Topic == s.Topic }); at >= 0 {
		return s.Inputs[at]
	}
	return metadata.Input{Topic: s.Topic}
}

// configureJoin completes the stage that joins. The module gets the inputs as a setting.
func configureJoin(spec Spec, join step, s *pipeline.StageSpec) error {
	if len(spec.Inputs) != 2 {
		return errcode.New(errcode.InvalidPipeline, "%s: join runs only in a derivation with two inputs; declare exactly two", spec.Name)
	}
	var inputs []map[string]string
	for _, in := range spec.Inputs {
		input := map[string]string{"topic": in.Topic, "by": cmp.Or(in.Key, metadata.GroupByKey)}
		if join.keyValues && !spec.joinsKeyValues(join) {
			input["keys"] = "spellings"
		}
		inputs = append(inputs, input)
	}
	settings := map[string]json.RawMessage{}
	if len(s.Config) > 0 && json.Unmarshal(s.Config, &settings) != nil || settings == nil || settings["inputs"] != nil {
		return errcode.New(errcode.InvalidPipeline, `%s: the configuration of join must be an object without "inputs"`, spec.Name)
	}
	settings["inputs"], _ = json.Marshal(inputs) // only strings
	s.Config, _ = json.Marshal(settings)         // it was valid JSON
	s.PlainKeys, s.TimerBytes, s.Counters = true, copiedTimerBytes, account.JoinCounters
	return nil
}

type inputKey struct{}

// WithInput returns the context of a tail's run on the records of the input with an index.
func WithInput(ctx context.Context, index int) context.Context {
	if index == 0 { // the default, so that a derivation with one source allocates nothing
		return ctx
	}
	return context.WithValue(ctx, inputKey{}, index)
}

// setInputCodecs is setCodec for any derivation. Each input has its own subject, so a tail chooses a codec by WithInput.
func (l *Loader) setInputCodecs(ctx context.Context, spec Spec, all steps, index int, s *pipeline.StageSpec) {
	if !spec.Tail || len(spec.Inputs) == 0 {
		l.setCodec(ctx, spec, all.forInput(spec.input()), index, s)
		return
	}
	codecs := make([]func(context.Context) pipeline.Codec, len(spec.Inputs))
	for i, in := range spec.Inputs {
		one := *s
		spec.Topic = in.Topic
		l.setCodec(ctx, spec, all.forInput(in), index, &one)
		codecs[i] = anyCodec(one)
	}
	s.OptionalCodec = func(ctx context.Context) pipeline.Codec {
		if input, _ := ctx.Value(inputKey{}).(int); codecs[input] != nil {
			return codecs[input](ctx)
		}
		return nil
	}
}

// anyCodec returns the source of a stage's codecs. It and its results may be nil.
func anyCodec(s pipeline.StageSpec) func(context.Context) pipeline.Codec {
	if s.NewCodec != nil {
		return s.NewCodec
	}
	return s.OptionalCodec
}
