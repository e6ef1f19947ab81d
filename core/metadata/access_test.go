package metadata

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

func acl(principal, name string) ACL {
	return ACL{principal, "allow", "read", "topic", name, "literal"}
}

func secretStage() []Stage {
	config := json.RawMessage(`{"key":{"$secret":"hmac"}}`)
	return []Stage{{Module: "spare", Config: config, Routes: []string{"dead", "c*"}, Secrets: SecretRefs(config)}}
}

// accessCommands use each command of the security version once. They apply to world.
func accessCommands() []Command {
	credentials := []Credential{{"SCRAM-SHA-256", []byte("salt"), 4096, []byte("stored"), []byte("server")}}
	return []Command{
		AgreeVersion{Version: SecurityVersion},
		PutUser{Name: "alice", Credentials: credentials}, PutUser{Name: "bob"}, DeleteUser{Name: "bob"},
		SeedAdminToken{ID: "s", SHA256: "00", Principal: "User:admin", IfFirst: true},
		AddToken{ID: "a", SHA256: "01", Principal: "User:alice", Description: "CI", LifetimeMS: 1000},
		AddToken{ID: "b", SHA256: "02", Principal: "User:bob"}, RevokeToken{ID: "b"},
		AddACLs{[]ACL{acl("User:alice", "b"), acl("User:alice", "a"), acl("User:carol", "a")}},
		DeleteACLs{[]ACL{acl("User:carol", "a")}},
		SetQuota{Quota{"User:alice", 1, 2, 3, 4, 5}}, SetQuota{Quota{Principal: "User:*"}}, DeleteQuota{"User:*"},
		PutSecret{Name: "hmac", Value: `k"y`}, PutSecret{Name: "old", Value: "x"}, DeleteSecret{"old"},
		SetPipeline{Topic: "orders", Stages: secretStage()},
		PutView{Name: "masked", Topic: "orders", Stages: secretStage()},
		PutDerivation{Name: "copy", Topic: "orders", Output: "clean", Stages: secretStage()},
		AllocateProducerIDs{Count: 10, Owner: "User:alice"},
	}
}

func TestAccessSnapshotGolden(t *testing.T) {
	checkLater(t, snapshotFourth, "image-v4.golden", accessCommands()...)
	for _, c := range accessCommands()[1:] {
		if Needs(c) != SecurityVersion {
			t.Errorf("%s needs version %d", Kind(c), Needs(c))
		}
	}
}

// evolving applies commands to world one by one.
type evolving struct {
	*Image
	t  *testing.T
	at time.Time
}

func evolve(t *testing.T) *evolving { return &evolving{world(t), t, noon} }

func (e *evolving) must(commands ...Command) (r Result) {
	e.t.Helper()
	for _, c := range commands {
		var err error
		if e.Image, r, err = Apply(e.Image, Entry{e.at, c}); err != nil {
			e.t.Fatalf("%s: %v", Kind(c), err)
		}
	}
	return r
}

func (e *evolving) refuse(c Command, code errcode.Code) {
	e.t.Helper()
	if _, _, err := Apply(e.Image, Entry{e.at, c}); !errcode.Is(err, code) {
		e.t.Errorf("%s: got %v, want %v", Kind(c), err, code)
	}
}

func (e *evolving) wantTokens(want ...string) {
	e.t.Helper()
	var got []string
	for _, token := range e.Access().Tokens() {
		got = append(got, token.ID)
	}
	if !slices.Equal(got, want) {
		e.t.Errorf("tokens %q, want %q", got, want)
	}
}

func TestRevokedAdminTokenStaysRevoked(t *testing.T) {
	e := evolve(t)
	first, second := SeedAdminToken{ID: "1", SHA256: "1"}, SeedAdminToken{ID: "2", SHA256: "2"}
	e.must(first, SeedAdminToken{ID: "0", SHA256: "0", IfFirst: true})
	e.wantTokens("1")
	e.must(second, first)
	e.wantTokens("2")
	e.must(RevokeToken{ID: "2"}, second)
	e.wantTokens()
}

func TestTokensFollowTheirUser(t *testing.T) {
	e := evolve(t)
	revision := e.must(PutUser{Name: "alice"}).Version
	login := AddToken{ID: "login", SHA256: "1", Principal: "User:alice", Login: revision}
	e.must(login, AddToken{ID: "job", SHA256: "2", Principal: "User:alice"}, PutUser{Name: "alice", Revision: revision})
	e.wantTokens("job")
	e.refuse(login, errcode.AuthenticationFailed)
	e.refuse(PutUser{Name: "alice", Revision: revision}, errcode.AuthenticationFailed)
	e.must(AddACLs{[]ACL{acl("User:alice", "a"), acl("User:bob", "a")}}, SetQuota{Quota{Principal: "User:alice"}})
	e.must(DeleteUser{Name: "alice"})
	e.wantTokens()
	if a := e.Access(); !slices.Equal(a.ACLs(), []ACL{acl("User:bob", "a")}) || len(a.Quotas()) != 0 {
		t.Errorf("left: %v, %v", a.ACLs(), a.Quotas())
	}
}

