package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/rebuild"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

func (a *assembly) composeRebuilds(shares *catalog.GuestShares) {
	a.rebuilds = &rebuild.Driver{
		ID: a.id, Meta: a.meta, Changes: a.changes, Drains: a.deployments.Drains, Log: a.lookups.Log,
		Topics: produce.Inbound{Destinations: a.writer.Destinations, Guests: shares}, Store: a.stateStore, Unpack: shares.Unpack, Logger: a.logger,
		Begin: a.derivations.RebuildAgain, Loader: a.loader,
	}
}

type allowDataLossKey struct{}

// AllowDataLoss returns a context in which a change may rebuild a derivation whose source has lost records.
func AllowDataLoss(ctx context.Context) context.Context {
	return context.WithValue(ctx, allowDataLossKey{}, true)
}

// allowedInChange returns what the rebuild for a change of stages may do.
func allowedInChange(mixed, dataLoss bool) api.RebuildSpec {
	return api.RebuildSpec{AllowMixed: mixed, AllowDuplicates: mixed, AllowDataLoss: dataLoss}
}

// Rebuilds recomputes the results of derivations beside the running versions.
type Rebuilds struct{ Broker *Broker }

// Start starts the rebuild of a derivation, or joins the one in progress. It needs the permissions of a replay, and for new stages
// those of a change.
func (r Rebuilds) Start(ctx context.Context, name string, spec api.RebuildSpec, expected *uint64) (*api.Derivation, error) {
	b := r.Broker
	if err := b.rules.AlterDerivation(ctx, name, api.DerivationChange{StartFrom: api.StartEarliest}); err != nil {
		return nil, err
	}
	if _, err := r.start(ctx, name, "", spec, expected); err != nil {
		return nil, b.redact.Refusal(ctx, err)
	}
	d, err := b.derivations.Derivation(ctx, name)
	return b.redact.Derivation(ctx, access.Warner(b.redact).Derivation(ctx, d)), err
}

// start returns the id that the derivation will have. from may be empty.
func (r Rebuilds) start(ctx context.Context, name, from string, allow api.RebuildSpec, expected *uint64) (uint64, error) {
	b := r.Broker
	ctx, tab := b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	spec, err := b.derivations.Definition(ctx, name)
	if err == nil && len(allow.Stages) > 0 {
		spec.Stages = allow.Stages
		spec, err = b.rules.Derivation(ctx, name, spec)
	}
	if err == nil {
		spec.Stages, err = b.stageTables.complete(ctx, spec.Stages)
	}
	if err != nil {
		return 0, err
	}
	if spec.Reads, spec.StartFrom = allow.Reads, from; allow.AllowMixed || allow.AllowDuplicates {
		ctx = AllowMixed(ctx)
	}
	return b.derivations.Rebuild(ctx, r.request(ctx, name, spec, expected, allow))
}

// request lets a rebuild include the derivations that the caller may replay.
func (r Rebuilds) request(ctx context.Context, name string, spec api.DerivationSpec, expected *uint64, allow api.RebuildSpec) admin.RebuildRequest {
	return admin.RebuildRequest{Name: name, Spec: spec, Expected: expected, Allow: allow, Permits: func(other string) bool {
		return r.Broker.rules.AlterDerivation(ctx, other, api.DerivationChange{StartFrom: api.StartEarliest}) == nil
	}}
}

// Cancel ends a rebuild that has not begun to write its results.
func (r Rebuilds) Cancel(ctx context.Context, name string) error {
	if err := r.Broker.guard.Allow(ctx, auth.Alter, auth.Derivation.Named(name)); err != nil {
		return err
	}
	return r.Broker.derivations.CancelRebuild(ctx, name)
}

// replace makes an authorized change that the metadata has refused in place, and waits for it for a while.
func (r Rebuilds) replace(ctx context.Context, name string, spec api.DerivationSpec, expected *uint64) (*api.Derivation, error) {
	allow := allowedInChange(ctx.Value(allowMixedKey{}) != nil, ctx.Value(allowDataLossKey{}) != nil)
	id, err := r.Broker.derivations.Rebuild(ctx, r.request(ctx, name, spec, expected, allow))
	if err != nil {
		return nil, err
	}
	return r.Broker.derivations.AwaitRebuild(ctx, name, id)
}

// alter makes an authorized change. The replay of all records of a derivation on rows is a rebuild.
func (r Rebuilds) alter(ctx context.Context, name string, c api.DerivationChange, expected *uint64) (*api.Derivation, error) {
	all := r.Broker.derivations
	start, invalid := metadata.ParseStart(c.StartFrom)
	if invalid != nil || start != (metadata.Start{}) || c.Skip != nil {
		return all.AlterDerivation(ctx, name, c, expected)
	}
	if err := all.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	if d := all.Meta.Image().Derivation(name); d == nil || !d.Latest().OnRows() {
		return all.AlterDerivation(ctx, name, c, expected)
	}
	allow := api.RebuildSpec{AllowDataLoss: c.AllowDataLoss, AllowDuplicates: c.AllowDuplicates, AllowMixed: c.AllowMixed}
	id, err := r.start(ctx, name, c.StartFrom, allow, expected)
	if err == nil && c.Paused != nil {
		_, err = all.AlterDerivation(ctx, name, api.DerivationChange{Paused: c.Paused}, nil)
	}
	if err != nil {
		return nil, err
	}
	return all.AwaitRebuild(ctx, name, id)
}
