package security

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// bindingsPerChange keeps a deletion within the size of a metadata command.
const bindingsPerChange = 100

// acls answers the requests about ACLs.
type acls struct{ security *broker.Security }

// mayAlter refuses a caller that may not change users, ACLs and quotas, even if its request would change nothing.
func mayAlter(ctx context.Context, security *broker.Security) error {
	decision, err := security.Check(ctx,
		api.AccessQuery{Operation: string(auth.Alter), ResourceType: string(auth.Security)})
	if err == nil && !decision.Allowed {
		return errcode.New(errcode.AuthorizationFailed, "%s lacks the permission alter on security", decision.Principal)
	}
	return err
}

// match is a binding with the ACLs that exist of it.
type match struct {
	binding
	parts  []api.ACL
	listed bool // see binding.isHeld
}

// find returns the bindings of which some ACL matches a filter.
func (a acls) find(ctx context.Context, f filter) ([]match, error) {
	all, err := a.security.ACLs(ctx, "")
	if err != nil {
		return nil, err
	}
	views, err := a.security.ViewNames(ctx)
	if err != nil {
		return nil, err
	}
	var found []match
	index := map[binding]int{}
	for _, acl := range all {
		b, ok := bindingOf(acl)
		if !ok || !f.matches(b) {
			continue
		}
		if _, known := index[b]; !known {
			index[b], found = len(found), append(found, match{binding: b})
		}
		m := &found[index[b]]
		m.parts = append(m.parts, acl)
		m.listed = b.isHeld(m.parts, views)
	}
	return found, f.check()
}

func (a acls) describe(ctx context.Context, _ *wire.Request, q *kmsg.DescribeACLsRequest) (kmsg.Response, error) {
	found, err := a.find(ctx, filter{
		ResourceType: q.ResourceType, ResourceName: q.ResourceName, ResourcePatternType: q.ResourcePatternType,
		Principal: q.Principal, Host: q.Host, Operation: q.Operation, PermissionType: q.PermissionType,
	})
	resp := &kmsg.DescribeACLsResponse{ErrorCode: codes.Of(err), ErrorMessage: wire.Message(err)}
	index := map[binding]int{}
	for _, b := range found {
		if !b.listed {
			continue
		}
		resource := binding{resource: b.resource, name: b.name, pattern: b.pattern}
		if _, listed := index[resource]; !listed {
			index[resource] = len(resp.Resources)
			resp.Resources = append(resp.Resources,
				kmsg.DescribeACLsResponseResource{ResourceType: b.resource, ResourceName: b.name, ResourcePatternType: b.pattern})
		}
		r := &resp.Resources[index[resource]]
		r.ACLs = append(r.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: b.principal, Host: anyHost, Operation: b.operation, PermissionType: b.permission,
		})
	}
	return resp, nil
}

func (a acls) create(ctx context.Context, _ *wire.Request, q *kmsg.CreateACLsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrCreateACLsResponse()
	for _, c := range q.Creations {
		parts, err := binding{c.ResourceType, c.ResourceName, c.ResourcePatternType, c.Principal, c.Operation,
			c.PermissionType}.acls()
		if c.Host != anyHost {
			err = invalid("ACLs apply to all hosts; use the host *")
		}
		if err == nil {
			_, err = a.security.AddACLs(ctx, parts)
		}
		resp.Results = append(resp.Results,
			kmsg.CreateACLsResponseResult{ErrorCode: codes.Of(err), ErrorMessage: wire.Message(err)})
	}
	return resp, nil
}

func (a acls) delete(ctx context.Context, _ *wire.Request, q *kmsg.DeleteACLsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDeleteACLsResponse()
	for _, f := range q.Filters {
		deleted, err := a.deleteMatching(ctx, filter(f))
		result := kmsg.DeleteACLsResponseResult{ErrorCode: codes.Of(err), ErrorMessage: wire.Message(err)}
		for _, b := range deleted {
			result.MatchingACLs = append(result.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
				ResourceType: b.resource, ResourceName: b.name, ResourcePatternType: b.pattern,
				Principal: b.principal, Host: anyHost, Operation: b.operation, PermissionType: b.permission,
			})
		}
		resp.Results = append(resp.Results, result)
	}
	return resp, nil
}

// deleteMatching also deletes the grants that are not listed, so that a revocation leaves no access behind. It returns
// only the listed ones.
func (a acls) deleteMatching(ctx context.Context, f filter) (deleted []match, err error) {
	found, err := a.find(ctx, f)
	if err == nil {
		err = mayAlter(ctx, a.security)
	}
	if err != nil {
		return nil, err
	}
	for chunk := range slices.Chunk(found, bindingsPerChange) {
		var unwanted []api.ACL
		for _, b := range chunk {
			unwanted = append(unwanted, b.parts...)
		}
		if _, err := a.security.DeleteACLs(ctx, unwanted); err != nil && !errcode.Is(err, errcode.NotFound) {
			return deleted, err
		}
		deleted = append(deleted, slices.DeleteFunc(chunk, func(m match) bool { return !m.listed })...)
	}
	return deleted, nil
}
