package request

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// Phases of a record's way: names of spans, and of the durations that the observer gets. docs/telemetry.md
// says where each begins and ends.
const (
	PhaseProduce  = "produce"
	PhasePipeline = "pipeline"
	PhaseRoute    = "route"
	PhaseAppend   = "append"
	PhaseFetch    = "fetch"
	PhaseRead     = "read"
)

// Phases measures and traces the phases of requests.
type Phases struct {
	Tracer   trace.Tracer
	Observer Observer
}

// Observer is the part of broker.Observer that receives the durations of phases.
type Observer interface {
	Phase(phase string, took time.Duration)
}

// Phase is a phase under way.
type Phase struct {
	name     string
	observer Observer
	span     trace.Span
	began    time.Time
}

// Begin starts a phase on a partition; topicName is empty and number negative when it concerns several.
func (p Phases) Begin(ctx context.Context, name, topicName string, number int32) (context.Context, Phase) {
	ctx, span := p.Tracer.Start(ctx, name)
	if span.IsRecording() {
		if topicName != "" {
			span.SetAttributes(attribute.String("wasmill.topic", topicName))
		}
		if number >= 0 {
			span.SetAttributes(attribute.Int("wasmill.partition", int(number)))
		}
	}
	return ctx, Phase{name: name, observer: p.Observer, span: span, began: time.Now()}
}

// End reports the phase to the observer and the trace.
func (p Phase) End(err error) {
	p.observer.Phase(p.name, time.Since(p.began))
	if err != nil && p.span.IsRecording() {
		p.span.SetStatus(codes.Error, err.Error())
	}
	p.span.End()
}

// Route begins the phase in which a derivation writes to other topics.
func (p Phases) Route(ctx context.Context) (context.Context, func(error)) {
	ctx, ph := p.Begin(ctx, PhaseRoute, "", AnyPartition)
	return ctx, ph.End
}
