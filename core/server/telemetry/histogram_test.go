package telemetry

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/metric/metricdata/metricdatatest"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/wasmill/wasmill/core/server/httpapi"
)

// TestHistogramIsTheSDKs: what is counted by ourselves is what OpenTelemetry's own histogram makes of the same durations.
func TestHistogramIsTheSDKs(t *testing.T) {
	took := []time.Duration{
		0, 1, 50 * us, 50*us + 1, 70 * us, 100 * us, 2500 * us, 3 * ms, time.Second, 60 * time.Second, 60*time.Second + 1, time.Hour,
	}
	reader := sdkmetric.NewManualReader()
	var bounds []float64
	for _, b := range durationBounds {
		bounds = append(bounds, b.Seconds())
	}
	theirs, err := sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader), sdkmetric.WithView(sdkmetric.NewView(
		sdkmetric.Instrument{Name: "d"}, sdkmetric.Stream{Aggregation: sdkmetric.AggregationExplicitBucketHistogram{Boundaries: bounds}},
	))).Meter("m").Float64Histogram("d")
	if err != nil {
		t.Fatal(err)
	}
	ours := &histogram{labels: *attribute.EmptySet()}
	for _, d := range took {
		ours.add(d)
		theirs.Record(t.Context(), d.Seconds())
	}
	var all metricdata.ResourceMetrics
	if err := reader.Collect(t.Context(), &all); err != nil {
		t.Fatal(err)
	}
	want := all.ScopeMetrics[0].Metrics[0].Data.(metricdata.Histogram[float64]).DataPoints[0]
	got := ours.point(want.StartTime, want.Time)
	if d := got.Sum - want.Sum; d > 1e-6 || d < -1e-6 {
		t.Errorf("sum %v, want %v", got.Sum, want.Sum)
	}
	want.Sum = got.Sum // theirs is rounded at every step
	metricdatatest.AssertEqual(t, want, got)
}

// TestDurationsNameTraces: who sees a slow request in a histogram finds a trace of one.
func TestDurationsNameTraces(t *testing.T) {
	spans := tracetest.NewInMemoryExporter()
	tel := start(t, Options{spans: spans})
	request := &httpapi.Request{Method: "GET", Route: "/v1/cluster", Status: 200, Duration: 3 * ms}
	tel.RequestFinished(tel.RequestStarted(context.Background(), request), request)
	if err := tel.traces.ForceFlush(t.Context()); err != nil {
		t.Fatal(err)
	}
	trace := spans.GetSpans()[0].SpanContext.TraceID().String()
	r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
	r.Header.Set("Accept", "application/openmetrics-text; version=1.0.0")
	w := httptest.NewRecorder()
	tel.Handler().ServeHTTP(w, r)
	named := func(line string) bool {
		return strings.HasPrefix(line, "wasmill_http_request_duration_seconds_bucket") && strings.Contains(line, `le="0.005"`) &&
			strings.Contains(line, trace)
	}
	if !slices.ContainsFunc(strings.Split(w.Body.String(), "\n"), named) {
		t.Errorf("no bucket names trace %s:\n%s", trace, w.Body)
	}
}
