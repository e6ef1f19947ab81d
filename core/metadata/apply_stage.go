package metadata

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/abi"
)

// ResolveStages checks stages as a user writes them and fills in the module versions and policies that
// are left out. Topic is the one whose records the stages get. The caller owns the result. The error is
// an *errcode.Error whose field "stage" is the stage's index.
func (i *Image) ResolveStages(place abi.Place, topic string, stages []Stage) ([]Stage, error) {
	if len(stages) == 0 {
		return nil, errcode.New(errcode.InvalidPipeline, "there are no stages: specify at least one module")
	}
	if len(stages) > abi.MaxStages {
		return nil, errcode.New(errcode.InvalidPipeline, "there are %d stages, the limit is %d", len(stages), abi.MaxStages)
	}
	out := make([]Stage, len(stages))
	for n, s := range stages {
		resolved, err := i.resolveStage(place, topic, s)
		if err == nil {
			err = checkStageID(place, s.ID, out[:n])
		}
		if err == nil {
			err = Tables{i}.checkStage(place, resolved, out[:n])
		}
		if err != nil {
			return nil, inStage(n, err)
		}
		out[n] = resolved
	}
	return out, nil
}

// inStage adds the index of a stage to an error.
func inStage(n int, err error) error {
	e := errcode.From(err)
	told := errcode.Error{Code: e.Code, Detail: "stage " + strconv.Itoa(n) + ": " + e.Detail, Fields: e.Fields, Cause: e.Cause}
	return told.With("stage", n)
}

// ResolvePipeline is ResolveStages for a topic's write pipeline and its candidate, which may be nil. Beside one there may be
// no stages.
func (i *Image) ResolvePipeline(topic string, stages []Stage, c *Candidate) (_ []Stage, candidate *Candidate, err error) {
	if len(stages) == 0 && c != nil {
		stages = []Stage{}
	} else if stages, err = i.ResolveStages(abi.PlaceWrite, topic, stages); err != nil {
		return nil, nil, err
	}
	if c == nil {
		return stages, nil, nil
	}
	candidate = &Candidate{Percent: c.Percent, Partitions: slices.Compact(slices.Sorted(slices.Values(c.Partitions)))}
	if candidate.Stages, err = i.ResolveStages(abi.PlaceWrite, topic, c.Stages); err != nil {
		return nil, nil, errcode.From(err).Reword("candidate: %w", err)
	}
	switch n := i.topics.Get(topic).Partitions; {
	case c.Percent < 0 || c.Percent > 100:
		return nil, nil, errcode.New(errcode.InvalidPipeline, "candidate: percent must be from 0 to 100, not %d", c.Percent)
	case c.Percent > 0 && len(c.Partitions) > 0:
		return nil, nil, errcode.New(errcode.InvalidPipeline, "candidate: give it a percentage of the records or partitions, not both")
	case len(c.Partitions) > 0 && (candidate.Partitions[0] < 0 || candidate.Partitions[len(candidate.Partitions)-1] >= n):
		return nil, nil, errcode.New(errcode.InvalidPipeline, "candidate: topic %s has the partitions 0 to %d, not all of %d", topic, n-1, candidate.Partitions)
	}
	return stages, candidate, nil
}

