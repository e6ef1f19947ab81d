package security

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/auth"
)

const (
	clusterName = "kafka-cluster"
	anyHost     = "*"
)

// binding is an ACL in Kafka's terms. Its host is always anyHost.
type binding struct {
	resource   kmsg.ACLResourceType
	name       string
	pattern    kmsg.ACLResourcePatternType
	principal  string
	operation  kmsg.ACLOperation
	permission kmsg.ACLPermissionType
}

var (
	// resourceTypes are the types that each of Kafka's stands for. Kafka clients see views as topics, and Kafka's cluster
	// includes users and ACLs.
	resourceTypes = map[kmsg.ACLResourceType][]auth.Type{
		kmsg.ACLResourceTypeTopic:           {auth.Topic, auth.View},
		kmsg.ACLResourceTypeGroup:           {auth.Group},
		kmsg.ACLResourceTypeTransactionalId: {auth.TransactionalID},
		kmsg.ACLResourceTypeCluster:         {auth.Cluster, auth.Security},
	}
	operations = map[kmsg.ACLOperation]auth.Operation{
		kmsg.ACLOperationAll: auth.All, kmsg.ACLOperationRead: auth.Read, kmsg.ACLOperationWrite: auth.Write,
		kmsg.ACLOperationCreate: auth.Create, kmsg.ACLOperationDelete: auth.Delete, kmsg.ACLOperationAlter: auth.Alter,
		kmsg.ACLOperationDescribe: auth.Describe, kmsg.ACLOperationClusterAction: auth.ClusterAction,
		kmsg.ACLOperationDescribeConfigs: auth.DescribeConfigs, kmsg.ACLOperationAlterConfigs: auth.AlterConfigs,
		kmsg.ACLOperationIdempotentWrite: auth.IdempotentWrite,
	}
	patterns = map[kmsg.ACLResourcePatternType]string{
		kmsg.ACLResourcePatternTypeLiteral: auth.Literal, kmsg.ACLResourcePatternTypePrefixed: auth.Prefixed,
	}
	permissions = map[kmsg.ACLPermissionType]string{
		kmsg.ACLPermissionTypeAllow: auth.Allow, kmsg.ACLPermissionTypeDeny: auth.Deny,
	}
)

// extends reports whether Kafka's operation also applies to a second type. On a view, describe_configs shows the
// stages, which is more than Kafka's operation grants.
func extends(t auth.Type, op auth.Operation) bool { return t.Has(op) && op != auth.DescribeConfigs }

// acls returns the ACLs that a binding consists of. The broker validates them further.
func (b binding) acls() ([]api.ACL, error) {
	types, op := resourceTypes[b.resource], operations[b.operation]
	acl := api.ACL{
		Principal: b.principal, Permission: permissions[b.permission], Operation: string(op),
		Name: b.name, Pattern: patterns[b.pattern],
	}
	switch {
	case types == nil || op == "" || acl.Permission == "" || acl.Pattern == "":
		return nil, invalid("an ACL cannot be %v %v on a %v %v", b.permission, b.operation, b.pattern, b.resource)
	case b.resource == kmsg.ACLResourceTypeCluster && b.operation == kmsg.ACLOperationCreate:
		return nil, invalid("CREATE does not apply to the cluster; use it on the topic *")
	case b.resource == kmsg.ACLResourceTypeCluster:
		if b.name != clusterName {
			return nil, invalid("the name of the cluster resource is %s", clusterName)
		}
		acl.Name = auth.Wildcard
	}
	var all []api.ACL
	for n, t := range types {
		if acl.ResourceType = string(t); n == 0 || extends(t, op) {
			all = append(all, acl)
		}
	}
	return all, nil
}

// bindingOf returns the binding that an ACL is part of. ok is false for what Kafka cannot express.
func bindingOf(acl api.ACL) (b binding, ok bool) {
	op := auth.Operation(acl.Operation)
	b = binding{
		name: acl.Name, pattern: keyOf(patterns, acl.Pattern), principal: acl.Principal,
		operation: keyOf(operations, op), permission: keyOf(permissions, acl.Permission),
	}
	for resource, types := range resourceTypes {
		for n, t := range types {
			if string(t) == acl.ResourceType && (n == 0 || extends(t, op)) {
				b.resource, ok = resource, true
			}
		}
	}
	if b.resource == kmsg.ACLResourceTypeCluster {
		b.name = clusterName
	}
	return b, ok
}

// isHeld reports whether the ACLs that exist of a binding amount to it: creating the binding would allow nothing more.
// A grant on topics need not have its grant on views if none of the views, which are sorted, matches.
func (b binding) isHeld(parts []api.ACL, views []string) bool {
	whole, err := b.acls()
	if b.permission == kmsg.ACLPermissionTypeDeny || err == nil && len(parts) == len(whole) {
		return true
	}
	return parts[0].ResourceType == string(auth.Topic) && !b.matchesAny(views)
}

// matchesAny reports whether the binding applies to one of the names, which are sorted.
func (b binding) matchesAny(names []string) bool {
	at, found := slices.BinarySearch(names, b.name)
	if b.pattern == kmsg.ACLResourcePatternTypePrefixed {
		return at < len(names) && strings.HasPrefix(names[at], b.name)
	}
	return found || b.name == auth.Wildcard && len(names) > 0
}

func keyOf[K, V comparable](m map[K]V, value V) (key K) {
	for k, v := range m {
		if v == value {
			return k
		}
	}
	return key
}

// filter selects bindings.
type filter kmsg.DeleteACLsRequestFilter

func (f filter) check() error {
	if f.ResourceType == kmsg.ACLResourceTypeUnknown || f.ResourcePatternType == kmsg.ACLResourcePatternTypeUnknown ||
		f.Operation == kmsg.ACLOperationUnknown || f.PermissionType == kmsg.ACLPermissionTypeUnknown {
		return invalid("the filter has an unknown resource type, pattern type, operation or permission")
	}
	return nil
}

func (f filter) matches(b binding) bool {
	return (f.ResourceType == kmsg.ACLResourceTypeAny || f.ResourceType == b.resource) &&
		(f.Principal == nil || *f.Principal == b.principal) && (f.Host == nil || *f.Host == anyHost) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == b.operation) &&
		(f.PermissionType == kmsg.ACLPermissionTypeAny || f.PermissionType == b.permission) && f.matchesName(b)
}

func (f filter) matchesName(b binding) bool {
	switch {
	case f.ResourcePatternType != kmsg.ACLResourcePatternTypeMatch:
		return (f.ResourcePatternType == kmsg.ACLResourcePatternTypeAny || f.ResourcePatternType == b.pattern) &&
			(f.ResourceName == nil || *f.ResourceName == b.name)
	case f.ResourceName == nil:
		return true
	case b.pattern == kmsg.ACLResourcePatternTypePrefixed:
		return strings.HasPrefix(*f.ResourceName, b.name)
	}
	return b.name == *f.ResourceName || b.name == auth.Wildcard
}
