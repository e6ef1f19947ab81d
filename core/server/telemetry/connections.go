package telemetry

import (
	"context"

	"go.opentelemetry.io/otel/metric"
)

func (i *instruments) makeConnections(m metric.Meter) (err error) {
	i.refusedConnections, err = m.Int64Counter("wasmill.http.connections.refused", metric.WithUnit("{connection}"),
		metric.WithDescription("HTTP connections refused because the connection limit was reached."))
	if err == nil {
		i.refusedConnections.Add(context.Background(), 0) // rate() misses the first increment of a new series
	}
	return err
}

// ConnectionRefused counts a connection that the HTTP server refused at its connection limit.
func (t *Telemetry) ConnectionRefused() {
	t.instruments.refusedConnections.Add(context.Background(), 1)
}
