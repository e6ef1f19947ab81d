// Package preflight checks the stages of a pipeline, view or derivation before they are set. It compares them with the
// schemas and settings of their topics, and dry-runs them on recent records. It changes nothing, and its findings
// are neither stored nor logged, because they can quote records. Findings are warnings; a mistake refuses the change.
package preflight

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// maxFindings bounds the findings of one stage.
const maxFindings = 16

// Limits bound the duration of a check.
type Limits struct {
	Sample   time.Duration // to read the sample
	Check    time.Duration // for everything after that
	Registry time.Duration // for one request to the schema registry
}

// DefaultLimits are the limits of a broker.
var DefaultLimits = Limits{Sample: 2 * time.Second, Check: 3 * time.Second, Registry: time.Second}

// Caller tells what the caller of a context may see.
type Caller interface {
	SeesAll(ctx context.Context) bool
	SeesRecords(ctx context.Context, topic string) bool
	SeesTopic(ctx context.Context, topic string) bool
	SeesSubject(ctx context.Context, subject string) bool
	SeesStages(ctx context.Context, n flow.Node) bool
}

// Checker checks stages. It is safe for concurrent use.
type Checker struct {
	Modules  *admin.Modules
	Reader   *fetch.Reader
	Image    func() *metadata.Image
	Registry func(context.Context, *registry.Request) (*registry.Answer, error)
	Memory   *catalog.Guests    // for samples
	Schemas  *admission.Schemas // for compiling schemas
	Caller   Caller
	Limits   Limits
}

type strictKey struct{}

// Strict returns a context in which a check with findings refuses the change.
func Strict(ctx context.Context) context.Context { return context.WithValue(ctx, strictKey{}, true) }

// Report receives the findings of one request.
type Report struct{ findings []string }

// Before returns the findings, followed by other warnings.
func (r *Report) Before(warnings []string) []string { return slices.Concat(r.findings, warnings) }

// Open returns a context in which stages are checked before they are set, and the report of that check.
func (c *Checker) Open(ctx context.Context) (context.Context, *Report) {
	report := new(Report)
	return admin.WithReviewer(ctx, func(ctx context.Context, spec transform.Spec) error {
		report.findings = c.checkInputs(ctx, spec)
		if len(report.findings) == 0 || ctx.Value(strictKey{}) == nil {
			return nil
		}
		// Traces record an error's detail, but not its fields.
		return errcode.New(errcode.InvalidPipeline,
			"the check of the stages has warnings, so nothing was changed; resolve them, or retry without strict").
			With("warnings", report.findings)
	}), report
}

// Inspect implements admin.DryRunChecks.Inspect.
func (c *Checker) Inspect(ctx context.Context, trial *admin.Trial, run *admin.TrialRun) []string {
	ctx, cancel := context.WithTimeout(ctx, c.Limits.Check)
	defer cancel()
	k := c.begin(trial.Topic)
	var declared format
	if active := c.Image().Pipeline(trial.Topic); trial.First && (active == nil || !convertsInput(trial.Place, active.Stages)) {
		declared = k.declaredFormat(ctx, run.Records)
	}
	s := k.newStage(ctx, trial, k.formatOf(ctx, run.Records, declared))
	s.examineInput(ctx, run.Records)
	s.observe(run)
	s.examineOutput(ctx)
	return slices.Concat(s.findings, k.gaps)
}

// check is the state of one request.
type check struct {
	*Checker
	topic   string // the source
	schemas schemas
	gaps    findings // what could not be checked
	// observes makes a dry run note the fields of each stage's input.
	observes bool
	// mixedInputs means that only some inputs of the derivation have a schema.
	mixedInputs bool
}

func (c *Checker) begin(topic string) *check {
	k := &check{Checker: c, topic: topic}
	k.schemas = schemas{check: k, byID: map[int]*registered{}, bySubject: map[string]*subject{}}
	return k
}

// checkInputs runs a check for each source.
func (c *Checker) checkInputs(ctx context.Context, spec transform.Spec) (found []string) {
	if len(spec.Inputs) == 0 {
		return c.begin(spec.Topic).run(ctx, spec)
	}
	mixed := c.mixesFormats(ctx, spec.Inputs)
	for _, in := range spec.Inputs {
		k := c.begin(in.Topic)
		spec.Topic, k.mixedInputs = in.Topic, mixed
		for _, text := range k.run(ctx, spec) {
			found = append(found, "input "+in.Topic+": "+text)
		}
	}
	return found
}

// mixesFormats reports whether some inputs have a schema, and others are not known to have one.
func (c *Checker) mixesFormats(ctx context.Context, inputs []metadata.Input) bool {
	ctx, cancel := context.WithTimeout(ctx, c.Limits.Sample)
	defer cancel()
	var framed, plain bool
	for _, in := range inputs {
		k := c.begin(in.Topic)
		sample, release := k.readSample(ctx, abi.PlaceDerivation)
		records := recordsOf(sample)
		f := k.formatOf(ctx, records, k.declaredFormat(ctx, records))
		release()
		framed, plain = framed || f.framed, plain || f.plain || !f.framed
	}
	return framed && plain
}

func (k *check) run(ctx context.Context, spec transform.Spec) (found []string) {
	sample, release := k.readSample(ctx, spec.Place)
	defer release()
	ctx, cancel := context.WithTimeout(ctx, k.Limits.Check)
	defer cancel()
	if spec.Candidate == nil || !k.isActive(spec) { // findings about the active stages must not block their replacement
		found = k.checkStages(ctx, spec, sample, "stage")
	}
	if spec.Candidate != nil {
		spec.Stages = spec.Candidate.Stages
		found = append(found, k.checkStages(ctx, spec, sample, "candidate stage")...)
	}
	return append(found, k.gaps...)
}

// isActive reports whether the stages of spec are those of the topic's write pipeline.
func (k *check) isActive(spec transform.Spec) bool {
	image := k.Image()
	stages, err := image.ResolveStages(spec.Place, spec.Topic, spec.Stages)
	active := image.Pipeline(spec.Topic)
	return err == nil && active != nil && metadata.SameStages(active.Stages, stages)
}

// config returns the settings of a topic, if it exists and the caller may describe it.
func (k *check) config(ctx context.Context, topic string) (_ metadata.TopicConfig, ok bool) {
	t := k.Image().Topic(topic)
	if t == nil || catalog.RefuseInternal(topic) != nil || !k.Caller.SeesTopic(ctx, topic) {
		return metadata.TopicConfig{}, false
	}
	config, err := metadata.ParseExtendedConfig(t.Config)
	return config, err == nil
}

// findings is a bounded list without duplicates.
type findings []string

func (f *findings) add(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); len(*f) < maxFindings && !slices.Contains(*f, text) {
		*f = append(*f, text)
	}
}