func TestTokensAreBounded(t *testing.T) {
	e := evolve(t)
	revision := e.must(PutUser{Name: "alice"}).Version
	for n := range MaxLoginTokens + 1 {
		e.at = e.at.Add(time.Millisecond)
		id := fmt.Sprint(n)
		e.must(AddToken{ID: id, SHA256: id, Principal: "User:alice", Login: revision, LifetimeMS: 1000})
	}
	if a := e.Access(); len(a.Tokens()) != MaxLoginTokens || a.Token("0") != nil {
		t.Errorf("%d login tokens, the oldest is %v", len(a.Tokens()), a.Token("0"))
	}
	e.at = e.at.Add(time.Second)
	e.must(AddToken{ID: "new", SHA256: "new"})
	e.wantTokens("new")
}

func TestACLsAreASortedSet(t *testing.T) {
	e := evolve(t)
	a, b, c := acl("User:x", "a"), acl("User:x", "b"), acl("User:x", "c")
	e.must(AddACLs{[]ACL{b}})
	before := e.Image
	if e.must(AddACLs{[]ACL{c, b, a, c}}); !slices.Equal(e.Access().ACLs(), []ACL{a, b, c}) {
		t.Errorf("got %v", e.Access().ACLs())
	}
	if e.must(AddACLs{[]ACL{a}}).Changed || len(before.Access().ACLs()) != 1 {
		t.Error("a duplicate changed the state, or an older image changed")
	}
	if r := e.must(DeleteACLs{[]ACL{b, acl("User:y", "b")}}); !slices.Equal(r.DeletedACLs(), []ACL{b}) {
		t.Errorf("deleted %v", r.DeletedACLs())
	}
	e.refuse(DeleteACLs{[]ACL{b}}, errcode.NotFound)
}

func TestProducerIDsHaveOneOwner(t *testing.T) {
	e := evolve(t)
	seen := map[int64]string{}
	for _, owner := range []string{"", "a", "b", "", "a", "b", ""} {
		first := e.must(AllocateProducerIDs{Count: 1000, From: 1 << 40, Owner: owner}).FirstProducerID
		for id := first; id < first+1000; id++ {
			if _, twice := seen[id]; twice {
				t.Fatalf("id %d was issued twice", id)
			}
			seen[id] = owner
		}
	}
	for id, owner := range seen {
		if got := e.Access().ProducerOwner(id); got != owner || !e.GaveProducerID(id) {
			t.Fatalf("id %d of %q belongs to %q", id, owner, got)
		}
	}
}

func TestSecretInUseIsFrozen(t *testing.T) {
	e := evolve(t)
	use := SetPipeline{Topic: "orders", Stages: secretStage()}
	e.refuse(use, errcode.InvalidPipeline)
	e.must(PutSecret{Name: "hmac", Value: "one"}, PutSecret{Name: "hmac", Value: `t"wo`}, use, PutSecret{Name: "hmac", Value: `t"wo`})
	e.refuse(PutSecret{Name: "hmac", Value: "three"}, errcode.SecretInUse)
	e.refuse(DeleteSecret{"hmac"}, errcode.SecretInUse)
	config, _, err := e.Access().ExpandSecretsWith(e.Pipeline("orders").Stages[0], nil)
	if err != nil || string(config) != `{"key":"t\"wo"}` {
		t.Errorf("expanded to %s, %v", config, err)
	}
	e.must(DeletePipeline{Topic: "orders"}, DeleteSecret{"hmac"})
}

func TestSecretRefs(t *testing.T) {
	for config, want := range map[string][]string{
		`[{ "$secret" : "b" },{"x":{"$secret":"a"}},{"$secret":"b"}]`: {"a", "b"},
		`{"text":"{\"$secret\":\"a\"}","field":"$secret"}`:            nil,
	} {
		raw := json.RawMessage(config)
		if got := SecretRefs(raw); !slices.Equal(got, want) || CheckSecretRefs(raw) != nil {
			t.Errorf("%s: got %q, %v", config, got, CheckSecretRefs(raw))
		}
	}
	for _, config := range []string{`{"$secret":1}`, `{"$secret":"a","b":1}`, `{"b":1,"$secret":"a"}`} {
		if CheckSecretRefs(json.RawMessage(config)) == nil {
			t.Errorf("%s is accepted", config)
		}
	}
}

func TestRoutes(t *testing.T) {
	s := Stage{Routes: []string{"dead", "eu-*"}}
	for topic, want := range map[string]bool{"dead": true, "dead2": false, "eu-": true, "eu-1": true, "us-1": false} {
		if s.MayRoute(topic) != want || !new(Stage).MayRoute(topic) || (&Stage{Routes: []string{}}).MayRoute(topic) {
			t.Errorf("%s: want %v", topic, want)
		}
	}
	evolve(t).refuse(SetPipeline{Topic: "orders", Stages: []Stage{{Module: "spare", Routes: []string{"a*b"}}}},
		errcode.InvalidPipeline)
}
