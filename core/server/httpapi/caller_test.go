package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// contextRecorder is an Observer that reports the context with which each request calls the broker.
type contextRecorder chan context.Context

func (r contextRecorder) RequestStarted(ctx context.Context, _ *Request) context.Context {
	r <- ctx
	return ctx
}

func (contextRecorder) RequestFinished(context.Context, *Request) {}

func TestEveryRouteCarriesItsCaller(t *testing.T) {
	t.Parallel()
	all := allRoutes(t)
	contexts := make(contextRecorder, len(all))
	ts := serveRealWith(t, Options{Admission: admission.Default(), Observer: contexts})
	parameter := regexp.MustCompile(`\{\w+\}`)
	for i, rt := range all { // two requests in a row share an agent
		ts.do(rt.Method, parameter.ReplaceAllString(rt.Pattern, "0"), nil,
			"User-Agent", fmt.Sprint("agent/", i/2), headerRequestID, fmt.Sprint("r", i))
	}
	if len(contexts) != len(all) {
		t.Fatalf("%d requests were routed, want %d", len(contexts), len(all))
	}
	for i, rt := range all { // checked last: a later request must not change an earlier context
		got, _ := broker.CallerOf(<-contexts)
		want := broker.Caller{Address: got.Address, Agent: fmt.Sprint("agent/", i/2), RequestID: fmt.Sprint("r", i)}
		if rt.Waits || rt.Produces {
			want.RequestID = ""
		}
		if got != want || !strings.HasPrefix(got.Address, "127.0.0.1:") {
			t.Errorf("%s %s: caller %+v, want %+v with a loopback address", rt.Method, rt.Pattern, got, want)
		}
	}
}

func TestPromoteRollbackAndResetAreAudited(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	b := openBroker(t, broker.Options{Logger: slog.New(slog.NewTextHandler(log, nil))})
	ts := serveBroker(t, Options{}, b)
	const pipeline = `{"stages":[{"module":"m"}],"candidate":{"stages":[{"module":"m"},{"module":"m"}]}}`
	module := bytes.NewReader(wasmtest.Commands(0))
	ts.want(http.StatusCreated, ts.post("/v1/topics", mediaJSON, `{"name":"t"}`))
	ts.want(http.StatusCreated, ts.do("PUT", "/v1/modules/m", module, "Content-Type", "application/wasm"))
	ts.want(http.StatusCreated, ts.do("PUT", "/v1/topics/t/pipeline", strings.NewReader(pipeline),
		"Content-Type", mediaJSON))

	for i, c := range []struct{ path, body, message string }{
		{"/v1/topics/t/pipeline/promote", "", "pipeline set"},
		{"/v1/topics/t/pipeline/rollback", "", "pipeline set"},
		{"/v1/groups/g/reset", `{"topic":"t","to":"earliest"}`, "consumer group reset"},
	} {
		id := fmt.Sprint("r", i)
		ts.want(http.StatusOK, ts.post(c.path, mediaJSON, c.body, "User-Agent", "deploy/1", headerRequestID, id))
		want := regexp.MustCompile(`msg="` + c.message + `".* by=127\.0\.0\.1:\d+ agent=deploy/1 request_id=` + id)
		if text, err := os.ReadFile(log.Name()); err != nil || !want.Match(text) {
			t.Errorf("%s: no log line matches %s (%v):\n%s", c.path, want, err, text)
		}
	}
}

// These routes get the cached context, for which wire.TestCallerOfProduceAndFetchIsNotAllocated counts allocations.
func TestProduceAndFetchRoutesAreMarked(t *testing.T) {
	for _, rt := range allRoutes(t) {
		hot := strings.HasSuffix(rt.Pattern, "/records") || strings.HasSuffix(rt.Pattern, "/fetch")
		if hot && rt.Method != "DELETE" && !rt.Waits && !rt.Produces {
			t.Errorf("%s %s neither waits nor produces", rt.Method, rt.Pattern)
		}
	}
}
