package plan

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/rebuilds"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Execution carries out a plan.
type Execution struct {
	*Plan
	Lease *resource.Lease
	// Options are those of the switch, without its changes.
	Options api.DeploymentSwitch
	Warn    func(text string)
	Done    func(*Change) // is called after each change
	// Progress shows how far a rebuild is.
	Progress io.Writer
}

// Run stops at the first failure. All changes of the flow are one switch.
func (e *Execution) Run(ctx context.Context) error {
	var before, switched, after []*Change
	for _, c := range e.Changes {
		switch {
		case e.follows(c):
			after = append(after, c)
		case c.switchable():
			switched = append(switched, c)
		case c.phase < deletions && kindRank(c.Kind) < kindRank(resource.KindQuota) || c.phase == beforeTopics:
			before = append(before, c)
		default:
			after = append(after, c)
		}
	}
	err := e.each(ctx, before)
	if err == nil {
		err = e.switchAll(ctx, switched)
	}
	if err != nil {
		return err
	}
	return e.each(ctx, after)
}

// switchable reports whether a change affects the records that flow. The pipeline of a deleted topic goes with that topic.
func (c *Change) switchable() bool {
	switch c.Kind {
	case resource.KindTopic:
		return c.Action == Update
	case resource.KindPipeline:
		return c.closes == nil
	}
	return slices.Contains([]string{resource.KindView, resource.KindDerivation, resource.KindSink, resource.KindSource}, c.Kind)
}

// follows reports whether a change must follow the switch: a queue that needs a new view, or a change that a topic refuses
// until its restore has finished. That restore may be waiting for the pipeline in the switch.
func (e *Execution) follows(c *Change) bool {
	if c.Action == Delete || c.Action == Update && c.Kind != resource.KindTopic {
		return false
	}
	if q, ok := c.node.Resource.(*resource.Queue); ok {
		if view := e.nodes[resource.Ref{Kind: resource.KindView, Name: q.Topic}]; view != nil && view.Live == nil {
			return true
		}
	}
	if c.Kind == resource.KindPipeline || c.Kind == resource.KindView {
		return false
	}
	return resource.Restoring(c.node.Live) || slices.ContainsFunc(c.node.Resource.Needs(), func(need resource.Need) bool {
		n := e.nodes[need.Ref]
		return !need.Optional && n != nil && resource.Restoring(n.Live)
	})
}

// each makes changes one by one.
func (e *Execution) each(ctx context.Context, changes []*Change) error {
	for _, c := range changes {
		e.Cluster.Warn = func(text string) { e.Warn(fmt.Sprintf("%s: %s", c.Ref, text)) }
		err := e.Lease.Check(ctx)
		if err == nil {
			err = c.execute(ctx, e.Cluster)
		}
		if err != nil {
			return c.failure(err)
		}
		e.Done(c)
	}
	return nil
}

func (c *Change) execute(ctx context.Context, cluster *resource.Cluster) error {
	if c.Action != Delete {
		return c.node.Resource.Put(ctx, cluster, c.node.Live)
	}
	if c.closes != nil {
		if err := c.closes.Close(ctx, cluster); err != nil {
			return err
		}
	}
	return c.node.Resource.Delete(ctx, cluster)
}

func (c *Change) failure(err error) error {
	err = fmt.Errorf("%s %s: %w", c.Action, c.Ref, err)
	if path, _, _ := resource.Refusal(err); c.node.Entry != nil {
		err = fmt.Errorf("%s: %w", c.node.Entry.At(path), err)
	}
	return err
}

// part is a change in the form of the API.
type part struct {
	*Change
	requests []api.DeploymentChange
	bytes    int
}

func (e *Execution) switchAll(ctx context.Context, changes []*Change) error {
	var parts []part
	for _, c := range changes {
		requests, err := e.Cluster.Collect(func() error { return c.execute(ctx, e.Cluster) })
		if err != nil {
			return c.failure(err)
		}
		text, _ := json.Marshal(requests) // the request fails in the same way
		parts = append(parts, part{c, requests, len(text)})
	}
	switches, err := e.divide(ctx, parts)
	for i := 0; err == nil && i < len(switches); i++ {
		err = e.switchParts(ctx, switches[i])
	}
	return err
}

func (e *Execution) switchParts(ctx context.Context, parts []part) error {
	request := e.Options
	var owners []*Change // of each change of the request
	// Deletions come first, so that no state between two commands has a cycle.
	for _, deletes := range []bool{true, false} {
		for _, p := range parts {
			if (p.Action == Delete) != deletes {
				continue
			}
			request.Changes = append(request.Changes, p.requests...)
			owners = append(owners, slices.Repeat([]*Change{p.Change}, len(p.requests))...)
		}
	}
	rebuilding := map[*Change]uint64{}
	if len(owners) > 0 {
		result, err := e.Lease.Switch(ctx, request)
		var index int
		if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Field("change", &index) && index < len(owners) {
			return owners[index].failure(err)
		} else if client.IsCode(err, errcode.RecordListTooLarge) {
			return fmt.Errorf("%w: %w", ErrTooLarge, err)
		} else if err != nil {
			return err
		}
		for _, w := range result.Warnings {
			e.Warn(fmt.Sprintf("%s: %s", owners[min(w.Change, len(owners)-1)].Ref, w.Text))
		}
		for _, r := range result.Rebuilds {
			rebuilding[owners[min(r.Change, len(owners)-1)]] = r.ID
		}
	}
	for _, p := range parts {
		if rebuilding[p.Change] == 0 {
			e.Done(p.Change)
		}
	}
	return e.awaitRebuilds(ctx, rebuilding)
}

// awaitRebuilds waits for all rebuilds at once, because one that has paused itself keeps those downstream waiting.
func (e *Execution) awaitRebuilds(ctx context.Context, ids map[*Change]uint64) error {
	changes := slices.DeleteFunc(slices.Clone(e.Changes), func(c *Change) bool { return ids[c] == 0 })
	var all []rebuilds.Started
	for _, c := range changes {
		all = append(all, rebuilds.Started{Derivation: c.Name, ID: ids[c]})
	}
	return rebuilds.Await(ctx, e.Cluster.Client, e.Progress, all, func(i int, _ *client.Derivation) { e.Done(changes[i]) })
}
