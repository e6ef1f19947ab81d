package telemetry

import (
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/wasmill/wasmill/core/admission"
)

// The memory budgets that wasmill_http_in_flight_bytes reports.
const (
	budgetBodies  = "bodies"
	budgetAnswers = "answers"
)

// stageDuration copies the phase histograms under their deprecated metric name and label.
func stageDuration(phases metricdata.Metrics) metricdata.Metrics {
	data := phases.Data.(metricdata.Histogram[float64])
	data.DataPoints = slices.Clone(data.DataPoints)
	for i := range data.DataPoints {
		phase, _ := data.DataPoints[i].Attributes.Value("phase")
		data.DataPoints[i].Attributes = attribute.NewSet(attribute.KeyValue{Key: "stage", Value: phase})
	}
	return metricdata.Metrics{
		Name: "wasmill.stage.duration", Description: "Deprecated: use wasmill_phase_duration_seconds.",
		Unit: phases.Unit, Data: data,
	}
}

// Stage is the former name of Phase.
//
// Deprecated: Use Phase.
func (t *Telemetry) Stage(stage string, took time.Duration) { t.Phase(stage, took) }

// InFlight is the memory held by HTTP request and response bodies, in bytes.
//
// Deprecated: Use admission.Usage.
type InFlight struct{ Bodies, Answers int64 }

// RegisterInFlight is RegisterMemory for two budgets with unknown limits, which are reported as 0.
//
// Deprecated: Use RegisterMemory.
func (t *Telemetry) RegisterInFlight(now func() InFlight) {
	t.RegisterMemory(func() []admission.Usage {
		held := now()
		return []admission.Usage{{Budget: budgetBodies, InUse: held.Bodies}, {Budget: budgetAnswers, InUse: held.Answers}}
	})
}
