package client

import (
	"context"

	"github.com/valyala/fasthttp"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

const tracerName = "github.com/wasmill/wasmill/sdk/client/go"

// startSpan begins the span of one request, and names it in the request's header (W3C Trace Context), so that the broker's spans
// become its children. It returns nil without Options.TracerProvider.
func (c *Client) startSpan(ctx context.Context, op string, h *fasthttp.RequestHeader) trace.Span {
	if c.tracer == nil {
		return nil
	}
	ctx, span := c.tracer.Start(ctx, op, trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(
		attribute.String("messaging.system", "wasmill"), attribute.String("server.address", string(h.Host()))))
	fields := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, fields)
	for key, value := range fields {
		h.Set(key, value)
	}
	return span
}

// endSpan ends what startSpan has returned.
func endSpan(span trace.Span, err error) {
	if span == nil {
		return
	}
	if err != nil {
		span.SetStatus(codes.Error, err.Error())
	}
	span.End()
}
