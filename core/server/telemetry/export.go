package telemetry

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"

	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// exportLog logs when a collector stops taking data, and when it takes it again; not every failure in
// between. The exporters return no errors, as the SDK would print them to standard error.
type exportLog struct {
	logger  *slog.Logger
	failing atomic.Bool
}

func newExportLog(o Options, to *collectorTarget, s signal) *exportLog {
	return &exportLog{logger: o.Logger.With("endpoint", to.url, "signal", string(s))}
}

func (l *exportLog) note(err error) {
	switch {
	case err != nil && !l.failing.Swap(true):
		l.logger.Warn("telemetry export failed; retrying", "error", err)
	case err == nil && l.failing.Swap(false):
		l.logger.Info("telemetry export recovered")
	}
}

type metricExporter struct {
	sdkmetric.Exporter
	log *exportLog
}

// newMetricExporter returns nil if metrics are not exported.
func newMetricExporter(o Options) (sdkmetric.Exporter, error) {
	to, err := metricsSignal.target(o)
	if to == nil {
		return nil, err
	}
	options := []otlpmetrichttp.Option{otlpmetrichttp.WithEndpointURL(to.url)}
	if metricsSignal.setting("COMPRESSION") == "" {
		options = append(options, otlpmetrichttp.WithCompression(otlpmetrichttp.GzipCompression))
	}
	if to.headers != nil {
		options = append(options, otlpmetrichttp.WithHeaders(to.headers))
	}
	e, err := otlpmetrichttp.New(context.Background(), options...)
	if err != nil {
		return nil, fmt.Errorf("OTLP metric exporter: %w", err)
	}
	return &metricExporter{Exporter: e, log: newExportLog(o, to, metricsSignal)}, nil
}

// Export implements sdkmetric.Exporter.
func (e *metricExporter) Export(ctx context.Context, data *metricdata.ResourceMetrics) error {
	e.log.note(e.Exporter.Export(ctx, data))
	return nil
}

type spanExporter struct {
	sdktrace.SpanExporter
	log *exportLog
}

// newSpanExporter returns nil if traces are not exported.
func newSpanExporter(o Options) (sdktrace.SpanExporter, error) {
	to, err := tracesSignal.target(o)
	if to == nil {
		return nil, err
	}
	options := []otlptracehttp.Option{otlptracehttp.WithEndpointURL(to.url)}
	if tracesSignal.setting("COMPRESSION") == "" {
		options = append(options, otlptracehttp.WithCompression(otlptracehttp.GzipCompression))
	}
	if to.headers != nil {
		options = append(options, otlptracehttp.WithHeaders(to.headers))
	}
	e, err := otlptracehttp.New(context.Background(), options...)
	if err != nil {
		return nil, fmt.Errorf("OTLP trace exporter: %w", err)
	}
	return &spanExporter{SpanExporter: e, log: newExportLog(o, to, tracesSignal)}, nil
}

// ExportSpans implements sdktrace.SpanExporter.
func (e *spanExporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	e.log.note(e.SpanExporter.ExportSpans(ctx, spans))
	return nil
}
