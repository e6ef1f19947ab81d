package preflight

import (
	"cmp"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// maxDestinations bounds the topics that the check of one stage looks at.
const maxDestinations = 64

// destination is what a stage's runs have sent to one topic, and the topic has accepted.
type destination struct {
	topic     string
	values    bool // a record had a value
	keyless   bool
	sharedKey bool // consecutive outputs of one input had the same key
}

// destination returns the entry of a topic. Topics beyond the limit are not remembered.
func (s *stage) destination(topic string) *destination {
	if i := slices.IndexFunc(s.destinations, func(d *destination) bool { return d.topic == topic }); i >= 0 {
		return s.destinations[i]
	}
	d := &destination{topic: topic}
	if len(s.destinations) < maxDestinations {
		s.destinations = append(s.destinations, d)
	}
	return d
}

// observe notes where the outputs of a run went.
func (s *stage) observe(run *admin.TrialRun) {
	s.records += len(run.Records)
	for name, count := range run.Notes.Metrics {
		s.counted[name] = s.counted[name] || count > 0
	}
	s.oversized = append(s.oversized, run.Oversized...)
	var previous *pipeline.Emitted
	note := func(e *pipeline.Emitted) {
		d := s.destination(cmp.Or(e.Topic, s.Output))
		// A write pipeline is not responsible for records that were produced without a key.
		asProduced := s.Place == abi.PlaceWrite && e.Topic == "" && run.Records[e.Source].Key == nil
		d.values, d.keyless = d.values || e.Value != nil, d.keyless || e.Key == nil && !asProduced
		if previous != nil && previous.Source == e.Source && previous.Topic == e.Topic && e.Key != nil {
			d.sharedKey = d.sharedKey || slices.Equal(previous.Key, e.Key) && !s.PlainOutputs
		}
		previous = e
	}
	for i := range run.Result.Own {
		if s.splits = s.splits || run.Result.Own[i].Extra; s.Last {
			note(&run.Result.Own[i])
		}
	}
	for i := range run.Result.Routed {
		if e := &run.Result.Routed[i]; run.Result.Outcome(e.Source) != pipeline.OutcomeDeadLettered {
			note(e)
		}
	}
}

// configuredRoutes returns the other topics that the configuration of a built-in plugin names.
func (s *stage) configuredRoutes() []string {
	return slices.DeleteFunc(slices.Clone(s.traits.Destinations), func(topic string) bool {
		return topic == s.Output || topic == s.Topic && s.Place == abi.PlaceView
	})
}

func (s *stage) checkDestinations(ctx context.Context) {
	for _, topic := range s.configuredRoutes() {
		if topic != s.Stage.DeadLetterTopic && !s.Stage.MayRoute(topic) {
			s.findings.add("the stage routes to topic %.255q, which is not among its routes; add it, which needs write permission on it", topic)
			continue
		}
		s.checkExists(ctx, topic)
		routed := s.input
		if s.Stage.Encode != "" && !s.PlainOutputs {
			routed = s.output()
		}
		s.checkSchemas(ctx, s.destination(topic), routed)
	}
	if s.Last {
		own := s.destination(s.Output)
		own.sharedKey = own.sharedKey || s.sharesKeys()
		if s.Place == abi.PlaceDerivation && s.Output != s.Topic || s.Stage.Encode != "" {
			s.checkSchemas(ctx, own, s.output())
		}
	}
	for _, d := range s.destinations {
		s.checkCompaction(ctx, d)
	}
	for _, topic := range s.oversized {
		if config, ok := s.check.config(ctx, topic); ok {
			s.findings.add("an output is too large for topic %q, whose max.message.bytes is %d; raise that limit, or write smaller records",
				topic, config.MaxMessageBytes)
		}
	}
	s.checkDeadLetters(ctx)
}

func (s *stage) checkExists(ctx context.Context, topic string) {
	if s.check.Modules.IsMissing(topic) && s.check.Caller.SeesTopic(ctx, topic) {
		s.findings.add("the stage routes to topic %.255q, which does not exist; create the topic, or correct its name", topic)
	}
}

// checkSchemas compares the format of outputs with the schemas that their topic requires, unless it has accepted one.
func (s *stage) checkSchemas(ctx context.Context, d *destination, out format) {
	config, _ := s.check.config(ctx, d.topic)
	if source, _ := s.check.config(ctx, s.Topic); config.KeySubject != "" && s.records == 0 &&
		(s.First && source.KeySubject == "" || s.traits.Is(builtin.SetsKeys)) {
		s.findings.add("topic %q requires a key schema of subject %q, but nothing gives the output's keys a schema; "+
			"require it of the source too and keep the keys, or write to a topic that requires none", d.topic, config.KeySubject)
	}
	subject := config.ValueSubject
	if subject == "" || d.values {
		return
	}
	accepts := func(id int) bool { return slices.Contains(s.check.schemas.id(ctx, id).subjects, subject) }
	switch {
	case out.plain && !out.framed:
		s.findings.add("topic %q requires a schema of subject %q, but the stage's output has none; "+
			"set encode=subject:%[2]s, or write to a topic that requires no schema", d.topic, subject)
	case len(out.current) == 0:
	case !s.check.Caller.SeesSubject(ctx, subject):
		s.check.gaps.add("could not compare the output with the schema of topic %q: the caller may not read it", d.topic)
	case !slices.ContainsFunc(out.current, accepts) && !s.check.schemas.failed:
		s.findings.add("topic %q requires a schema of subject %q, but the output has schema %d; "+
			"set encode=subject:%[2]s, or register that schema under the subject", d.topic, subject, out.current[0])
	}
}

func isCompacted(config metadata.TopicConfig) bool {
	return config.Cleanup == metadata.CleanupCompact || config.Cleanup == metadata.CleanupBoth
}

func (s *stage) checkCompaction(ctx context.Context, d *destination) {
	if config, _ := s.check.config(ctx, d.topic); !isCompacted(config) {
		return
	}
	if d.keyless && !s.totals {
		s.findings.add("topic %q is compacted, but outputs have no key; set one with the rekey plugin, or use cleanup.policy=delete", d.topic)
	}
	if d.sharedKey {
		s.findings.add("topic %q is compacted and keeps only the last of the parts of a record, which have the same key; "+
			"give each a key with the rekey plugin, or use cleanup.policy=delete", d.topic)
	}
}

func (s *stage) checkDeadLetters(ctx context.Context) {
	topic := s.Stage.DeadLetterTopic
	config, _ := s.check.config(ctx, topic)
	source, _ := s.check.config(ctx, s.Topic)
	if isCompacted(config) {
		s.findings.add("dead-letter topic %q is compacted and keeps only one letter per key; use cleanup.policy=delete", topic)
	}
	if config.ValueSubject != "" && config.ValueSubject != source.ValueSubject || config.KeySubject != "" && config.KeySubject != source.KeySubject {
		s.findings.add("dead-letter topic %q requires a schema that failed records may lack; choose a topic that requires none", topic)
	}
}
