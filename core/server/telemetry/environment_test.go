package telemetry

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

func TestStandardVariables(t *testing.T) {
	const both = "/v1/metrics gzip,/v1/traces gzip"
	for _, c := range []struct{ flag, variables, requests, metrics, log string }{
		{variables: "OTEL_RESOURCE_ATTRIBUTES=team=shop,", metrics: `team="shop"`, log: "malformed"},
		{variables: "OTEL_SERVICE_NAME=orders", metrics: `service_name="orders"`},
		{flag: "http://HOST", requests: both, metrics: `service_name="wasmill"`},
		{flag: "http://HOST", variables: "OTEL_TRACES_SAMPLER=always_off", requests: "/v1/metrics gzip"},
		{flag: "http://HOST", variables: "OTEL_METRICS_EXPORTER=none", requests: "/v1/traces gzip"},
		{flag: "http://HOST", variables: "OTEL_SDK_DISABLED=true", metrics: "wasmill_"},
		{flag: "http://HOST", variables: "OTEL_EXPORTER_OTLP_COMPRESSION=none", requests: "/v1/metrics,/v1/traces"},
		{flag: "http://HOST", variables: "OTEL_EXPORTER_OTLP_ENDPOINT=http://HOST/other", requests: both},
		{variables: "OTEL_EXPORTER_OTLP_ENDPOINT=http://HOST/", requests: both},
		{variables: "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://HOST/spans", requests: "/spans gzip"},
		{variables: "OTEL_EXPORTER_OTLP_ENDPOINT=http://HOST OTEL_EXPORTER_OTLP_PROTOCOL=grpc", log: "gRPC"},
		{variables: "OTEL_EXPORTER_OTLP_ENDPOINT=user:secret@HOST", log: "not a URL"},
		{flag: "http://user:secret@HOST", requests: "/v1/metrics gzip secret,/v1/traces gzip secret", log: "failed"},
	} {
		t.Run(c.flag+" "+c.variables, func(t *testing.T) {
			var mu sync.Mutex
			var requests []string
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, password, _ := r.BasicAuth()
				mu.Lock()
				defer mu.Unlock()
				requests = append(requests, strings.TrimSpace(r.URL.Path+" "+r.Header.Get("Content-Encoding")+" "+password))
				w.WriteHeader(http.StatusUnauthorized)
			}))
			defer server.Close()
			host := strings.NewReplacer("HOST", server.Listener.Addr().String())
			for _, variable := range strings.Fields(host.Replace(c.variables)) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			var log bytes.Buffer
			started, err := Start(Options{OTLPEndpoint: host.Replace(c.flag), Logger: slog.New(slog.NewTextHandler(&log, nil))})
			if err != nil {
				t.Fatal(err)
			}
			_, span := started.Tracer().Start(t.Context(), "request")
			span.End()
			page := httptest.NewRecorder()
			started.Handler().ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
			if err := started.Shutdown(t.Context()); err != nil {
				t.Fatal(err)
			}
			mu.Lock()
			defer mu.Unlock()
			slices.Sort(requests)
			if got := strings.Join(slices.Compact(requests), ","); got != c.requests {
				t.Errorf("the collector received %q, want %q", got, c.requests)
			}
			if !strings.Contains(page.Body.String(), c.metrics) {
				t.Errorf("the metrics lack %s", c.metrics)
			}
			if got := log.String(); !strings.Contains(got, c.log) || strings.Contains(got, "secret") {
				t.Errorf("logged %q, want %q and no password", got, c.log)
			}
		})
	}
}
