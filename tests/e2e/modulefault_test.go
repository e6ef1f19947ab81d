package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/tests/harness"
)

func runCLI(t *testing.T, b *harness.Broker, args ...string) {
	t.Helper()
	if r := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, args...); r.Code != 0 {
		t.Fatalf("%v: %+v", args, r)
	}
}

// maskedTopic returns a stopped broker whose topic "t" masks addresses, and skips the stage if the module fails.
func maskedTopic(t *testing.T) *harness.Broker {
	t.Helper()
	b := harness.Start(t, harness.Options{Env: compileAlways})
	topic(t, b.Client(t), "t", 1)
	runCLI(t, b, "module", "push", "--builtin", "pii")
	stages := []byte(`{"stages":[{"module":"pii","on_error":"skip"}]}`)
	if a := call(t, b, "PUT", "/v1/topics/t/pipeline", stages); a.Status >= http.StatusMultipleChoices {
		t.Fatalf("%s", a.Body)
	}
	b.Stop(t)
	return b
}

func produceAddress(t *testing.T, b *harness.Broker) answer {
	t.Helper()
	return call(t, b, "POST", "/v1/topics/t/records", []byte("to ann@example.org"), "Content-Type", "text/plain")
}

func expectMasking(t *testing.T, b *harness.Broker) {
	t.Helper()
	a := produceAddress(t, b)
	if got := values(rows(t, b.Client(t), "t", 0)); len(got) != 1 || got[0] != "to [email]" {
		t.Fatalf("stored %q; response: %s", got, a.Body)
	}
}

func onlyFile(t *testing.T, pattern string) string {
	t.Helper()
	files := must(filepath.Glob(pattern))(t)
	if len(files) != 1 {
		t.Fatalf("%s matches %q", pattern, files)
	}
	return files[0]
}

func zeroNearStart(name string) error {
	data, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	clear(data[64:576])
	return os.WriteFile(name, data, 0o600)
}

func TestStoredModuleFaultIsRetriable(t *testing.T) {
	for name, damage := range map[string]func(string) error{"missing": os.Remove, "damaged": zeroNearStart} {
		t.Run(name, func(t *testing.T) {
			b := maskedTopic(t)
			if err := damage(onlyFile(t, b.Data+"/modules/*.wasm")); err != nil {
				t.Fatal(err)
			}
			b = b.Restart(t)
			want := refusal{code: errcode.ModuleUnavailable, status: http.StatusServiceUnavailable}
			want.expect(t, produceAddress(t, b))
			want.expect(t, call(t, b, "GET", "/v1/modules/pii", nil, "Accept", typeWasm))
			want.expect(t, call(t, b, "GET", "/v1/topics/t/records?module=pii", nil))
			want.expect(t, call(t, b, "PUT", "/v1/topics/t/pipeline", []byte(`{"stages":[{"module":"pii"}]}`)))
			runCLI(t, b, "module", "push", "--builtin", "pii")
			expectMasking(t, b)
		})
	}
}

func TestStoredModuleIsRecompiledAfterCacheDamage(t *testing.T) {
	b := maskedTopic(t)
	if err := zeroNearStart(onlyFile(t, b.Data+"/wasm-cache/*/*/*/*")); err != nil { // the table of function offsets
		t.Fatal(err)
	}
	expectMasking(t, b.Restart(t))
}

func TestStoredModuleIgnoresLoweredUploadLimit(t *testing.T) {
	expectMasking(t, harness.Start(t, harness.Options{Data: maskedTopic(t).Data, Args: []string{"--max-module-bytes=4KiB"}}))
}

func TestUnwritableCacheIsRetriable(t *testing.T) {
	b := harness.Start(t, harness.Options{})
	cache := filepath.Join(b.Data, "wasm-cache")
	os.Remove(cache)
	if err := os.WriteFile(cache, nil, 0o600); err != nil { // permissions would not stop root
		t.Fatal(err)
	}
	push := func() answer { return call(t, b, "PUT", "/v1/modules/m", stamping("x"), "Content-Type", typeWasm) }
	refusal{code: errcode.ModuleUnavailable}.expect(t, push())
	os.Remove(cache)
	if a := push(); a.Status != http.StatusCreated {
		t.Fatalf("after the repair: %s", a.Body)
	}
}
