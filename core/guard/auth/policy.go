package auth

import (
	"iter"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

// Verdict is what the ACLs say about an operation. A higher verdict overrides a lower one.
type Verdict uint8

// The verdicts.
const (
	Unlisted Verdict = iota // no ACL matches, so the operation is refused
	Allowed
	Denied
)

// Policy is an immutable index of ACLs. The cost of a decision does not depend on the number of ACLs.
type Policy struct {
	rules   index
	denials index // the part of rules that denies
	// subjectDenials are the denials of certificate subjects, by subjectKey, so that they apply in every spelling.
	// Grants need the exact spelling, so that no other subject gains access.
	subjectDenials index
}

type index map[ruleKey]*rules

type ruleKey struct {
	principal string
	resource  Type
	operation Operation
}

// rules are the verdicts for one ruleKey. The wildcard is the empty prefix.
type rules struct {
	literals, prefixes map[string]Verdict
	lengths            []int // of the prefixes
}

// NewPolicy indexes complete ACLs, as Expand returns them.
func NewPolicy(acls []api.ACL) *Policy {
	p := &Policy{rules: index{}, denials: index{}, subjectDenials: index{}}
	for _, acl := range acls {
		t, granted, verdict := Type(acl.ResourceType), Operation(acl.Operation), Denied
		if acl.Permission == Allow {
			verdict = Allowed
		}
		var subject string
		if verdict == Denied {
			subject = subjectKey(acl.Principal)
		}
		for _, op := range operations[t] {
			if granted == op || granted == All || verdict == Allowed && granted.implies(op) {
				p.rules.add(ruleKey{acl.Principal, t, op}, acl, verdict)
				if verdict == Denied {
					p.denials.add(ruleKey{acl.Principal, t, op}, acl, verdict)
				}
				if subject != "" {
					p.subjectDenials.add(ruleKey{subject, t, op}, acl, verdict)
				}
			}
		}
	}
	return p
}

func (i index) add(key ruleKey, acl api.ACL, verdict Verdict) {
	r := i[key]
	if r == nil {
		r = &rules{literals: map[string]Verdict{}, prefixes: map[string]Verdict{}}
		i[key] = r
	}
	name := strings.TrimSuffix(acl.Name, Wildcard)
	if acl.Pattern == Literal && name != "" {
		r.literals[name] = max(r.literals[name], verdict)
		return
	}
	r.prefixes[name] = max(r.prefixes[name], verdict)
	if !slices.Contains(r.lengths, len(name)) {
		r.lengths = append(r.lengths, len(name))
	}
}

// matching yields the rules of the identity's principal, of its groups and of everyone, and the denials of its former
// principal and of its subject.
func (p *Policy) matching(id *Identity, op Operation, t Type) iter.Seq[*rules] {
	return func(yield func(*rules) bool) {
		visit := func(principal string) bool {
			r := p.rules[ruleKey{principal, t, op}]
			return r == nil || yield(r)
		}
		more := visit(id.Principal) && visit(Everyone)
		for n := 0; more && n < len(id.Groups); n++ {
			more = visit(id.Groups[n])
		}
		if more && id.Former != "" {
			r := p.denials[ruleKey{id.Former, t, op}]
			more = r == nil || yield(r)
		}
		if more && len(p.subjectDenials) > 0 {
			if r := p.subjectDenials[ruleKey{subjectKey(id.Principal), t, op}]; r != nil {
				yield(r)
			}
		}
	}
}

// byPrefix is the verdict of the prefixes that name begins with.
func (r *rules) byPrefix(name string) (v Verdict) {
	for _, n := range r.lengths {
		if n <= len(name) {
			v = max(v, r.prefixes[name[:n]])
		}
	}
	return v
}

// Decide evaluates an operation on a resource.
func (p *Policy) Decide(id *Identity, op Operation, resource Resource) (v Verdict) {
	if id.Principal == Admin {
		return Allowed
	}
	for r := range p.matching(id, op, resource.Type) {
		v = max(v, r.literals[resource.Name], r.byPrefix(resource.Name))
	}
	return v
}

// Covers reports whether an operation is allowed on every possible name with a prefix.
func (p *Policy) Covers(id *Identity, op Operation, t Type, prefix string) bool {
	if id.Principal == Admin {
		return true
	}
	v := Unlisted
	for r := range p.matching(id, op, t) {
		v = max(v, r.byPrefix(prefix))
		for _, names := range []map[string]Verdict{r.literals, r.prefixes} {
			for name, verdict := range names {
				if verdict == Denied && strings.HasPrefix(name, prefix) {
					return false
				}
			}
		}
	}
	return v == Allowed
}

// Grants lists the names and prefixes on which some ACL allows an operation. Other ACLs may deny it.
func (p *Policy) Grants(id *Identity, op Operation, t Type) (names, prefixes []string) {
	if id.Principal == Admin {
		return nil, []string{""}
	}
	allowed := func(list []string, verdicts map[string]Verdict) []string {
		for name, verdict := range verdicts {
			if verdict == Allowed {
				list = append(list, name)
			}
		}
		return list
	}
	for r := range p.matching(id, op, t) {
		names, prefixes = allowed(names, r.literals), allowed(prefixes, r.prefixes)
	}
	return names, prefixes
}
