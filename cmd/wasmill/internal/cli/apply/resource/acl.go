package resource

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/core/api"
)

// ACL is an access rule. An entry with a role stands for one rule per operation of the role.
type ACL struct {
	api.ACL

	// twin names the same topic or view with the other resource type. The broker accepts a rule of the wrong type,
	// as roles contain, only in one request with such a rule.
	twin *ACL
}

// globalRoles apply to all names unless the entry has one.
var globalRoles = []string{"admin", "operator", "monitor"}

func listACLs(ctx context.Context, c *Cluster) (list []Resource, err error) {
	if c.Caller.Mode == api.AuthOff {
		return nil, nil
	}
	acls, err := c.security.ACLs(ctx, "")
	for _, a := range acls {
		list = append(list, &ACL{ACL: a})
	}
	return list, err
}

// Key implements Resource.
func (a *ACL) Key() string {
	key := fmt.Sprintf("%s %s %s on %s %s", a.Permission, a.Principal, a.Operation, a.ResourceType, a.Name)
	if a.Pattern != "literal" {
		key += " (" + a.Pattern + ")"
	}
	return key
}

// Load implements Resource.
func (a *ACL) Load(r *Report) {
	a.Permission, a.Pattern = cmp.Or(a.Permission, "allow"), cmp.Or(a.Pattern, "literal")
	r.exactlyOne("", "operation and role", a.Operation != "", a.Role != "")
	if nameless(a.ResourceType) || slices.Contains(globalRoles, a.Role) {
		a.Name = cmp.Or(a.Name, "*")
	}
}

func nameless(resourceType string) bool {
	return resourceType == "cluster" || resourceType == "security"
}

// Expand implements Expander.
func (a *ACL) Expand(ctx context.Context, c *Cluster, r *Report) (rules []Resource, err error) {
	if a.Role == "" {
		return []Resource{a}, nil
	}
	if c.roles == nil {
		if c.roles, err = c.security.Roles(ctx); err != nil {
			return nil, err
		}
	}
	var names []string
	for _, role := range c.roles {
		names = append(names, role.Name)
	}
	at := slices.Index(names, a.Role)
	if at < 0 {
		r.Problem("role", "unknown role %.64q%s", a.Role, cmp.Or(manifest.Suggest(a.Role, names), "; see 'wasmill acl roles'"))
		return nil, nil
	}
	operations := c.roles[at].Operations
	types := slices.Sorted(maps.Keys(operations))
	for _, t := range types {
		// A role that is limited to some names does not include the cluster.
		if a.ResourceType == t || a.ResourceType == "" && (!nameless(t) || a.Name == "*") {
			for _, operation := range operations[t] {
				rule := *a
				rule.Role, rule.ResourceType, rule.Operation = "", t, operation
				rules = append(rules, &rule)
			}
		}
	}
	if rules == nil {
		r.Problem("resource_type", "role %s applies to %v, not to %.64q", a.Role, types, a.ResourceType)
	}
	return rules, nil
}

// Needs implements Resource. A rule may name a resource that does not exist.
func (a *ACL) Needs() []Need { return nil }

// Plan implements Resource.
func (a *ACL) Plan(ctx context.Context, p *Planning) error {
	p.requireSecurity()
	other := map[string]string{KindTopic: KindView, KindView: KindTopic}[a.ResourceType]
	if p.Live != nil || other == "" || a.Pattern != "literal" {
		return nil
	}
	if actual, err := p.Find(ctx, Ref{other, a.Name}); actual == nil {
		return err
	}
	for _, r := range p.Declared {
		if b, ok := r.(*ACL); ok && b.ResourceType == other && b.Name == a.Name && b.Pattern == a.Pattern && b.Permission == a.Permission {
			a.twin = b
			return nil
		}
	}
	p.Problem("resource_type", "%s is a %s, not a %s; use the resource type %[2]s", a.Name, other, a.ResourceType)
	return nil
}

// Put implements Resource.
func (a *ACL) Put(ctx context.Context, c *Cluster, _ Resource) error {
	rules := []api.ACL{a.ACL}
	if a.twin != nil {
		rules = append(rules, a.twin.ACL)
	}
	_, err := c.security.CreateACLs(ctx, rules...)
	return err
}

// Delete implements Resource.
func (a *ACL) Delete(ctx context.Context, c *Cluster) error {
	_, err := c.security.DeleteACLs(ctx, a.ACL)
	return err
}

// Export implements Exporter. It omits defaults.
func (a *ACL) Export(context.Context, *Exporting) (bool, error) {
	if a.Permission == "allow" {
		a.Permission = ""
	}
	if a.Pattern == "literal" {
		a.Pattern = ""
	}
	return true, nil
}
