package env

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// No connection is made.
func TestChoiceOfServersAndCredentials(t *testing.T) {
	home := t.TempDir()
	update := FindContextFile(func(string) string { return home }).Update
	if err := update(func(saved *SavedContexts) error {
		saved.Current = "a"
		saved.Contexts["a"] = SavedContext{Servers: []string{"https://a1", "https://a2"}, Token: "A", CA: "a.pem"}
		saved.Contexts["b"] = SavedContext{Servers: []string{"https://b"}, Token: "B"}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		flags     Connection
		env, want string // want: servers, token or token file, CA
	}{
		{Connection{}, "", "[https://a1 https://a2] A a.pem"},
		{Connection{Server: "https://a2/"}, "", "[https://a2] A a.pem"},
		{Connection{Server: "https://a1, a2"}, "", "[https://a1 https://a2] A a.pem"},
		{Connection{Server: "a1"}, "", "[http://a1]"},
		{Connection{Server: "https://a1:1"}, "", "[https://a1:1]"},
		{Connection{Server: "https://a1,https://b"}, "", "[https://a1 https://b]"},
		{Connection{Server: "https://b", Context: "a"}, "", "[https://b]"},
		{Connection{}, "SERVER=https://c", "[https://c]"},
		{Connection{}, "CONTEXT=b", "[https://b] B"},
		{Connection{}, "TOKEN=E TOKEN_FILE=e CA=e.pem", "[https://a1 https://a2] E e.pem"},
		{Connection{TokenFile: "f"}, "TOKEN=E", "[https://a1 https://a2] f a.pem"},
		{Connection{Context: "b"}, "SERVER=https://c TOKEN=E CA=e.pem", "[https://b] B"},
		{Connection{ClientCert: "app.pem"}, "", "[https://a1 https://a2] a.pem"},
		{Connection{Prefix: "to-", Server: "https://c"}, "TOKEN=E CA=e.pem", "[https://c]"},
		{Connection{local: true, Server: "https://a1"}, "TOKEN=E CONTEXT=a", "[https://a1]"},
	} {
		env := map[string]string{"XDG_CONFIG_HOME": home}
		for pair := range strings.FieldsSeq(tc.env) {
			name, value, _ := strings.Cut(pair, "=")
			env["WASMILL_"+name] = value
		}
		to, err := tc.flags.Resolve(func(name string) string { return env[name] }, false)
		got := strings.Fields(fmt.Sprintln(to.Servers, cmp.Or(to.TokenFile, to.Token), to.CA))
		if err != nil || strings.Join(got, " ") != tc.want {
			t.Errorf("%+v: %v, %v", tc, got, err)
		}
	}
}

func TestContextFileLosesNoUpdate(t *testing.T) {
	file := ContextFile(filepath.Join(t.TempDir(), "wasmill", "contexts.json"))
	add := func(name string) error {
		return file.Update(func(saved *SavedContexts) error {
			saved.Contexts[name] = SavedContext{}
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
	if saved, err := file.Load(); err != nil || len(saved.Contexts) != 4 {
		t.Error(saved, err)
	}
	writeFile(t, string(file), "{")
	err := add("e")
	if text, _ := os.ReadFile(string(file)); err == nil || string(text) != "{" {
		t.Errorf("a damaged file became %q: %v", text, err)
	}
}

func TestTokenFileIsReadAgain(t *testing.T) {
	name := filepath.Join(t.TempDir(), "token")
	writeFile(t, name, "first")
	source, err := tokenFileSource(name)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, name, "second")
	if token, err := source(t.Context()); token != "second" {
		t.Error(token, err)
	}
}

func TestTemporaryBrokerInheritsOnlyResourceLimits(t *testing.T) {
	kept := []string{"HOME=/h", "WASMILL_MEMORY_LIMIT=1GiB", "WASMILL_MAX_MODULE_BYTES=64MiB"}
	environ := append([]string{
		"WASMILL_AUTH=on", "WASMILL_TLS_DIR=d", "WASMILL_ADMIN_TOKEN=t", "WASMILL_JOIN=j", "WASMILL_CONFIG=c", "WASMILL_PEER=p",
		"WASMILL_MIN_REPLICATION=3", "OTEL_EXPORTER_OTLP_ENDPOINT=e",
	}, kept...)
	if got := standalone(environ); !slices.Equal(got, kept) {
		t.Error(got)
	}
}
