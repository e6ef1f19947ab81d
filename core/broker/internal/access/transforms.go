package access

import (
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Transforms authorizes pipelines, views and derivations. They run without a caller, so everything that they can read
// and write is checked against the principal that configures them.
type Transforms struct{ *Guard }

// Pipeline authorizes a write pipeline, which sees the records of its topic. It returns spec with restricted routes.
func (t Transforms) Pipeline(ctx context.Context, topic string, spec api.PipelineSpec) (_ api.PipelineSpec, err error) {
	if err := t.ChangePipeline(ctx, topic); err != nil {
		return spec, err
	}
	if err := t.Allow(ctx, auth.Read, auth.Topic.Named(topic)); err != nil {
		return spec, err
	}
	own := metadata.DefaultDeadLetterTopic(abi.PlaceWrite, topic)
	if spec.Stages, err = t.routingStages(ctx, spec.Stages, own); err != nil || spec.Candidate == nil {
		return spec, err
	}
	spec.Candidate = new(*spec.Candidate)
	spec.Candidate.Stages, err = t.routingStages(ctx, spec.Candidate.Stages, own)
	return spec, err
}

// ChangePipeline requires alter and describe_configs. A client that edits a pipeline whose stages it cannot see would
// remove them.
func (t Transforms) ChangePipeline(ctx context.Context, topic string) error {
	if err := t.Allow(ctx, auth.Alter, auth.Pipeline.Named(topic)); err != nil {
		return err
	}
	return t.Allow(ctx, auth.DescribeConfigs, auth.Pipeline.Named(topic))
}

// View authorizes a view.
func (t Transforms) View(ctx context.Context, name string, spec api.ViewSpec) error {
	if err := t.Allow(ctx, auth.Alter, auth.View.Named(name)); err != nil {
		return err
	}
	if err := t.Allow(ctx, auth.Read, auth.Topic.Named(spec.Topic)); err != nil {
		return err
	}
	return t.Stages(ctx, spec.Stages)
}

// Derivation authorizes a derivation. It returns spec with restricted routes.
func (t Transforms) Derivation(ctx context.Context, name string, spec api.DerivationSpec) (_ api.DerivationSpec, err error) {
	if err := t.Allow(ctx, auth.Alter, auth.Derivation.Named(name)); err != nil {
		return spec, err
	}
	if err := t.copy(ctx, spec.Sources(), spec.Output); err != nil {
		return spec, err
	}
	spec.Stages, err = t.routingStages(ctx, spec.Stages, metadata.DefaultDeadLetterTopic(abi.PlaceDerivation, name))
	return spec, err
}

// AlterDerivation authorizes a change. A replay reads and writes records again, and a dead letter copies one.
func (t Transforms) AlterDerivation(ctx context.Context, name string, change api.DerivationChange) error {
	if err := t.Allow(ctx, auth.Alter, auth.Derivation.Named(name)); err != nil {
		return err
	}
	writesLetter := change.Skip != nil && change.Skip.DeadLetterTopic != ""
	if t.Off() || !writesLetter && change.StartFrom == "" {
		return nil
	}
	if err := t.Refresh(ctx); err != nil { // the sources and tables of a newer image would go unchecked
		return err
	}
	d := t.Image().Derivation(name)
	switch {
	case d == nil:
		return errcode.New(errcode.UnknownDerivation, "there is no derivation %q", name)
	case writesLetter:
		if err := t.derive(ctx, d, change.Skip.DeadLetterTopic); err != nil {
			return err
		}
		return t.DeadLetterTopic(ctx, change.Skip.DeadLetterTopic)
	}
	return t.derive(ctx, d, d.Output)
}

// derive authorizes the writing of what a derivation or its rebuild reads to a topic.
func (t Transforms) derive(ctx context.Context, d *metadata.Derivation, to string) error {
	for _, s := range slices.Concat(d.Stages, d.Latest().Stages) {
		if err := t.Tables(ctx, s.Tables); err != nil {
			return err
		}
	}
	return t.copy(ctx, d.Sources(), to)
}

func (t Transforms) copy(ctx context.Context, from []string, to string) error {
	for _, topic := range from {
		if err := t.Allow(ctx, auth.Read, auth.Topic.Named(topic)); err != nil {
			return err
		}
	}
	return t.Allow(ctx, auth.Write, auth.Topic.Named(to))
}

// Stages authorizes the modules, secrets and tables of stages.
func (t Transforms) Stages(ctx context.Context, stages []api.Stage) error {
	if t.Off() {
		return nil
	}
	for _, s := range stages {
		module, _, _ := strings.Cut(s.Module, "@")
		if err := t.Allow(ctx, auth.Read, auth.Module.Named(module)); err != nil {
			return err
		}
		for _, secret := range metadata.SecretRefs(s.Config) {
			if err := t.Allow(ctx, auth.Read, auth.Secret.Named(secret)); err != nil {
				return err
			}
		}
		if subject := metadata.NamedSubject(s.Encode); subject != "" {
			if err := t.AllowSubject(ctx, subject); err != nil {
				return err
			}
		}
		if err := t.Tables(ctx, s.Tables); err != nil {
			return err
		}
	}
	return nil
}

// DeadLetterTopic authorizes the writing of dead letters to a topic, and its creation if it does not exist.
func (t Transforms) DeadLetterTopic(ctx context.Context, name string) error {
	if err := t.Allow(ctx, auth.Write, auth.Topic.Named(name)); err != nil || t.Off() {
		return err
	}
	if t.Image().Topic(name) == nil {
		if err := t.Refresh(ctx); err != nil { // it may be new
			return err
		}
	}
	if t.Image().Topic(name) != nil {
		return nil
	}
	return t.Allow(ctx, auth.Create, auth.Topic.Named(name))
}

// Tables authorizes the lookup tables of a stage.
func (t Transforms) Tables(ctx context.Context, names []string) error {
	for _, name := range names {
		if err := t.Allow(ctx, auth.Read, auth.Topic.Named(name)); err != nil {
			return err
		}
	}
	return nil
}

// Destination authorizes a dry run with encode=destination, whose errors reveal the schema that the topic requires.
func (t Transforms) Destination(ctx context.Context, encode, topic string) error {
	if metadata.EncodeFormat(encode) != metadata.EncodeDestination {
		return nil
	}
	if err := t.Allow(ctx, auth.Describe, auth.Topic.Named(topic)); err != nil {
		return err
	}
	stage := metadata.Stage{Encode: encode}
	subject, err := stage.OutputSubject(t.Image(), abi.PlaceWrite, topic)
	if err != nil {
		return err
	}
	return t.AllowSubject(ctx, subject)
}

// routingStages is Stages for stages that can route. Those without routes get the topics that the caller may write.
// own is the default dead-letter topic of the resource, which needs no permission.
func (t Transforms) routingStages(ctx context.Context, stages []api.Stage, own string) (_ []api.Stage, err error) {
	if err := t.Stages(ctx, stages); err != nil || t.Off() {
		return stages, err
	}
	stages = slices.Clone(stages)
	for n, s := range stages {
		if s.DeadLetterTopic != "" && s.DeadLetterTopic != own {
			if err := t.DeadLetterTopic(ctx, s.DeadLetterTopic); err != nil {
				return nil, err
			}
		}
		if s.Routes == nil {
			if stages[n].Routes, err = t.defaultRoutes(ctx, s.Module); err != nil {
				return nil, err
			}
		}
		for _, route := range s.Routes {
			if err := t.route(ctx, route); err != nil {
				return nil, err
			}
		}
	}
	return stages, nil
}

// defaultRoutes returns the routes of a stage that lists none, and audits a restriction. The log mode restricts nothing.
func (t Transforms) defaultRoutes(ctx context.Context, module string) ([]string, error) {
	id := request.IdentityOf(ctx)
	if id == nil {
		return nil, nil // only in log mode, which has reported the request already
	}
	routes, err := t.writable(id)
	if routes != nil {
		request.LogRefusal(ctx, t.Logger, "stage may route only to the topics that its author may write",
			"module", clip(module), "routes", routes, "enforced", t.enforces())
	}
	if !t.enforces() {
		return nil, nil
	}
	return routes, err
}

func (t Transforms) route(ctx context.Context, route string) error {
	prefix, prefixed := strings.CutSuffix(route, "*")
	if !prefixed {
		return t.Allow(ctx, auth.Write, auth.Topic.Named(route))
	}
	return t.require(ctx, auth.Write, auth.Topic.Named(route), t.enforces(), func(id *auth.Identity) bool {
		return t.Policy().Covers(id, auth.Write, auth.Topic, prefix)
	})
}

// writable returns the topics that id may write, as routes; nil for all. Of a prefix that is partly denied, it returns
// the existing topics.
func (t Transforms) writable(id *auth.Identity) ([]string, error) {
	policy := t.Policy()
	if policy.Covers(id, auth.Write, auth.Topic, "") {
		return nil, nil
	}
	names, prefixes := policy.Grants(id, auth.Write, auth.Topic)
	routes := []string{}
	for _, prefix := range prefixes[:min(len(prefixes), metadata.MaxRoutes+1)] {
		if policy.Covers(id, auth.Write, auth.Topic, prefix) {
			routes = append(routes, prefix+"*")
			continue
		}
		for _, topic := range t.Image().Topics() {
			if strings.HasPrefix(topic.Name, prefix) {
				names = append(names, topic.Name)
			}
		}
	}
	routes = append(routes, slices.DeleteFunc(names, func(name string) bool {
		return !t.allows(id, auth.Write, auth.Topic.Named(name))
	})...)
	if len(routes) > metadata.MaxRoutes || len(prefixes) > metadata.MaxRoutes {
		return nil, errcode.New(errcode.InvalidPipeline,
			"%s has write permissions on more than %d topics or prefixes; list the routes of each stage",
			id.Principal, metadata.MaxRoutes)
	}
	return routes, nil
}
