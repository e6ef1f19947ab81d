package auth

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Values of an ACL's permission and pattern.
const (
	Allow    = "allow"
	Deny     = "deny"
	Literal  = "literal"
	Prefixed = "prefixed"
)

const maxPrincipalBytes = 1024

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// CheckPrincipal refuses a principal that no caller can match.
func CheckPrincipal(principal string) error {
	kind, name, _ := strings.Cut(principal, ":")
	switch {
	case kind+":" != UserPrefix && kind+":" != GroupPrefix || name == "":
		return invalid("principal %.64q is invalid; write User:NAME or Group:NAME", principal)
	case len(principal) > maxPrincipalBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return invalid("a principal must be UTF-8 text of at most %d bytes, without control characters", maxPrincipalBytes)
	case kind+":" == UserPrefix && strings.Contains(name, ":") && !strings.Contains(name, "=") &&
		!strings.HasPrefix(principal, OIDCPrefix):
		return invalid("principal %.64q is invalid; a user name has no colon, and groups begin with Group:", principal)
	case principal == Anonymous:
		return invalid("%s is reserved; requests without credentials are always refused", Anonymous)
	case strings.HasSuffix(name, Wildcard) && principal != Everyone:
		return invalid("principal %.64q is invalid; the only wildcard is %s", principal, Everyone)
	}
	return nil
}

// ParseQuery validates the operation and resource of a query.
func ParseQuery(q api.AccessQuery) (Operation, Resource, error) {
	op, r := Operation(q.Operation), Resource{Type(q.ResourceType), q.Name}
	if err := checkOperation(op, r.Type); err != nil {
		return op, r, err
	}
	if r.Type.singleton() {
		return op, r.Type.Named(Wildcard), nil
	}
	if fault := nameFault(r.Type, r.Name); fault != "" {
		return op, r, invalid("name %.64q is invalid: %s", r.Name, fault)
	}
	return op, r, nil
}

// nameFault is abi.NameFault, except for the types that Kafka clients can give any name.
func nameFault(t Type, name string) string {
	if t == Topic { // it also names a subject of the schema registry, which can be the path of an imported file
		return abi.NameFault(strings.ReplaceAll(name, "/", "_"))
	}
	if t != Group && t != TransactionalID || name == "" {
		return abi.NameFault(name)
	}
	if len(name) > maxPrincipalBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return "it must be UTF-8 text of at most 1024 bytes, without control characters"
	}
	return ""
}

func checkOperation(op Operation, t Type) error {
	if operations[t] == nil {
		return invalid("resource_type %.64q is unknown; use one of %v", t, slices.Sorted(maps.Keys(operations)))
	}
	if !t.has(op) {
		return invalid("resource type %s has no operation %.64q; use one of %v", t, op, operations[t])
	}
	return nil
}

// Expand validates ACLs as a client writes them, fills in the defaults, and replaces each role by its operations.
func Expand(acls []api.ACL) ([]api.ACL, error) {
	if len(acls) == 0 {
		return nil, invalid("the request lists no ACLs")
	}
	var all []api.ACL
	for n, acl := range acls {
		expanded, err := expandRole(acl)
		for i := 0; err == nil && i < len(expanded); i++ {
			err = complete(&expanded[i])
		}
		if err != nil {
			return nil, invalid("ACL %d: %s", n, errcode.From(err).Detail)
		}
		all = append(all, expanded...)
	}
	return all, nil
}

func expandRole(acl api.ACL) ([]api.ACL, error) {
	if (acl.Role == "") == (acl.Operation == "") {
		return nil, invalid("set either operation or role")
	}
	if acl.Role == "" {
		return []api.ACL{acl}, nil
	}
	at := slices.IndexFunc(roles, func(r role) bool { return r.name == acl.Role })
	if at < 0 {
		return nil, invalid("role %.64q is unknown; use admin, operator, monitor, developer, producer or consumer", acl.Role)
	}
	r := roles[at]
	if r.global {
		acl.Name = cmp.Or(acl.Name, Wildcard)
	}
	var expanded []api.ACL
	for _, t := range slices.Sorted(maps.Keys(r.operations)) {
		// A role that is limited to some names must not include the cluster.
		if acl.ResourceType != string(t) && (acl.ResourceType != "" || t.singleton() && acl.Name != Wildcard) {
			continue
		}
		for _, op := range r.operations[t] {
			one := acl
			one.Role, one.ResourceType, one.Operation = "", string(t), string(op)
			expanded = append(expanded, one)
		}
	}
	if expanded == nil {
		return nil, invalid("role %s applies to %v, not to %.64q", r.name, slices.Sorted(maps.Keys(r.operations)),
			acl.ResourceType)
	}
	return expanded, nil
}

// complete validates an ACL without a role, and fills in its defaults.
func complete(acl *api.ACL) error {
	acl.Permission, acl.Pattern = cmp.Or(acl.Permission, Allow), cmp.Or(acl.Pattern, Literal)
	op, t := Operation(acl.Operation), Type(acl.ResourceType)
	if op == All || acl.Permission == Allow && slices.Contains(unchecked[t], op) {
		op = Describe // exists for each type
	}
	if err := cmp.Or(CheckPrincipal(acl.Principal), checkOperation(op, t)); err != nil {
		return err
	}
	if t.singleton() {
		acl.Name = cmp.Or(acl.Name, Wildcard)
	}
	switch {
	case acl.Principal == Admin:
		return invalid("%s is the superuser; ACLs do not apply to it", Admin)
	case acl.Permission != Allow && acl.Permission != Deny:
		return invalid("permission is %.64q; use allow or deny", acl.Permission)
	case acl.Pattern != Literal && acl.Pattern != Prefixed:
		return invalid("pattern is %.64q; use literal or prefixed", acl.Pattern)
	case acl.Name == Wildcard && acl.Pattern == Literal:
		return nil
	case t.singleton():
		return invalid("resource type %s has no names; omit name and pattern", t)
	case acl.Name == "":
		return invalid(`name is missing; name a resource, or use "*" for all`)
	case strings.Contains(acl.Name, Wildcard):
		return invalid("name %.64q is invalid; for a prefix, omit the * and set pattern to prefixed", acl.Name)
	}
	if fault := nameFault(t, acl.Name); fault != "" {
		return invalid("name %.64q is invalid: %s", acl.Name, fault)
	}
	return nil
}
