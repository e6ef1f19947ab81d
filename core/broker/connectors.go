package broker

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

// CheckAllowAWSIdentity validates Options.AllowAWSIdentity.
func CheckAllowAWSIdentity(entries []string) error {
	_, err := awsauth.NewGrant(entries, nil)
	return err
}

// OutboundSettings are the allow list and the proxy of links and sinks.
type OutboundSettings = outbound.Settings

// ConfigureOutbound replaces this broker's settings, and closes the connections that they do not permit.
func (c Connectors) ConfigureOutbound(s OutboundSettings) error {
	return c.Broker.connectors.Outbound.Configure(s)
}

func (a *assembly) composeConnectors() {
	a.connectors = connectors.NewService(&connectors.Service{
		ID: a.id, Peers: a.member.Peers, Meta: a.meta, Fresh: a.fresh, Changes: a.changes,
		Rules: access.Connectors{Guard: a.guard}, Outbound: a.outbound, Keys: a.opts.SecretKeys, Logger: a.logger,
	})
	a.composeSinks()
	a.composeSources()
	a.composeLinks()
}

// Connectors administers the links, sinks and sources of a broker's cluster. expected is the version that a connector
// must have, 0 for none yet; nil takes any.
type Connectors struct{ Broker *Broker }

// PutOptions modify Connectors.Put.
type PutOptions struct {
	Expected *uint64
	Paused   bool // create the connector paused; no effect on an existing one
}

func (c Connectors) allow(ctx context.Context, op auth.Operation, kind api.ConnectorKind, name string) error {
	return c.Broker.guard.Allow(ctx, op, auth.Type(kind).Named(name))
}

// Put creates a connector or replaces its definition. The caller becomes its creator, and needs alter on it, read on
// what it reads and on its secrets, and write on what it writes.
func (c Connectors) Put(
	ctx context.Context, kind api.ConnectorKind, name string, spec json.RawMessage, o PutOptions,
) (_ *api.AnyConnector, created bool, _ error) {
	draft, err := c.draft(ctx, kind, name, spec, o.Expected)
	if err == nil {
		err = c.Broker.checker.RefuseExposedKey(ctx, draft.Connector)
	}
	if err == nil {
		err = c.provideDeadLetterTopic(ctx, draft, nil)
	}
	if err != nil {
		return nil, false, err
	}
	return c.Broker.connectors.Store(ctx, draft, o.Paused)
}

// draft validates and authorizes a definition.
func (c Connectors) draft(
	ctx context.Context, kind api.ConnectorKind, name string, spec json.RawMessage, expected *uint64,
) (*connectors.Draft, error) {
	if err := c.allow(ctx, auth.Alter, kind, name); err != nil {
		return nil, err
	}
	draft, err := c.Broker.connectors.Prepare(ctx, kind, name, spec, expected)
	if err != nil {
		return nil, err
	}
	return draft, c.Broker.connectors.Rules.Put(ctx, draft.Connector)
}

// provideDeadLetterTopic creates the missing dead-letter topic of a sink. One of the changes of a switch may define its view.
func (c Connectors) provideDeadLetterTopic(ctx context.Context, d *connectors.Draft, changes []api.DeploymentChange) error {
	b := c.Broker
	var spec api.SinkSpec
	if d.Connector.Kind != string(api.KindSink) {
		return nil
	}
	if err := json.Unmarshal(d.Connector.Spec, &spec); err != nil || spec.DeadLetterTopic == "" ||
		b.meta.Image().Topic(spec.DeadLetterTopic) != nil {
		return err
	}
	for _, change := range changes {
		if change.View != nil && change.Name == spec.Topic {
			spec.Topic = change.View.Topic
			break
		}
	}
	if err := cmp.Or(b.rules.DeadLetterTopic(ctx, spec.DeadLetterTopic), b.connectors.CheckAddresses(ctx, d)); err != nil {
		return err
	}
	return b.topics.EnsureDeadLetterTopic(ctx, spec.DeadLetterTopic, spec.Topic)
}

// Validate checks a definition without storing it, and returns it with its defaults. Its topics and secrets need not
// exist. It needs describe_configs, and checks the allow list only for a caller that also has alter.
func (c Connectors) Validate(ctx context.Context, kind api.ConnectorKind, name string, spec json.RawMessage) (*api.AnyConnector, error) {
	s := c.Broker.connectors
	if err := c.allow(ctx, auth.DescribeConfigs, kind, name); err != nil {
		return nil, err
	}
	draft, err := s.Prepare(ctx, kind, name, spec, nil)
	if err == nil && c.Broker.guard.Permits(ctx, auth.Alter, auth.Type(kind).Named(name)) {
		err = s.CheckAddresses(ctx, draft)
	}
	if err != nil {
		return nil, err
	}
	valid := draft.Connector
	return &api.AnyConnector{Spec: &valid.Spec, ConnectorInfo: api.ConnectorInfo{
		Kind: kind, Name: name, State: api.ConnectorPaused, Creator: valid.Creator.Principal,
		Reads: valid.Reads, Writes: valid.Writes, Secrets: valid.Secrets,
	}}, nil
}

// List returns the connectors of a kind, or of all kinds for "", that the caller may describe.
func (c Connectors) List(ctx context.Context, kind api.ConnectorKind) ([]api.AnyConnector, error) {
	if err := c.Broker.guard.Authenticated(ctx); err != nil {
		return nil, err
	}
	return c.Broker.connectors.List(ctx, kind), nil
}

// Describe returns one connector.
func (c Connectors) Describe(ctx context.Context, kind api.ConnectorKind, name string) (*api.AnyConnector, error) {
	if err := c.allow(ctx, auth.Describe, kind, name); err != nil {
		return nil, err
	}
	return c.Broker.connectors.Describe(ctx, kind, name)
}

// Alter pauses or resumes a connector, or skips a record of a sink. The connector keeps its creator.
func (c Connectors) Alter(
	ctx context.Context, kind api.ConnectorKind, name string, change api.ConnectorChange, expected *uint64,
) (*api.AnyConnector, error) {
	if err := c.allow(ctx, auth.Alter, kind, name); err != nil {
		return nil, err
	}
	if change.Skip != nil {
		return c.Broker.sinks.Skip(ctx, kind, name, change, expected)
	}
	return c.Broker.connectors.Alter(ctx, kind, name, change, expected)
}

// Delete stops and deletes a connector.
func (c Connectors) Delete(ctx context.Context, kind api.ConnectorKind, name string, expected *uint64) error {
	if err := c.allow(ctx, auth.Delete, kind, name); err != nil {
		return err
	}
	return c.Broker.connectors.Delete(ctx, kind, name, expected)
}

// Local returns the state of all connectors on this broker, for metrics. It is not authorized.
func (c Connectors) Local() []api.ConnectorInfo { return c.Broker.connectors.Local() }
