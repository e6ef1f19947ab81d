// Package access holds the rules by which the facade authorizes requests and charges quotas. No other package does
// either, so the broker's own work and requests that other brokers forward are not checked.
package access

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/authn"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// Guard evaluates the ACLs for the caller of a context. It is safe for concurrent use.
type Guard struct {
	Mode    string // api.AuthOff, api.AuthLog or api.AuthOn
	Image   func() *metadata.Image
	Catalog *catalog.Catalog
	Refresh func(context.Context) error // gets the newest metadata
	Lease   *lease.Lease
	Logger  *slog.Logger

	Denials atomic.Int64

	compiling sync.Mutex
	compiled  atomic.Pointer[compiledACLs]
	logged    minutely // in log mode, where the requests keep succeeding at their full rate
	anonymous minutely // likewise

	denialLines bounded[string, *request.LogBudget] // by principal
}

type compiledACLs struct {
	acls   []metadata.ACL
	policy *auth.Policy
}

// of reports whether c was compiled from these ACLs. Images share the slice until the ACLs change.
func (c *compiledACLs) of(acls []metadata.ACL) bool {
	return c != nil && len(c.acls) == len(acls) && (len(acls) == 0 || &c.acls[0] == &acls[0])
}

// Policy returns the index of the current ACLs.
func (g *Guard) Policy() *auth.Policy {
	if c := g.compiled.Load(); c.of(g.Image().Access().ACLs()) {
		return c.policy
	}
	g.compiling.Lock()
	defer g.compiling.Unlock()
	if acls := g.Image().Access().ACLs(); !g.compiled.Load().of(acls) {
		g.compiled.Store(&compiledACLs{acls, auth.NewPolicy(shape.ACLs(acls))})
	}
	return g.compiled.Load().policy
}

// Off reports that requests are not checked at all.
func (g *Guard) Off() bool { return g.Mode == api.AuthOff }

func (g *Guard) enforces() bool { return g.Mode == api.AuthOn }

// Identify returns the caller's identity if it is valid and the metadata is current. It does so in log mode too.
func (g *Guard) Identify(ctx context.Context) (*auth.Identity, error) {
	id, stale := request.IdentityOf(ctx), authn.Current(ctx, g.Lease) // first: a renewal may revoke the identity
	if err := authn.Valid(id, g.Image()); err != nil {
		return nil, err
	}
	return id, stale
}

// Authenticated requires valid credentials, but no permission.
func (g *Guard) Authenticated(ctx context.Context) error {
	if !g.enforces() {
		return nil
	}
	_, err := g.Identify(ctx)
	return err
}

// Allow requires an operation on a resource.
func (g *Guard) Allow(ctx context.Context, op auth.Operation, r auth.Resource) error {
	if g.Off() {
		return nil
	}
	return g.require(ctx, op, r, g.enforces(), func(id *auth.Identity) bool { return g.allows(id, op, r) })
}

// AllowSecurity requires an operation on users, tokens, ACLs and quotas. It does so in log mode too: otherwise, anyone
// could prepare access for later.
func (g *Guard) AllowSecurity(ctx context.Context, op auth.Operation) error {
	if g.Off() {
		return errcode.New(errcode.AuthenticationDisabled,
			"this broker runs without authentication; restart it with auth set to log or on")
	}
	r := auth.TheSecurity
	return g.require(ctx, op, r, true, func(id *auth.Identity) bool { return g.allows(id, op, r) })
}

// AllowSource requires an operation on the topic or view with a name.
func (g *Guard) AllowSource(ctx context.Context, op auth.Operation, name string) error {
	if g.Off() {
		return nil
	}
	return g.require(ctx, op, source.Named(name), g.enforces(), func(id *auth.Identity) bool {
		return g.allowsSource(id, op, name)
	})
}

// source stands for a topic or a view in a denial, which must not reveal what a name is.
const source auth.Type = "topic or view"

// Decide evaluates the ACLs. An internal topic, which describes the work of all principals, also needs cluster_action.
func (g *Guard) Decide(id *auth.Identity, op auth.Operation, r auth.Resource) auth.Verdict {
	if id.Principal == auth.Admin { // without compiling ACLs that it may be changing one by one
		return auth.Allowed
	}
	policy := g.Policy()
	verdict := policy.Decide(id, op, r)
	if verdict == auth.Allowed && r.Type == auth.Topic && catalog.KeptIn(r.Name) != "" {
		return policy.Decide(id, auth.ClusterAction, auth.TheCluster)
	}
	return verdict
}

