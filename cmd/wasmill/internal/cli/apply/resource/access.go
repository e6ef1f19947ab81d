package resource

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
)

// The principals with a special meaning.
const (
	superuser = "User:admin"
	everyone  = "User:*"
)

func forbidden(err error) bool { return exit.HasStatus(err, http.StatusForbidden) }

// Enforces reports whether ACLs limit the caller on a resource type. The log mode enforces only those on security.
func (c *Cluster) Enforces(resourceType string) bool {
	mode := c.Caller.Mode
	return c.Caller.Principal != superuser && (mode == api.AuthOn || mode == api.AuthLog && resourceType == "security")
}

// Allows asks the broker whether the caller has a permission.
func (c *Cluster) Allows(ctx context.Context, q api.AccessQuery) (bool, error) {
	decision, err := c.security.Check(ctx, q)
	return err == nil && decision.Allowed, err
}

// Binds reports whether an ACL applies to the caller.
func (c *Cluster) Binds(a *ACL) bool {
	return a.Principal == everyone || a.Principal == c.Caller.Principal || slices.Contains(c.Caller.Groups, a.Principal)
}

// Covers reports whether the caller's ACLs allow an operation on every name of a resource type. It is false if the
// caller may not list the ACLs.
func (c *Cluster) Covers(ctx context.Context, operation, resourceType string) (bool, error) {
	if !c.Enforces(resourceType) {
		return true, nil
	}
	acls, err := c.Live(ctx, KindACL)
	if forbidden(err) {
		return false, nil
	}
	allowed := false
	for _, r := range acls {
		a := r.(*ACL)
		if !c.Binds(a) || !a.Matches(api.AccessQuery{Operation: operation, ResourceType: resourceType, Name: a.Name}) {
			continue
		}
		if a.Denies() {
			return false, nil
		}
		allowed = allowed || a.Name == "*"
	}
	return allowed, err
}

// Denies reports whether the ACL is a denial.
func (a *ACL) Denies() bool { return a.Permission == "deny" }

// Matches reports whether an expanded ACL decides a query of its principal. Most grants include describe.
func (a *ACL) Matches(q api.AccessQuery) bool {
	implied := q.Operation == "describe" && !a.Denies() &&
		!slices.Contains([]string{"create", "cluster_action", "idempotent_write"}, a.Operation)
	named := a.Name == "*" || a.Name == q.Name || a.Pattern == "prefixed" && strings.HasPrefix(q.Name, a.Name)
	return a.ResourceType == q.ResourceType && named && (a.Operation == q.Operation || a.Operation == "all" || implied)
}

// DescribeAccess names a permission, such as "alter on topic orders".
func DescribeAccess(q api.AccessQuery) string {
	return strings.TrimSpace(q.Operation + " on " + q.ResourceType + " " + q.Name)
}
