package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/core/api"
)

// prune adds the deletions, each before those of the resources that it needs.
func (p *Plan) prune(ctx context.Context) error {
	var roots []*Node
	doomed := map[resource.Ref]*Node{}
	for _, kind := range resource.Kinds {
		if !p.Prune.Covers(kind) {
			continue
		}
		if kind.Name == resource.KindSchema && p.ImportsSchemas() {
			p.Notes = append(p.Notes, "a link imports schemas, so subjects are not pruned")
			continue
		}
		live, err := p.Cluster.Live(ctx, kind.Name)
		if _, _, refused := resource.Refusal(err); refused && p.Cluster.Enforces(kind.ACLType) {
			p.Notes = append(p.Notes, "the caller may not list "+kind.Section.Name+", so they are not pruned")
		} else if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(live)) {
			ref := resource.Ref{Kind: kind.Name, Name: name}
			pruned, err := p.Prunes(ctx, ref, live[name])
			if err != nil {
				return err
			}
			if _, hidden := live[name].(resource.Unreadable); hidden && pruned {
				p.Conflicts.Add(manifest.Position{}, "the caller may not read %s, which --prune would delete; grant describe_configs on it", ref)
			} else if pruned {
				doomed[ref] = &Node{Ref: ref, Resource: live[name]}
				roots = append(roots, doomed[ref])
			}
		}
	}
	if err := p.checkRemaining(ctx, doomed); err != nil {
		return err
	}
	g := graph{find: func(need resource.Need) *Node { return doomed[need.Ref] }}
	for _, n := range slices.Backward(g.sort(roots)) {
		kind := resource.KindOf(n.Ref)
		change := &Change{Action: Delete, Ref: n.Ref, node: n, permissions: []api.AccessQuery{kind.Deletion(n.Name)}}
		if kind.Loss != "" {
			change.Losses = []string{kind.Loss}
		}
		if topic := doomed[resource.Ref{Kind: resource.KindTopic, Name: n.Name}]; topic != nil && n.Kind == resource.KindPipeline {
			change.closes = topic.Resource.(*resource.Topic)
			change.permissions = append(change.permissions, api.AccessQuery{Operation: "alter_configs", ResourceType: "topic", Name: n.Name})
		}
		p.Changes = append(p.Changes, change)
	}
	p.checkShareGroups(doomed)
	return nil
}

// checkShareGroups reports the share groups that use a deleted resource. Without its dead-letter topic, a group would stall.
func (p *Plan) checkShareGroups(doomed map[resource.Ref]*Node) {
	deletes := func(kind, name string) bool { return doomed[resource.Ref{Kind: kind, Name: name}] != nil }
	for _, q := range p.Cluster.ShareQueues {
		switch {
		case deletes(resource.KindTopic, q.Topic) || deletes(resource.KindView, q.Topic):
			p.Notes = append(p.Notes, fmt.Sprintf("share group %q reads %s, which --prune deletes", q.ShareGroup, q.Topic))
		case deletes(resource.KindTopic, q.DeadLetterTopic):
			p.Conflicts.Add(manifest.Position{}, "--prune would delete topic %s, which share group %q needs for dead letters; "+
				"declare the topic, or delete the group", q.DeadLetterTopic, q.ShareGroup)
		}
	}
}

// checkRemaining adds a conflict for each undeclared resource that stays and needs a deleted one.
func (p *Plan) checkRemaining(ctx context.Context, doomed map[resource.Ref]*Node) error {
	for _, kind := range resource.Kinds {
		if !kind.Declarable() || kind.ACLType == "security" || kind.Name == resource.KindRegistry || len(doomed) == 0 {
			continue
		}
		live, err := p.Cluster.Live(ctx, kind.Name)
		if _, _, refused := resource.Refusal(err); err != nil && !refused {
			return err
		}
		for name, r := range live {
			ref := resource.Ref{Kind: kind.Name, Name: name}
			if link := (resource.Ref{Kind: resource.KindLink, Name: resource.LinkOf(r)}); doomed[link] != nil {
				p.Conflicts.Add(manifest.Position{}, "--prune would delete %s, which fills %s; declare the link, or promote or delete the topic",
					link, ref)
			}
			if _, hidden := r.(resource.Unreadable); hidden || doomed[ref] != nil || p.Declared[ref] != nil {
				continue
			}
			for _, need := range r.Needs() {
				for _, needed := range []resource.Ref{need.Ref, {Kind: need.OrKind, Name: need.Name}} {
					if !need.Optional && doomed[needed] != nil {
						p.Conflicts.Add(manifest.Position{}, "--prune would delete %s, which %s needs; declare it, or change that resource first", needed, ref)
					}
				}
			}
		}
	}
	return nil
}
