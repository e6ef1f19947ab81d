package telemetry

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/trace"
)

const us, ms = time.Microsecond, time.Millisecond

// durationBounds are the upper bounds of the histograms' buckets: from what memory takes to what a slow disk and a long
// poll take.
var durationBounds = [...]time.Duration{
	50 * us, 100 * us, 250 * us, 500 * us, 1 * ms, 2500 * us, 5 * ms, 10 * ms, 25 * ms, 50 * ms, 100 * ms, 250 * ms, 500 * ms,
	1 * time.Second, 2500 * ms, 5 * time.Second, 10 * time.Second, 30 * time.Second, 60 * time.Second,
}

// histogram counts durations by the bucket that they fall into. Every request adds several: an instrument of OpenTelemetry
// resolves labels and takes a lock for each, this is two atomic additions. Readers get it from durations.
type histogram struct {
	labels  attribute.Set
	buckets [len(durationBounds) + 1]atomic.Uint64
	sum     atomic.Int64 // ns
	longest atomic.Int64 // ns
	margin  atomic.Int64 // ns that the shortest is below the longest possible; so that zero is none

	traced [len(durationBounds) + 1]atomic.Pointer[metricdata.Exemplar[float64]] // the latest one of a bucket
}

func (h *histogram) add(took time.Duration) {
	h.buckets[bucketOf(took)].Add(1)
	h.sum.Add(int64(took))
	raise(&h.longest, int64(took))
	raise(&h.margin, math.MaxInt64-int64(took))
}

// exemplify names a trace in which something took so long.
func (h *histogram) exemplify(took time.Duration, span trace.SpanContext) {
	id, traceID := span.SpanID(), span.TraceID()
	h.traced[bucketOf(took)].Store(&metricdata.Exemplar[float64]{
		Time: time.Now(), Value: took.Seconds(), SpanID: id[:], TraceID: traceID[:],
	})
}

func bucketOf(took time.Duration) int {
	for i, bound := range durationBounds { // most are in the first ones
		if took <= bound {
			return i
		}
	}
	return len(durationBounds)
}

// raise makes v at least n.
func raise(v *atomic.Int64, n int64) {
	for {
		old := v.Load()
		if n <= old || v.CompareAndSwap(old, n) {
			return
		}
	}
}

// point is what was counted until now.
func (h *histogram) point(since, now time.Time) metricdata.HistogramDataPoint[float64] {
	p := metricdata.HistogramDataPoint[float64]{
		Attributes: h.labels, StartTime: since, Time: now, Sum: time.Duration(h.sum.Load()).Seconds(),
		Min: metricdata.NewExtrema(time.Duration(math.MaxInt64 - h.margin.Load()).Seconds()),
		Max: metricdata.NewExtrema(time.Duration(h.longest.Load()).Seconds()),
	}
	for _, bound := range durationBounds {
		p.Bounds = append(p.Bounds, bound.Seconds())
	}
	for i := range h.buckets {
		n := h.buckets[i].Load()
		p.Count += n
		p.BucketCounts = append(p.BucketCounts, n)
		if e := h.traced[i].Load(); e != nil {
			p.Exemplars = append(p.Exemplars, *e)
		}
	}
	return p
}

// durations gives readers the histograms.
type durations struct{ t *Telemetry }

// Produce implements the SDK's metric.Producer.
func (d durations) Produce(context.Context) ([]metricdata.ScopeMetrics, error) {
	var phases, modules, requests, kafka []*histogram
	for c := range d.t.phases.each() {
		phases = append(phases, c)
	}
	for c := range d.t.modules.each() {
		modules = append(modules, &c.duration)
	}
	for c := range d.t.kafka.each() {
		kafka = append(kafka, &c.duration)
	}
	for c := range d.t.requests.each() {
		requests = append(requests, &c.duration)
	}
	all := metricdata.ScopeMetrics{Scope: instrumentation.Scope{Name: scope}}
	show := func(name, help string, histograms []*histogram) {
		data := metricdata.Histogram[float64]{Temporality: metricdata.CumulativeTemporality}
		for _, h := range histograms {
			if p := h.point(d.t.started, time.Now()); p.Count > 0 {
				data.DataPoints = append(data.DataPoints, p)
			}
		}
		if len(data.DataPoints) > 0 {
			all.Metrics = append(all.Metrics, metricdata.Metrics{Name: name, Description: help, Unit: "s", Data: data})
		}
	}
	show("wasmill.phase.duration", "Duration of each phase of record processing.", phases)
	show("wasmill.module.call.duration", "Duration of a module call for one batch.", modules)
	show("wasmill.http.request.duration", "Time from the first byte of an HTTP request to the last byte of its response.", requests)
	show("wasmill.kafka.request.duration", "Time from the header of a Kafka request to the last byte of its response.", kafka)
	return []metricdata.ScopeMetrics{all}, nil
}
