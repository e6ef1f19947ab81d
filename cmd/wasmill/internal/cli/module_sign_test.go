package cli

import (
	"context"
	"crypto/ed25519"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/modules"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// serveSignedOnly starts a broker that trusts the key in a file, and returns its address.
func serveSignedOnly(t *testing.T, keyFile string) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	key, err := modules.ReadSigningKey(keyFile)
	check(err)
	logger := slog.New(slog.DiscardHandler)
	b, err := broker.Open(t.Context(), broker.Options{
		DataDir: t.TempDir(), Logger: logger, Version: "test", ModuleKeys: []ed25519.PublicKey{key.Public().(ed25519.PublicKey)},
	})
	check(err)
	s, err := httpapi.New(httpapi.Options{Logger: logger}, b)
	check(err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	served := make(chan error, 1)
	go func() { served <- s.Serve(ln) }()
	t.Cleanup(func() { check(errors.Join(s.Shutdown(context.Background()), <-served, b.Close(context.Background()))) })
	return "http://" + ln.Addr().String()
}

func TestSignAndPush(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, "", "module", "keygen", "release")
	must(t, "", "module", "keygen", "other")
	err := errors.Join(os.WriteFile("m.wasm", wasmtest.Identity(), 0o644),
		os.WriteFile("s.js", []byte("export function transform(r, out) { out.keep() }"), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	signedOnly := serveSignedOnly(t, "release.key")
	steps := []struct{ command, problem string }{
		{"keygen release", "file exists"},
		{"push m.wasm", "not signed"},
		{"push s.js", "not signed"},
		{"push --builtin redact", "not signed"},
		{"push m.wasm --sign-key other.key", "not signed by a trusted key"},
		{"push m.wasm --sign-key release.pub", "not an unencrypted Ed25519 private key"},
		{"push m.wasm --sign-key release.key", ""},
		{"sign m.wasm --sign-key release.key", ""},
		{"push m m.signed.wasm", ""},
	}
	if !testing.Short() { // it compiles QuickJS
		steps = append(steps, struct{ command, problem string }{"push s.js --sign-key release.key --timeout 10m", ""})
	}
	for _, step := range steps {
		r := at(t, signedOnly, "", strings.Fields("module "+step.command)...)
		if (r.code == exit.OK) != (step.problem == "") || !strings.Contains(r.err, step.problem) {
			t.Errorf("module %s: exit %d, %s", step.command, r.code, r.err)
		}
	}
}
