package broker

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/sinks"
	"github.com/wasmill/wasmill/core/connect/sink"
)

func (a *assembly) composeSinks() {
	a.sinks = &sinks.Service{
		Reader: a.reader, Writer: a.writer, Connectors: a.connectors, Image: a.meta.Image,
		Schemas: a.schemaCache, Changes: a.changes, Guard: a.guard,
		Memory: sink.NewPool(a.opts.Admission), AWS: a.aws,
	}
	connectors.Register(a.connectors, api.KindSink, connectors.Kind[api.SinkSpec, []api.SinkPartition, api.SinkStatus](a.sinks))
}

// SinkFigures returns the work of each sink on this broker, for metrics. It is not authorized.
func (b *Broker) SinkFigures() []sink.Figures { return b.sinks.Figures() }
