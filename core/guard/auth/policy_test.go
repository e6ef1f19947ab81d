package auth

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

// naive evaluates ACLs one by one, as the manual describes it.
func naive(acls []api.ACL, id *Identity, op Operation, r Resource) bool {
	allowed := false
	for _, a := range acls {
		who := a.Principal == id.Principal || a.Principal == "User:*" || slices.Contains(id.Groups, a.Principal)
		what := a.Name == r.Name || a.Name == "*" || a.Pattern == "prefixed" && strings.HasPrefix(r.Name, a.Name)
		if !who || !what || a.ResourceType != string(r.Type) {
			continue
		}
		same := a.Operation == string(op) || a.Operation == "all"
		if a.Permission == "deny" && same {
			return false
		}
		allowed = allowed || a.Permission == "allow" && (same || op == Describe && a.Operation != "create")
	}
	return allowed
}

func TestPolicyAgreesWithANaiveEvaluation(t *testing.T) {
	names := []string{"a", "b", "aa", "ab", "ba", "aab", "abb"}
	ops := []Operation{Read, Write, Create, Describe}
	acl := rapid.Custom(func(t *rapid.T) api.ACL {
		a := api.ACL{
			Principal:  rapid.SampledFrom([]string{"User:u", "User:v", "User:*", "Group:g", "Group:h"}).Draw(t, "who"),
			Permission: rapid.SampledFrom([]string{Allow, Allow, Deny}).Draw(t, "permission"),
			Operation:  string(rapid.SampledFrom(append(ops, All)).Draw(t, "op")), ResourceType: "topic",
			Name: rapid.SampledFrom(append(names, "*")).Draw(t, "name"), Pattern: Literal,
		}
		if a.Name != "*" && rapid.Bool().Draw(t, "prefixed") {
			a.Pattern = Prefixed
		}
		return a
	})
	rapid.Check(t, func(t *rapid.T) {
		acls := rapid.SliceOfN(acl, 0, 12).Draw(t, "acls")
		p, id := NewPolicy(acls), &Identity{Principal: "User:u", Groups: []string{"Group:g"}}
		for _, op := range ops {
			for _, name := range names {
				if got := p.Decide(id, op, Topic.Named(name)) == Allowed; got != naive(acls, id, op, Topic.Named(name)) {
					t.Fatalf("%s on %s: got %v", op, name, got)
				}
				if p.Decide(id, op, View.Named(name)) != Unlisted {
					t.Fatalf("a topic ACL decides on view %s", name)
				}
			}
			for _, prefix := range append(names, "") {
				covered := naive(acls, id, op, Topic.Named(prefix+"z"))
				for _, name := range names {
					covered = covered && (!strings.HasPrefix(name, prefix) || naive(acls, id, op, Topic.Named(name)))
				}
				if p.Covers(id, op, Topic, prefix) != covered {
					t.Fatalf("%s on prefix %q: want %v", op, prefix, covered)
				}
			}
		}
	})
}

func TestExpandRefusesACLsThatWouldNotMeanWhatTheySay(t *testing.T) {
	for want, acl := range map[string]api.ACL{
		"User:NAME":         {Principal: "alice", Operation: "read", ResourceType: "topic", Name: "t"},
		"only wildcard":     {Principal: "User:a*", Operation: "read", ResourceType: "topic", Name: "t"},
		"no colon":          {Principal: "User:Gruop:ops", Operation: "read", ResourceType: "topic", Name: "t"},
		"control":           {Principal: "User:a\nb", Operation: "read", ResourceType: "topic", Name: "t"},
		"reserved":          {Principal: Anonymous, Operation: "read", ResourceType: "topic", Name: "t"},
		"superuser":         {Principal: Admin, Permission: Deny, Operation: "read", ResourceType: "topic", Name: "t"},
		"either":            {Principal: "User:a", Operation: "read", Role: "consumer", Name: "t"},
		"has no operation":  {Principal: "User:a", Operation: "write", ResourceType: "view", Name: "t"},
		"resource_type":     {Principal: "User:a", Operation: "all", Name: "t"},
		"name is missing":   {Principal: "User:a", Role: "consumer"},
		"omit the *":        {Principal: "User:a", Permission: Deny, Operation: "read", ResourceType: "topic", Name: "pii-*"},
		"use allow or deny": {Principal: "User:a", Permission: "DENY", Operation: "read", ResourceType: "topic", Name: "t"},
		"has no names":      {Principal: "User:a", Operation: "alter", ResourceType: "cluster", Name: "t"},
		"applies to":        {Principal: "User:a", Role: "producer", ResourceType: "view", Name: "t"},
		"is unknown":        {Principal: "User:a", Role: "root"},
	} {
		if _, err := Expand([]api.ACL{acl}); !errcode.Is(err, errcode.InvalidRequest) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", acl, err, want)
		}
	}
}

func TestRoleOnSomeNamesExcludesTheCluster(t *testing.T) {
	acls, err := Expand([]api.ACL{{Principal: "User:a", Role: "admin", Name: "team-", Pattern: Prefixed}})
	if err != nil {
		t.Fatal(err)
	}
	p, id := NewPolicy(acls), &Identity{Principal: "User:a"}
	for r, want := range map[Resource]Verdict{
		Topic.Named("team-x"): Allowed, Topic.Named("other"): Unlisted, TheCluster: Unlisted, TheSecurity: Unlisted,
	} {
		if got := p.Decide(id, Alter, r); got != want {
			t.Errorf("%v: got %v, want %v", r, got, want)
		}
	}
}