func (i *Image) resolveStage(place abi.Place, topic string, s Stage) (Stage, error) {
	name, version, err := ParseModuleRef(s.Module)
	if err != nil {
		return Stage{}, err
	}
	if version != 0 && s.Version != 0 && version != s.Version {
		return Stage{}, errcode.New(errcode.InvalidPipeline, "it specifies both module %s and version %d: specify only one version", s.Module, s.Version)
	}
	m, err := i.mustModule(name, max(version, s.Version))
	if err != nil {
		return Stage{}, err
	}
	s.Module, s.Version, s.StateName = m.Name, m.Version, ""
	if s.Config, err = canonicalConfig(s.Config); err != nil {
		return Stage{}, err
	}
	// The bounds below are those of the first version of the commands: what a log holds is applied again, so
	// they can never become narrower.
	if mem := s.Limits.MemoryBytes; mem != 0 && (mem < abi.PageSize || mem > abi.AddressableBytes) {
		return Stage{}, errcode.New(errcode.InvalidPipeline, "memory_bytes must be from %d to %d, not %d", abi.PageSize, int64(abi.AddressableBytes), mem)
	}
	for _, fuel := range []int64{s.Limits.FuelPerRecord, s.Limits.FuelPerBatch} {
		if fuel != 0 && (fuel < abi.LeastFuel || fuel > abi.MostFuel) {
			return Stage{}, errcode.New(errcode.InvalidPipeline, "fuel_per_record and fuel_per_batch must be from %d to %d, not %d", abi.LeastFuel, int64(abi.MostFuel), fuel)
		}
	}
	s.Capabilities = slices.Clone(s.Capabilities) // an empty list stays one
	slices.Sort(s.Capabilities)
	s.Capabilities = slices.Compact(s.Capabilities)
	if s.Routes, err = resolveRoutes(s.Routes); err != nil {
		return Stage{}, err
	}
	if err := checkEncoding(place, &s); err != nil {
		return Stage{}, err
	}
	if s.KeepsKeys && place != abi.PlaceDerivation {
		return Stage{}, errcode.New(errcode.InvalidPipeline, "keeps_keys applies only to the stages of a derivation; remove it")
	}
	s.Tables = slices.Compact(slices.Sorted(slices.Values(s.Tables)))
	s.Secrets = append([]string(nil), s.Secrets...)
	if err := i.Access().checkSecrets(s); err != nil {
		return Stage{}, err
	}
	if s.OnError, err = i.resolvePolicy(place, topic, s); err != nil {
		return Stage{}, err
	}
	return s, nil
}

func (i *Image) resolvePolicy(place abi.Place, topic string, s Stage) (abi.OnError, error) {
	policy, err := place.Policy(s.OnError, s.DeadLetterTopic)
	switch {
	case err != nil:
		return "", errcode.New(errcode.InvalidPipeline, "%w", err)
	case s.DeadLetterTopic == "":
		return policy, nil
	case s.DeadLetterTopic == topic:
		return "", errcode.New(errcode.InvalidPipeline, "the dead-letter topic cannot be %s itself: failed records would pass through the same stage again", topic)
	case i.topics.Get(s.DeadLetterTopic) == nil && i.views.Get(s.DeadLetterTopic) == nil: // the command may create it
		return policy, i.checkNewName("dead-letter topic", s.DeadLetterTopic)
	}
	return policy, writable(i.mustTopic(s.DeadLetterTopic))
}

// canonicalConfig is a stage's configuration without insignificant space, so that the same configuration
// has the same bytes. null is the same as no configuration.
func canonicalConfig(config json.RawMessage) (json.RawMessage, error) {
	if len(config) == 0 {
		return nil, nil
	}
	if len(config) > abi.MaxWrittenConfigBytes {
		return nil, errcode.New(errcode.InvalidPipeline, "its config is %d bytes, the limit is %d", len(config), abi.MaxWrittenConfigBytes)
	}
	var buf bytes.Buffer
	if err := json.Compact(&buf, config); err != nil {
		return nil, errcode.New(errcode.InvalidPipeline, "its config is not JSON: %w", err)
	}
	if !utf8.Valid(buf.Bytes()) {
		return nil, errcode.New(errcode.InvalidPipeline, "its config is not UTF-8")
	}
	if buf.String() == "null" {
		return nil, nil
	}
	return buf.Bytes(), nil
}

