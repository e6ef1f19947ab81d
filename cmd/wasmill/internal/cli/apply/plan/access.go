package plan

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/core/api"
)

// CheckAccess adds a conflict for each permission that the caller lacks, or would lose before it is needed.
func (p *Plan) CheckAccess(ctx context.Context) error {
	denials := slices.DeleteFunc(slices.Clone(p.Changes), func(c *Change) bool {
		acl, ok := c.node.Resource.(*resource.ACL)
		return !ok || c.Action == Delete || !acl.Denies() || !p.Cluster.Binds(acl)
	})
	checked := map[string]bool{}
	for _, change := range p.Changes {
		for _, q := range change.permissions {
			if !p.Cluster.Enforces(q.ResourceType) || checked[resource.DescribeAccess(q)] {
				continue
			}
			checked[resource.DescribeAccess(q)] = true
			allowed, err := p.Cluster.Allows(ctx, q)
			if err != nil {
				return err
			}
			if !allowed {
				p.Conflicts.Add(change.position(), "to %s %s, %s needs %s", change.Action, change.Ref,
					p.Cluster.Caller.Principal, resource.DescribeAccess(q))
			}
			for _, denial := range denials {
				if denial.node.Resource.(*resource.ACL).Matches(q) {
					p.Conflicts.Add(denial.position(), "this ACL would deny the caller %s, which it needs to %s %s; apply as another principal",
						resource.DescribeAccess(q), change.Action, change.Ref)
				}
			}
		}
	}
	p.checkLockOut()
	return nil
}

// checkLockOut refuses to delete the caller's last right to change ACLs, because it could not undo that.
func (p *Plan) checkLockOut() {
	manage := api.AccessQuery{Operation: "alter", ResourceType: "security"}
	grants := func(r resource.Resource) bool {
		acl, ok := r.(*resource.ACL)
		return ok && !acl.Denies() && p.Cluster.Binds(acl) && acl.Matches(manage)
	}
	if !p.Cluster.Enforces(manage.ResourceType) || slices.ContainsFunc(p.order, func(n *Node) bool { return grants(n.Resource) }) {
		return
	}
	for _, change := range p.Changes {
		if change.Action == Delete && grants(change.node.Resource) {
			p.Conflicts.Add(manifest.Position{}, "--prune would lock the caller out by deleting %s; declare that ACL, or apply as another principal",
				change.Ref)
		}
	}
}

func (c *Change) position() manifest.Position {
	if c.node.Entry == nil {
		return manifest.Position{}
	}
	return c.node.Entry.At("")
}
