package access

import (
	"context"
	"iter"
	"regexp"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// Connectors authorizes links, sinks and sources. A connector runs with the permissions of the caller that stored it,
// for as long as that caller keeps them.
type Connectors struct{ *Guard }

// Creator returns the caller as the creator of a connector.
func (r Connectors) Creator(ctx context.Context) metadata.Creator {
	id := request.IdentityOf(ctx)
	if id == nil || r.Off() {
		return metadata.Creator{Principal: auth.Anonymous}
	}
	return metadata.Creator{Principal: id.Principal, Groups: id.Groups, Former: id.Former}
}

// IdentityOf returns the identity of a connector's creator; nil if it had no credentials or was deleted.
func IdentityOf(c *metadata.Connector) *auth.Identity {
	if c.Creator.Principal == auth.Anonymous || c.Creator.Deleted {
		return nil
	}
	return &auth.Identity{Principal: c.Creator.Principal, Groups: c.Creator.Groups, Former: c.Creator.Former}
}

// needs yields the permissions that storing and running a connector need. Read on every secret is needed for any
// change, because a new address would receive the secret.
func needs(c *metadata.Connector) iter.Seq2[auth.Operation, auth.Resource] {
	return func(yield func(auth.Operation, auth.Resource) bool) {
		each := func(op auth.Operation, t auth.Type, names ...string) bool {
			return !slices.ContainsFunc(names, func(name string) bool { return !yield(op, t.Named(name)) })
		}
		_ = each(auth.Alter, auth.Type(c.Kind), c.Name) && each(auth.Read, source, c.Reads...) &&
			each(auth.Write, auth.Topic, c.Writes...) && each(auth.Read, auth.Secret, c.Secrets...)
	}
}

// Put authorizes the caller to store a connector.
func (r Connectors) Put(ctx context.Context, c *metadata.Connector) (err error) {
	for op, resource := range needs(c) {
		if resource.Type == source {
			err = r.AllowSource(ctx, op, resource.Name)
		} else {
			err = r.Allow(ctx, op, resource)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// CheckCreator returns CONNECTOR_STOPPED unless the creator of a connector could still store it.
func (r Connectors) CheckCreator(c *metadata.Connector) error {
	if !r.enforces() && !c.Creator.Deleted {
		return nil
	}
	const remedy = "store it again as a principal that has the permissions"
	id := IdentityOf(c)
	switch {
	case c.Creator.Deleted:
		return errcode.New(errcode.ConnectorStopped, "%s cannot run because its creator %s was deleted; %s", c, c.Creator.Principal, remedy)
	case id == nil:
		return errcode.New(errcode.ConnectorStopped, "%s cannot run because it was created without credentials; %s", c, remedy)
	}
	for op, resource := range needs(c) {
		if !r.grants(id, op, resource) {
			return errcode.New(errcode.ConnectorStopped, "%s cannot run because its creator %s lacks the permission %s on %v; grant it, or %s",
				c, id.Principal, op, resource, remedy)
		}
	}
	return nil
}

// AllowCreator requires a further permission of the creator of a connector.
func (r Connectors) AllowCreator(c *metadata.Connector, op auth.Operation, resource auth.Resource) error {
	if !r.enforces() {
		return nil
	}
	if id := IdentityOf(c); id != nil && r.grants(id, op, resource) {
		return nil
	}
	return errcode.New(denialCode(resource.Type), "%s, the creator of %s, lacks the permission %s on %v", c.Creator.Principal, c, op, resource)
}

func (r Connectors) grants(id *auth.Identity, op auth.Operation, resource auth.Resource) bool {
	if resource.Type == source {
		return r.allowsSource(id, op, resource.Name)
	}
	return r.allows(id, op, resource)
}

// Sight is what a caller may see of a connector that it may describe.
type Sight struct {
	Spec bool // the definition
	// Details are errors and other text from a remote system. They can quote records, so they also need read on
	// everything that the connector reads, and the permissions for the messages of the topics that it writes.
	Details bool
	Topic   func(name string) bool // reports whether the caller may describe a topic or view
	Group   func(name string) bool // likewise for a consumer group

	writes        []string
	hidesPipeline func(topic string) bool
}

// Text returns a message, or a replacement if the caller may not see it.
func (s Sight) Text(message string) string {
	hide(&message, s.Details && !s.quotesHiddenPipeline(message))
	return message
}

// quotedPipeline finds the write pipelines that an error names. Without a topic, it is that of the connector's topic.
var quotedPipeline = regexp.MustCompile(`pipeline of topic "([^"]+)"|write pipeline`)

// quotesHiddenPipeline covers the pipelines that Details does not: those that a route has reached, and deleted ones.
// It reads the text, because the metadata and other brokers keep nothing else of an error.
func (s Sight) quotesHiddenPipeline(message string) bool {
	return slices.ContainsFunc(quotedPipeline.FindAllStringSubmatch(message, -1), func(match []string) bool {
		if topic := match[1]; topic != "" {
			return s.hidesPipeline(topic)
		}
		return slices.ContainsFunc(s.writes, s.hidesPipeline)
	})
}

// Sight returns what the caller may see of a connector.
func (r Connectors) Sight(ctx context.Context, c *metadata.Connector) Sight {
	s := Sight{
		Spec:  r.Permits(ctx, auth.DescribeConfigs, auth.Type(c.Kind).Named(c.Name)),
		Topic: func(name string) bool { return r.Permits(ctx, auth.Describe, source.Named(name)) },
		Group: func(name string) bool { return r.Permits(ctx, auth.Describe, auth.Group.Named(name)) },

		writes:        c.Writes,
		hidesPipeline: func(topic string) bool { return !Redactor(r).seesPipelineMessages(ctx, topic) },
	}
	s.Details = s.Spec && !slices.ContainsFunc(c.Reads, func(name string) bool { return !r.Permits(ctx, auth.Read, source.Named(name)) }) &&
		!slices.ContainsFunc(c.Writes, func(topic string) bool { return !r.seesRefusals(ctx, topic) })
	return s
}

// seesRefusals reports whether the caller may see why a topic refuses records. Pipelines and schemas quote them.
func (r Connectors) seesRefusals(ctx context.Context, topic string) bool {
	if r.Image().Pipeline(topic) != nil {
		return Redactor(r).seesPipelineMessages(ctx, topic)
	}
	t := r.Catalog.Table().Topics.Get(topic)
	if t == nil {
		return true
	}
	config := t.Now().Config
	return config.KeySubject == "" && config.ValueSubject == "" || Visibility(r).SeesRecords(ctx, topic)
}
