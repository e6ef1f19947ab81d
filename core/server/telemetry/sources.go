package telemetry

import (
	"sync/atomic"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/api"
)

// RegisterSources sets the function that returns this broker's counts of each source by name. It is called whenever metrics
// are read, until Shutdown has returned.
func (t *Telemetry) RegisterSources(list func() map[string]api.SourceStatus) {
	t.instruments.sources.list.Store(&list)
}

type sourceInstruments struct {
	list     atomic.Pointer[func() map[string]api.SourceStatus]
	requests counter
}

func (i *sourceInstruments) make(count func(into *counter, name, unit, help string)) {
	count(&i.requests, "wasmill.source.requests", "{request}", "Requests to a webhook source, by outcome.")
}

func (i *sourceInstruments) collect(o metric.Observer) {
	list := i.list.Load()
	if list == nil {
		return
	}
	for name, s := range (*list)() { // the metadata limits their number
		for outcome, n := range map[string]int64{
			"stored": s.Stored, "duplicate": s.Duplicates, "filtered": s.Filtered,
			"rejected": s.Rejected, "failed": s.Failed, "unverified": s.Unverified,
		} {
			o.ObserveInt64(i.requests, n, labels(attribute.String("source", name), attribute.String("outcome", outcome)))
		}
	}
}
