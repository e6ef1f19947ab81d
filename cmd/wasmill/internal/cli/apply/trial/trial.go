// Package trial tries a plan on a temporary broker, and runs the tests of the manifests there. The broker's own checks
// thereby find invalid modules, configurations, schemas and ACLs before the real cluster changes.
package trial

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/plan"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
)

// WithBroker runs f with a connection to a new, empty broker.
func WithBroker(ctx context.Context, a *env.Env, f func(*resource.Cluster) error) (err error) {
	var log bytes.Buffer
	broker, err := env.StartSecuredBroker(ctx, &log)
	if err != nil {
		_, _ = a.Err.Write(log.Bytes())
		return err
	}
	defer func() { err = errors.Join(err, broker.Stop()) }()
	local := *a
	local.UseTemporary(broker)
	return resource.Connect(ctx, &local, func(c *resource.Cluster) error {
		c.Temporary = true
		return f(c)
	})
}

// Trial is a plan on a temporary broker.
type Trial struct {
	Plan   *plan.Plan
	Broker *resource.Cluster
	Warn   func(text string)

	stored map[resource.Ref]bool // false for a resource that was refused or skipped
}

// Subjects returns the changed resources that only a broker can validate.
func Subjects(p *plan.Plan) (refs []resource.Ref) {
	for _, n := range p.Nodes() {
		if n.Changes && !n.Broken && !resource.KindOf(n.Ref).Offline {
			refs = append(refs, n.Ref)
		}
	}
	return refs
}

// Validate stores the changed resources and all that they need, and returns the broker's refusals.
func (t *Trial) Validate(ctx context.Context) (problems manifest.Problems, err error) {
	t.stored = map[resource.Ref]bool{}
	nodes, err := t.Plan.Closure(ctx, Subjects(t.Plan), false)
	if err != nil {
		return nil, err
	}
	for _, n := range nodes {
		failed := func(need resource.Need) bool {
			ref, _, _ := t.Plan.Resolve(ctx, need) // Closure has resolved it
			return !need.Optional && !t.stored[ref]
		}
		if n.Broken || slices.ContainsFunc(n.Resource.Needs(), failed) {
			continue
		}
		if t.Broker.Warn = func(string) {}; n.Changes {
			t.Broker.Warn = func(text string) { t.Warn(fmt.Sprintf("%s: %s", n.Ref, text)) }
		}
		err := t.store(ctx, n)
		path, message, refused := resource.Refusal(err)
		switch {
		case refused && n.Entry != nil:
			problems.Add(n.Entry.At(path), "%s: %s", n.Ref, message)
		case err != nil:
			return problems, fmt.Errorf("try %s on a temporary broker: %w", n.Ref, err)
		}
	}
	t.Broker.Warn = func(string) {}
	return problems, nil
}

// store puts a resource on the broker. If the broker checks a change against the previous form, that goes first.
func (t *Trial) store(ctx context.Context, n *plan.Node) error {
	var previous resource.Resource
	if old, ok := n.Live.(resource.Predecessor); ok && old.Restricts() && (n.Changes || n.Kind == resource.KindSchema) {
		// A live resource that is faulty, or that needs resources which are gone, must remain replaceable.
		err := n.Live.Put(ctx, t.Broker, nil)
		if _, _, refused := resource.Refusal(err); err == nil {
			previous = n.Live
		} else if !refused {
			return err
		}
	}
	err := n.Resource.Put(ctx, t.Broker, previous)
	t.stored[n.Ref] = err == nil
	return err
}
