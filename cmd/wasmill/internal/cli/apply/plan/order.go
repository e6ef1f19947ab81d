package plan

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

func kindRank(kind string) int {
	return slices.IndexFunc(resource.Kinds, func(k *resource.Kind) bool { return k.Name == kind })
}

// graph sorts nodes so that each follows those that it needs.
type graph struct {
	find    func(resource.Need) *Node                 // nil for a resource that is left out
	onCycle func(path []*Node, closing resource.Need) // may be nil

	flow        *flow.Graph
	derivations map[flow.Node]*Node
	visited     map[*Node]bool
	path        []*Node
	sorted      []*Node
}

func (g *graph) sort(roots []*Node) []*Node {
	g.visited = map[*Node]bool{}
	b := new(flow.Builder)
	g.derivations = map[flow.Node]*Node{}
	for _, n := range roots {
		if n.Kind == resource.KindDerivation {
			resource.AddToFlow(b, n.Resource)
			g.derivations[flow.Derivation.Named(n.Name)] = n
		}
	}
	g.flow = b.Graph()
	for _, n := range roots {
		g.visit(n)
	}
	slices.SortStableFunc(g.sorted, func(a, b *Node) int { return cmp.Compare(kindRank(a.Kind), kindRank(b.Kind)) })
	return g.sorted
}

func (g *graph) visit(n *Node) {
	if g.visited[n] {
		return
	}
	g.visited[n], g.path = true, append(g.path, n)
	for _, need := range n.Resource.Needs() {
		next := g.find(need)
		if at := slices.Index(g.path, next); at >= 0 && !need.Optional && g.onCycle != nil {
			g.onCycle(g.path[at:], need)
		} else if next != nil {
			g.visit(next)
		}
	}
	if old, ok := n.Live.(resource.Predecessor); ok && old.Restricts() { // n.Live is set only after planning
		for _, need := range n.Live.Needs() {
			if next := g.find(need); next != nil {
				g.visit(next)
			}
		}
	}
	if n.Kind == resource.KindDerivation { // it follows those that fill its source and tables
		for _, upstream := range g.feeders(flow.Derivation.Named(n.Name)) {
			if next := g.derivations[upstream]; next != nil {
				g.visit(next)
			}
		}
	}
	g.path, g.sorted = g.path[:len(g.path)-1], append(g.sorted, n)
}

// feeders returns the nodes upstream of a derivation. Only the broker can confirm the route of a stage, so a possible route
// counts unless it closes a cycle.
func (g *graph) feeders(n flow.Node) []flow.Node {
	upstream := g.flow.Upstream(flow.Any, n)
	if slices.Contains(upstream, n) {
		return g.flow.Upstream(flow.Certain, n)
	}
	return upstream
}

// sortDeclared also reports cycles.
func (p *Plan) sortDeclared() []*Node {
	g := graph{find: func(need resource.Need) *Node { return p.nodes[need.Ref] }}
	g.onCycle = func(path []*Node, closing resource.Need) {
		var names []string
		for _, n := range path {
			names, n.Broken = append(names, n.Name), true
		}
		p.Problems.Add(path[len(path)-1].Entry.At(closing.Path), "references form a cycle: %s -> %s; remove one of them",
			strings.Join(names, " -> "), names[0])
	}
	return g.sort(p.order)
}

// Closure returns resources and all that they need, each after its needs. Undeclared ones have their live form. A
// pipeline that is only an optional need is included if withPipelines is set.
func (p *Plan) Closure(ctx context.Context, roots []resource.Ref, withPipelines bool) (_ []*Node, failure error) {
	find := func(need resource.Need) *Node {
		if need.Optional && need.Kind == resource.KindPipeline && !withPipelines && !slices.Contains(roots, need.Ref) {
			return nil
		}
		ref, r, err := p.Resolve(ctx, need)
		if _, hidden := r.(resource.Unreadable); r == nil || hidden {
			failure = cmp.Or(failure, err)
			return nil
		}
		if p.nodes[ref] == nil {
			p.nodes[ref] = &Node{Ref: ref, Resource: r}
		}
		return p.nodes[ref]
	}
	var nodes []*Node
	for _, ref := range roots {
		if n := find(resource.Need{Ref: ref}); n != nil {
			nodes = append(nodes, n)
		}
	}
	sorted := (&graph{find: find}).sort(nodes)
	return sorted, failure
}

// The phases of the changes, after those of modules and schemas.
const beforeTopics, resources, deletions, last = 1, 2, 3, 4

// sortChanges moves the changes of ACLs, so that access is narrowed before topics change and widened afterwards. A grant
// that a new one may replace stays until that exists, and the caller keeps its grants until the end.
func (p *Plan) sortChanges() {
	granted := map[string]bool{} // resource types with new grants
	for _, c := range p.Changes {
		if acl, ok := c.node.Resource.(*resource.ACL); ok && c.Action == Create && !acl.Denies() {
			granted[acl.ResourceType] = true
		}
	}
	phase := func(c *Change) int {
		acl, isACL := c.node.Resource.(*resource.ACL)
		switch {
		case c.Action == Delete && isACL && (acl.Denies() || p.Cluster.Enforces("security") && p.Cluster.Binds(acl)):
			return last
		case c.Action == Delete && isACL && !granted[acl.ResourceType]:
			return beforeTopics
		case c.Action == Delete:
			return deletions
		case isACL && acl.Denies():
			return beforeTopics
		case kindRank(c.Kind) < kindRank(resource.KindTopic):
			return 0
		}
		return resources
	}
	for _, c := range p.Changes {
		c.phase = phase(c)
	}
	slices.SortStableFunc(p.Changes, func(a, b *Change) int { return cmp.Compare(a.phase, b.phase) })
}
