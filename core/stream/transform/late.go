package transform

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
)

// FillTimeDefaults completes the windows and joins among the stages of a derivation, in place. Those without a "grace" get a
// metadata.Stage.DefaultGrace. Those that do not say what becomes of a late record get the dead-letter topic own. If
// output is a table, fixed windows get a DefaultKeep. It may be empty.
func (l *Loader) FillTimeDefaults(ctx context.Context, source, output string, stages []metadata.Stage, own string) error {
	image := l.Image()
	resolved, err := image.ResolveStages(abi.PlaceDerivation, source, stages)
	if err != nil {
		return err
	}
	all, err := l.describeAll(ctx, image, resolved)
	keep := keepFor(image.Topic(source), image.Topic(output))
	for i := range all {
		all[i].fillTimeDefaults(&stages[i], own)
		if keep != "" && all.mayKeep(i) {
			stages[i].DefaultKeep = keep
		}
	}
	return err
}

func (s step) fillTimeDefaults(stage *metadata.Stage, own string) {
	stage.DefaultGrace = cmp.Or(s.stored.SuggestedGrace, stage.DefaultGrace)
	switch {
	case stage.OnError == abi.OnErrorDeadLetter:
	case s.LateUnset && stage.OnError != abi.OnErrorDrop:
		stage.DeadLetterTopic = cmp.Or(stage.DeadLetterTopic, own)
	case stage.DeadLetterTopic == own: // the client has copied it from an earlier version
		stage.DeadLetterTopic = ""
	}
}

// grace returns the grace period of a window or join in ms.
func (s step) grace() int64 {
	if s.KeepsWindows {
		return 0
	}
	return builtin.Milliseconds(cmp.Or(s.Grace, s.DefaultGrace))
}

// withDefaultGrace returns the configuration that the module of a stage gets.
func (s step) withDefaultGrace(config json.RawMessage) json.RawMessage {
	if s.DefaultGrace == "" || s.KeepsWindows {
		return config
	}
	return withSetting(config, "grace", s.DefaultGrace)
}

// withSetting adds a setting to a compact configuration. Encoding the others again would escape characters that a plugin compares
// as text.
func withSetting(config json.RawMessage, name string, value any) json.RawMessage {
	added, _ := json.Marshal(map[string]any{name: value})
	switch members, isObject := bytes.CutPrefix(config, []byte("{")); {
	case len(config) == 0 || string(members) == "}":
		return added
	case isObject:
		return slices.Concat(added[:len(added)-1], []byte(","), members)
	}
	return config // the plugin refuses it
}