func (g *Guard) allows(id *auth.Identity, op auth.Operation, r auth.Resource) bool {
	return g.Decide(id, op, r) == auth.Allowed
}

// allowsSource consults the catalog too, because it can still serve a deleted topic whose name is now a view. For an
// unknown name either permission is enough, so callers repeat the check after they have read.
func (g *Guard) allowsSource(id *auth.Identity, op auth.Operation, name string) bool {
	image, table := g.Image(), g.Catalog.Table()
	isTopic := image.Topic(name) != nil || table.Topics.Get(name) != nil
	isView := image.View(name) != nil || table.Views.Get(name) != nil
	if !isTopic && !isView {
		return g.allows(id, op, auth.Topic.Named(name)) || g.allows(id, op, auth.View.Named(name))
	}
	return (!isTopic || g.allows(id, op, auth.Topic.Named(name))) && (!isView || g.allows(id, op, auth.View.Named(name)))
}

// require refuses a caller that is not valid or that allowed rejects, and audits the denial. Without enforce, it only
// audits.
func (g *Guard) require(
	ctx context.Context, op auth.Operation, r auth.Resource, enforce bool, allowed func(*auth.Identity) bool,
) error {
	id, err := g.Identify(ctx)
	if id != nil && (!enforce || r.Type == auth.Cluster) {
		err = nil // status, metrics and address changes must work without a quorum
	}
	if err == nil && allowed(id) {
		return nil
	}
	if errcode.Is(err, errcode.AuthenticationUnavailable) {
		return err
	}
	g.Denials.Add(1)
	var more []any
	var hint string
	if err == nil && id.Former != "" && allowed(&auth.Identity{Principal: id.Former}) {
		more = []any{"inexact_principal", id.Former}
		hint = "; it is granted to " + id.Former + ", which is not the exact subject of the certificate"
	}
	logged := r
	// A reference to a secret may hold the value by mistake. The error must also not reveal whether the secret exists.
	if r.Type == auth.Secret && op == auth.Read {
		if g.Image().Access().Secret(r.Name) == nil {
			logged.Name = withheldName
		}
		r.Name = withheldName
	}
	g.logDenial(ctx, op, logged, enforce, more...)
	if err != nil && enforce {
		return err
	}
	if enforce {
		return errcode.New(denialCode(r.Type), "%s lacks the permission %s on %v%s", id.Principal, op, r, hint).
			With("principal", id.Principal).With("operation", string(op)).
			With("resource_type", string(r.Type)).With("resource", clip(r.Name))
	}
	return nil
}

// withheldName replaces the name of a referenced secret in a denial.
const withheldName = "(name withheld)"

func clip(name string) string { return name[:min(len(name), 255)] }

func denialCode(t auth.Type) errcode.Code {
	switch t {
	case auth.Topic, auth.View, source:
		return errcode.TopicAuthorizationFailed
	case auth.Group:
		return errcode.GroupAuthorizationFailed
	case auth.Cluster:
		return errcode.ClusterAuthorizationFailed
	case auth.TransactionalID:
		return errcode.TransactionalIDAuthorizationFailed
	}
	return errcode.AuthorizationFailed
}

// Permits is Allow for parts of a response that are omitted instead of refused. It audits nothing, and the caller must
// have been validated.
func (g *Guard) Permits(ctx context.Context, op auth.Operation, r auth.Resource) bool {
	if !g.enforces() {
		return true
	}
	id := request.IdentityOf(ctx)
	if id == nil {
		return false
	}
	if r.Type == source {
		return g.allowsSource(id, op, r.Name)
	}
	return g.allows(id, op, r)
}

// List returns the resources from list that the caller may describe.
func List[T any](
	ctx context.Context, g *Guard, t auth.Type, list func(context.Context) ([]T, error), name func(T) string,
) ([]T, error) {
	if err := g.Authenticated(ctx); err != nil {
		return nil, err
	}
	all, err := list(ctx)
	return slices.DeleteFunc(all, func(item T) bool { return !g.Permits(ctx, auth.Describe, t.Named(name(item))) }), err
}
