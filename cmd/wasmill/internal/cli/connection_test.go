package cli

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
)

// No connection is made.
func TestChoiceOfServersAndCredentials(t *testing.T) {
	s := newShell(t)
	noError(t, contextFile(s.contextFile()).update(func(saved *savedContexts) error {
		saved.Current = "a"
		saved.Contexts["a"] = savedContext{Servers: []string{"https://a1", "https://a2"}, Token: "A", CA: "a.pem"}
		saved.Contexts["b"] = savedContext{Servers: []string{"https://b"}, Token: "B"}
		return nil
	}))
	for _, tc := range []struct {
		flags     connection
		env, want string // want: servers, token or token file, CA
	}{
		{connection{}, "", "[https://a1 https://a2] A a.pem"},
		{connection{server: "https://a2/"}, "", "[https://a2] A a.pem"},
		{connection{server: "https://a1, a2"}, "", "[https://a1 https://a2] A a.pem"},
		{connection{server: "a1"}, "", "[http://a1]"},
		{connection{server: "https://a1:1"}, "", "[https://a1:1]"},
		{connection{server: "https://a1,https://b"}, "", "[https://a1 https://b]"},
		{connection{server: "https://b", context: "a"}, "", "[https://b]"},
		{connection{}, "SERVER=https://c", "[https://c]"},
		{connection{}, "CONTEXT=b", "[https://b] B"},
		{connection{}, "TOKEN=E TOKEN_FILE=e CA=e.pem", "[https://a1 https://a2] E e.pem"},
		{connection{tokenFile: "f"}, "TOKEN=E", "[https://a1 https://a2] f a.pem"},
		{connection{context: "b"}, "SERVER=https://c TOKEN=E CA=e.pem", "[https://b] B"},
		{connection{clientCert: "app.pem"}, "", "[https://a1 https://a2] a.pem"},
		{connection{prefix: "to-", server: "https://c"}, "TOKEN=E CA=e.pem", "[https://c]"},
		{connection{local: true, server: "https://a1"}, "TOKEN=E CONTEXT=a", "[https://a1]"},
	} {
		env := s
		for pair := range strings.FieldsSeq(tc.env) {
			name, value, _ := strings.Cut(pair, "=")
			env = env.with("WASMILL_"+name, value)
		}
		to, err := tc.flags.resolve(env.getenv, false)
		got := strings.Fields(fmt.Sprintln(to.Servers, cmp.Or(to.tokenFile, to.Token), to.CA))
		if err != nil || strings.Join(got, " ") != tc.want {
			t.Errorf("%+v: %v, %v", tc, got, err)
		}
	}
	s.expect(ExitNotFound, "context list", "", "context use c")
	s.with("WASMILL_SERVER", server).expect(ExitNotFound, `context "c"`, "", "topic list --context c")
	s.ok("", "context delete a")
	if _, saved := s.stored(); saved.Current != "" || len(saved.Contexts) != 1 {
		t.Errorf("after the deletion: %+v", saved)
	}
}

func TestContextFileLosesNoUpdate(t *testing.T) {
	s := newShell(t)
	add := func(name string) error {
		return contextFile(s.contextFile()).update(func(saved *savedContexts) error {
			saved.Contexts[name] = savedContext{}
			return nil
		})
	}
	var updates sync.WaitGroup
	for _, name := range []string{"a", "b", "c", "d"} {
		updates.Go(func() {
			if err := add(name); err != nil {
				t.Error(err)
			}
		})
	}
	updates.Wait()
	if text, saved := s.stored(); len(saved.Contexts) != 4 {
		t.Error(text)
	}
	noError(t, os.WriteFile(s.contextFile(), []byte("{"), 0o600))
	err := add("e")
	if text, _ := os.ReadFile(s.contextFile()); err == nil || string(text) != "{" {
		t.Errorf("a damaged file became %q: %v", text, err)
	}
}

func TestTokenFileIsReadAgain(t *testing.T) {
	name := newShell(t).file("first")
	source, err := tokenFileSource(name)
	noError(t, err)
	noError(t, os.WriteFile(name, []byte("second"), 0o600))
	if token, err := source(t.Context()); token != "second" {
		t.Error(token, err)
	}
}

func TestOneTrailingNewlineIsRemoved(t *testing.T) {
	for text, want := range map[string]string{"a": "a", " a \n": " a ", "a\r\n": "a", "a\n\n": "a\n", "a\r": "a\r"} {
		for raw, want := range map[bool]string{false: want, true: text} {
			if got, err := (secretInput{raw: raw}).read(t.Context(), Streams{In: strings.NewReader(text)}); got != want {
				t.Errorf("%q, raw %v: %q, %v", text, raw, got, err)
			}
		}
	}
}

func TestTemporaryBrokerIgnoresSecurityVariables(t *testing.T) {
	environ := []string{"WASMILL_AUTH=on", "WASMILL_TLS_DIR=d", "WASMILL_ADMIN_TOKEN=t", "WASMILL_LOG_LEVEL=debug"}
	if got := withoutSecurity(environ); !slices.Equal(got, []string{"WASMILL_LOG_LEVEL=debug"}) {
		t.Error(got)
	}
}