func (c SetPipeline) apply(next *Image, at time.Time) (Result, error) {
	t, err := next.mustTopic(c.Topic)
	if err == nil && t.Restoring == "" && !c.Standby { // a restored topic needs its pipeline before it opens
		err = RefuseLinked(t)
	}
	if err != nil {
		return Result{}, err
	}
	old := next.pipelines.Get(c.Topic)
	if _, err := next.ExpectPipeline(c.Topic, c.Expected); err != nil {
		return Result{}, err
	}
	stages, candidate, err := next.ResolvePipeline(c.Topic, c.Stages, c.Candidate)
	if err == nil {
		err = c.NewTopics.provide(next, stages, at)
	}
	if err == nil && candidate != nil {
		err = c.NewTopics.provide(next, candidate.Stages, at)
	}
	if err != nil {
		return Result{}, err
	}
	all := old != nil && old.AllWrites
	if c.AllWrites != nil {
		all = *c.AllWrites
	}
	if old != nil && SameStages(old.Stages, stages) && reflect.DeepEqual(old.Candidate, candidate) && old.AllWrites == all {
		return Result{Pipeline: old}, nil
	}
	p := &Pipeline{
		Topic: c.Topic, Version: next.count(countPipeline, c.Topic), Stages: stages, UpdatedAt: at, Candidate: candidate,
		AllWrites: all, RoutesNoted: next.agreed >= FlowVersion,
	}
	if old != nil {
		p.Routed, p.RoutesNoted = old.Routed, old.RoutesNoted
	}
	next.pipelines = next.pipelines.With(c.Topic, p)
	if c.Retire && old != nil {
		next.retirePipeline(old)
	}
	return Result{Changed: true, Created: old == nil, Pipeline: p}, nil
}

func (c DeletePipeline) apply(next *Image, _ time.Time) (Result, error) {
	if _, err := next.mustTopic(c.Topic); err != nil {
		return Result{}, err
	}
	old := next.pipelines.Get(c.Topic)
	if _, err := next.ExpectPipeline(c.Topic, c.Expected); err != nil {
		return Result{}, err
	}
	if old == nil {
		return Result{}, errcode.New(errcode.NotFound, "topic %s has no pipeline", c.Topic)
	}
	next.pipelines = next.pipelines.Without(c.Topic)
	if c.Retire {
		next.retirePipeline(old)
	}
	return Result{Changed: true, Pipeline: old}, nil
}

// MaxRetiredPipelines is how many replaced versions of a topic's write pipeline are kept, for the retries of
// batches that they have routed in part. They do not keep modules from being deleted.
const MaxRetiredPipelines = 8

func (i *Image) retirePipeline(p *Pipeline) {
	retired := Revision{Version: p.Version, Stages: p.Stages, AllWrites: p.AllWrites}
	if p.Candidate.TakesRecords() {
		retired.Candidate = p.Candidate
	}
	list := append(slices.Clone(i.retired.Get(p.Topic)), retired)
	if len(list) > MaxRetiredPipelines {
		list = withoutOldest(list)
	}
	i.retired = i.retired.With(p.Topic, list)
}

// withoutOldest removes the oldest version, or the second when that leaves nothing else to return to: a pipeline that has had
// many candidates must not forget the stages before its own.
func withoutOldest(list []Revision) []Revision {
	other := func(r Revision) bool { return !SameStages(r.Stages, list[1].Stages) }
	if !other(list[0]) || slices.ContainsFunc(list[2:], other) {
		return list[1:]
	}
	return slices.Delete(list, 1, 2)
}

// ExpectPipeline returns the version of a topic's write pipeline, 0 for none, and VERSION_CONFLICT if another is expected;
// nil takes any.
func (i *Image) ExpectPipeline(topic string, expected *uint64) (version uint64, err error) {
	if p := i.pipelines.Get(topic); p != nil {
		version = p.Version
	}
	return version, expectVersion("the pipeline of topic "+topic, expected, version)
}

// SameStages reports whether two lists of resolved stages mean the same.
func SameStages(a, b []Stage) bool {
	return slices.EqualFunc(a, b, func(a, b Stage) bool { return reflect.DeepEqual(a, b) })
}
