package telemetry

import (
	"sync/atomic"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/connect/sink"
)

// RegisterSinks sets the function that returns the work of each sink on this broker. It is called whenever metrics are
// read, until Shutdown has returned.
func (t *Telemetry) RegisterSinks(list func() []sink.Figures) { t.instruments.sinks.list.Store(&list) }

type sinkInstruments struct {
	list                              atomic.Pointer[func() []sink.Figures]
	records, requests                 counter
	lag, inFlight, buffered, skipping gauge
}

func (i *sinkInstruments) make(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	count(&i.records, "wasmill.sink.records", "{record}", "Records that a sink has finished with on this broker, by outcome.")
	count(&i.requests, "wasmill.sink.requests", "{request}", "Requests that a sink has sent from this broker, by outcome.")
	show(&i.lag, "wasmill.sink.lag", "", "Records without an outcome in the partitions that this broker leads.")
	show(&i.inFlight, "wasmill.sink.in_flight", "", "Requests of a sink that wait for their response.")
	show(&i.buffered, "wasmill.sink.buffered", "By", "Memory for the pending records and replies of a sink.")
	show(&i.skipping, "wasmill.sink.skipping", "", "1 if records were recently deleted before a sink delivered them.")
}

func (i *sinkInstruments) collect(o metric.Observer) {
	list := i.list.Load()
	if list == nil {
		return
	}
	for _, f := range (*list)() { // the metadata limits their number
		name := attribute.String("sink", f.Name)
		outcome := func(value string) metric.ObserveOption { return labels(name, attribute.String("outcome", value)) }
		o.ObserveInt64(i.records, f.Delivered.Load(), outcome("delivered"))
		o.ObserveInt64(i.records, f.Filtered.Load(), outcome("filtered"))
		o.ObserveInt64(i.records, f.DeadLettered.Load(), outcome("dead_lettered"))
		o.ObserveInt64(i.records, f.Skipped.Load(), outcome("skipped"))
		o.ObserveInt64(i.requests, f.Accepted.Load(), outcome("accepted"))
		o.ObserveInt64(i.requests, f.Refused.Load(), outcome("refused"))
		o.ObserveInt64(i.requests, f.Failed.Load(), outcome("failed"))
		o.ObserveInt64(i.lag, f.Lag, labels(name))
		o.ObserveInt64(i.inFlight, f.InFlight.Load(), labels(name))
		o.ObserveInt64(i.buffered, f.Buffered, labels(name))
		skipping := int64(0)
		if f.RecentlySkipped {
			skipping = 1
		}
		o.ObserveInt64(i.skipping, skipping, labels(name))
	}
}
