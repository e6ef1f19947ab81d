package telemetry

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/api"
)

// RegisterConnectors sets the function that returns the state of links, sinks and sources on this broker. It is called
// whenever metrics are read, until Shutdown has returned.
func (t *Telemetry) RegisterConnectors(list func() []api.ConnectorInfo) { t.connectorsNow.Store(&list) }

func (i *instruments) makeConnectors(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	show(&i.connectorState, "wasmill.connector.state", "", "1 for the state that a link, sink or source has on this broker.")
	i.sinks.make(count, show)
	i.sources.make(count)
	i.links.make(count, show)
}

func (t *Telemetry) collectConnectors(o metric.Observer) {
	list := t.connectorsNow.Load()
	if list == nil {
		return
	}
	for _, c := range (*list)() { // the metadata limits their number
		o.ObserveInt64(t.instruments.connectorState, 1,
			labels(attribute.String("kind", string(c.Kind)), attribute.String("name", c.Name), attribute.String("state", string(c.State))))
	}
}
