package broker

import (
	"cmp"
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/deploy"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
)

func (a *assembly) composeDeployments() {
	a.deployments = &deploy.Service{
		Meta: a.meta, Fresh: a.fresh, Changes: a.changes, Reader: a.reader, Derivations: a.derivations, Sinks: a.sinks,
		States: a.state.reader, Limits: deploy.DefaultLimits, Logger: a.logger, Lifetime: a.ctx,
	}
	a.topics.Grow, a.transforms.Commit, a.derivations.CheckStart = a.grow, a.commit, a.deployments.CheckStart
}

// Deployments changes several steps of a flow together, so that each record passes the old flow or the new one.
type Deployments struct{ Broker *Broker }

// State describes the most recent deployment. It needs no permission, but names the principal only to a caller that may
// describe the cluster.
func (d Deployments) State(ctx context.Context) (*api.Deployment, error) {
	b := d.Broker
	if err := b.guard.Authenticated(ctx); err != nil {
		return nil, err
	}
	state, err := b.deployments.State(ctx)
	if err == nil && !b.guard.Permits(ctx, auth.Describe, auth.TheCluster) {
		state.Principal = ""
	}
	return state, err
}

// CatchUp returns when this broker's descriptions show all metadata that any broker had before the call. A plan needs that.
func (d Deployments) CatchUp(ctx context.Context) error {
	if err := d.Broker.guard.Authenticated(ctx); err != nil {
		return err
	}
	fresh := d.Broker.deployments.Fresh
	if err := fresh.Refresh(ctx); err != nil {
		return err
	}
	return fresh.ServeAll(ctx)
}

// Begin takes the lease. The caller must be allowed to change some resource that manifests declare.
func (d Deployments) Begin(ctx context.Context, start api.DeploymentStart) (*api.Deployment, error) {
	if err := d.rules().Begin(ctx); err != nil {
		return nil, err
	}
	return d.Broker.deployments.Begin(ctx, cmp.Or(auth.PrincipalOf(ctx), auth.Anonymous), start.After)
}

// Renew extends the caller's lease.
func (d Deployments) Renew(ctx context.Context, id uint64) error {
	if err := d.allowOwner(ctx, id); err != nil {
		return err
	}
	return d.Broker.deployments.Renew(ctx, id)
}

// End ends a lease, unless it has already ended.
func (d Deployments) End(ctx context.Context, id uint64) error {
	if err := d.allowOwner(ctx, id); errcode.Is(err, errcode.VersionConflict) {
		return nil
	} else if err != nil {
		return err
	}
	return d.Broker.deployments.End(ctx, id)
}

// The bounds of api.DeploymentSwitch.DrainTimeoutMS and HoldTimeoutMS.
const maxDrainTimeout, maxHoldTimeout = time.Hour, time.Minute

// Switch makes all changes or none. Each needs the permissions of its own request. An error about one change has its
// index in the field "change".
func (d Deployments) Switch(ctx context.Context, id uint64, s api.DeploymentSwitch) (*api.DeploymentResult, error) {
	b := d.Broker
	if err := d.allowOwner(ctx, id); err != nil {
		return nil, err
	}
	if s.DrainTimeoutMS < 0 || s.DrainTimeoutMS > maxDrainTimeout.Milliseconds() {
		return nil, errcode.New(errcode.InvalidRequest, "drain_timeout_ms must be from 0 to %d", maxDrainTimeout.Milliseconds())
	}
	if s.HoldTimeoutMS < 0 || s.HoldTimeoutMS > maxHoldTimeout.Milliseconds() {
		return nil, errcode.New(errcode.InvalidRequest, "hold_timeout_ms must be from 0 to %d", maxHoldTimeout.Milliseconds())
	}
	ctx, tab := b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	for n, change := range s.Changes {
		if err := d.provide(ctx, change, s.Changes); err != nil {
			return nil, errcode.From(err).With("change", n)
		}
	}
	draft := &drafter{b: b, request: s, Draft: deploy.Draft{Image: b.meta.Image()}, findings: map[int][]string{}}
	for n, change := range s.Changes {
		draft.Change = n
		if err := draft.add(ctx, change); err != nil {
			return nil, b.redact.Refusal(ctx, errcode.From(err).With("change", n))
		}
	}
	if err := draft.completeRebuilds(ctx); err != nil {
		return nil, b.redact.Refusal(ctx, err)
	}
	if err := b.checker.RefuseMistakes(ctx, draft.Image, draft.Staged()); err != nil {
		return nil, err
	}
	err := b.deployments.Switch(ctx, deploy.Request{
		ID: id, Draft: &draft.Draft, AllowMixed: s.AllowMixed, Caller: d.rules(),
		Stall: time.Duration(s.DrainTimeoutMS) * time.Millisecond, TopicHold: time.Duration(s.HoldTimeoutMS) * time.Millisecond,
	})
	if err != nil {
		return nil, b.redact.Refusal(ctx, err)
	}
	result := &api.DeploymentResult{Warnings: []api.DeploymentWarning{}}
	for n, change := range s.Changes {
		if live := b.meta.Image().Derivation(change.Name); change.Derivation != nil && live != nil && live.Rebuild != nil {
			result.Rebuilds = append(result.Rebuilds, api.DeploymentRebuild{Change: n, ID: live.Rebuild.Copy.ID})
		}
		for _, text := range append(draft.findings[n], draft.warnings(ctx, change)...) {
			result.Warnings = append(result.Warnings, api.DeploymentWarning{Change: n, Text: text})
		}
	}
	return result, nil
}

// provide creates the modules, the secret and the dead-letter topic that the image of a draft must have for one of its changes.
func (d Deployments) provide(ctx context.Context, c api.DeploymentChange, all []api.DeploymentChange) error {
	if c.Kind != string(api.KindSink) || c.Connector == nil {
		if err := d.Broker.stageTables.builtins.install(ctx, stagesOf(c)); err != nil {
			return err
		}
		return d.Broker.writer.Loader.ProvideSecret(ctx, shape.StoredStages(stagesOf(c)))
	}
	draft, err := Connectors(d).draft(ctx, api.KindSink, c.Name, *c.Connector, c.Version)
	if err != nil {
		return d.Broker.redact.Refusal(ctx, err)
	}
	return Connectors(d).provideDeadLetterTopic(ctx, draft, all)
}

func (d Deployments) rules() access.Deployments { return access.Deployments{Guard: d.Broker.guard} }

// allowOwner asks no grant of the owner, whose deployment may have revoked its own.
func (d Deployments) allowOwner(ctx context.Context, id uint64) error {
	if err := d.Broker.guard.Authenticated(ctx); err != nil {
		return err
	}
	lease, err := d.Broker.deployments.Find(ctx, id)
	if err != nil {
		return cmp.Or(d.rules().Begin(ctx), err)
	}
	return d.rules().Own(ctx, lease.Principal)
}
