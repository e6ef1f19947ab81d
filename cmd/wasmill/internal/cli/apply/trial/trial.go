// Package trial tries a plan on a temporary broker, and runs the tests of the manifests there. The broker's own checks
// thereby find invalid modules, configurations, schemas and ACLs before the real cluster changes.
package trial

import (
	"bytes"
	"cmp"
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
		if err := c.MakeTemporary(ctx); err != nil {
			return err
		}
		return f(c)
	})
}

// Trial is a plan on a temporary broker.
type Trial struct {
	Plan   *plan.Plan
	Broker *resource.Cluster
	Warn   func(text string)
	// Tested means that tests will run, so topics need all their partitions.
	Tested bool
	// Rebuilds means that a changed derivation does not continue the state of its previous form.
	Rebuilds bool

	stored   map[resource.Ref]bool // false for a resource that was refused or skipped
	produced map[string]bool       // topics with input; even a dropped record moves the turn of records without a key
	late     map[string]int64      // the last known value of each module's counter of late records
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
	t.stored, t.late = map[resource.Ref]bool{}, map[string]int64{}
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
	rebuilt := t.Rebuilds && n.Kind == resource.KindDerivation
	if old, ok := n.Live.(resource.Predecessor); ok && old.Restricts() && !rebuilt && (n.Changes || n.Kind == resource.KindSchema) {
		// A live resource that is faulty, or that needs resources which are gone, must remain replaceable.
		err := n.Live.Put(ctx, t.Broker, nil)
		if _, _, refused := resource.Refusal(err); err == nil {
			previous = n.Live
		} else if !refused {
			return err
		}
	}
	err := t.partitioned(n).Put(ctx, t.Broker, previous)
	t.stored[n.Ref] = err == nil
	return err
}

// partitioned returns the resource of a node. A topic gets the partitions that it will have in the cluster.
func (t *Trial) partitioned(n *plan.Node) resource.Resource {
	declared, ok := n.Resource.(*resource.Topic)
	if !ok {
		return n.Resource
	}
	topic := *declared
	if live, ok := n.Live.(*resource.Topic); ok {
		topic.Partitions = cmp.Or(topic.Partitions, live.Partitions)
	}
	if !t.Tested { // validation only distinguishes one partition from several
		topic.Partitions = min(topic.Partitions, 2)
	}
	return &topic
}
