package preflight

import (
	"context"
	"strings"

	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
)

// stage is the check of one stage.
type stage struct {
	*admin.Trial
	check      *check
	traits     *builtin.Traits
	input      format
	afterJoin  bool
	totals     bool // its outputs are totals, which get a key in a compacted topic
	afterSplit bool // its input has several records with the key of one source record

	// What the runs have shown.
	records      int
	fields       *schema.FieldTree // of the input, if the check observes them
	counted      map[string]bool   // the metrics that the module has raised
	splits       bool              // a record became several
	destinations []*destination
	oversized    []string
	faults       []fault

	findings findings
}

func (k *check) newStage(ctx context.Context, trial *admin.Trial, input format) *stage {
	plugin, _ := k.Modules.Loader.Builtin(ctx, trial.SHA256) // a draft that is not stored is no built-in plugin
	return &stage{Trial: trial, check: k, traits: builtin.Describe(plugin, trial.Stage.Config), input: input, counted: map[string]bool{}}
}

// examineInput compares the stage's settings with the values that it gets.
func (s *stage) examineInput(ctx context.Context, records []record.Record) {
	s.checkDecoding()
	s.checkPaths(ctx)
	s.checkDeclared(ctx, records)
}

// examineOutput compares the stage's settings, and what its runs have shown, with its destinations.
func (s *stage) examineOutput(ctx context.Context) {
	if s.Place == abi.PlaceView {
		s.checkView()
	} else {
		s.checkDestinations(ctx)
	}
}

func (s *stage) checkDecoding() {
	switch {
	case s.Stage.Encode != "" || s.traits.Is(builtin.Joins): // it takes values with and without a schema
	case s.input.framed && s.traits.Envelopes != nil:
		s.findings.add("the stage replaces a value by a part of it, which does not fit its schema; set encode=json or encode=subject:NAME")
	case !s.Stage.Decode && s.input.framed && s.ReadsValue && !s.traits.IgnoresValues:
		s.findings.add("the values have a registered schema, but the stage does not decode them and gets binary data; %s",
			s.decodingRemedy("set decode=true"))
	case s.Stage.Decode && s.input.plain && !s.input.assumed && !s.input.framed:
		s.findings.add("the stage has decode=true, but the values have no registered schema; %s",
			s.decodingRemedy("remove decode=true, or produce with a schema registry serializer"))
	}
}

// decodingRemedy returns the remedy for values of one format, unless the stage also gets values of the other. decode=true fails on
// a value without a schema.
func (s *stage) decodingRemedy(forOneFormat string) string {
	if s.check.mixedInputs && !s.afterJoin || s.input.framed && s.input.plain {
		return "set encode=json and no decode, because only some of the stage's values have a schema"
	}
	return forOneFormat
}

// output is the expected format of the values that the stage leaves in the topic.
func (s *stage) output() format {
	switch {
	case s.Stage.SchemaID != 0:
		return format{framed: true, current: []int{s.Stage.SchemaID}}
	case s.Stage.Encode != "" && !s.Stage.EncodesJSON(): // a dry run without a schema id
		return format{framed: true}
	case s.PlainOutputs || s.Stage.EncodesJSON():
		return format{plain: true}
	case s.Stage.Decode || !s.traits.Is(builtin.Unknown) || !s.ReadsValue:
		return s.input
	case s.input.plain && !s.input.framed:
		return format{plain: true, assumed: true}
	}
	return format{} // the module may convert the values itself
}

// sharesKeys reports whether a built-in split has given several outputs the same key.
func (s *stage) sharesKeys() bool {
	return s.traits.Is(builtin.Splits) || s.afterSplit && !s.traits.Is(builtin.Unknown|builtin.SetsKeys) && !s.PlainOutputs
}

func (s *stage) checkView() {
	if s.traits.Is(builtin.Splits) || s.splits {
		s.findings.add("the stage splits records, but a view returns only the first part of each; use a derivation")
	}
	if routes := s.configuredRoutes(); len(routes) > 0 {
		s.findings.add("the stage routes to %s, but a view cannot route; use a write pipeline or a derivation",
			clip(strings.Join(routes, ", ")))
	}
}
