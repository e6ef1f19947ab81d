package telemetry

import (
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/api"
)

// RegisterDerivations names the function that lists the derivations with their progress. As RegisterPartitions', it is
// called until Shutdown has returned.
func (t *Telemetry) RegisterDerivations(list func() []api.Derivation) { t.derivationsNow.Store(&list) }

// collectDerivations observes how far derivations are. A progress without a partition is that of one which cannot run
// at all.
func (t *Telemetry) collectDerivations(o metric.Observer) {
	list := t.derivationsNow.Load()
	if list == nil {
		return
	}
	series := 0
	for _, d := range (*list)() {
		paused := int64(0)
		if d.Paused {
			paused = 1
		}
		o.ObserveInt64(t.instruments.derivationPaused, paused, labels(attribute.String("derivation", d.Name)))
		for _, p := range d.Progress {
			if series++; series > maxPartitions {
				return
			}
			failing, number := int64(0), other
			if p.Error != "" {
				failing = 1
			}
			if p.Partition >= 0 {
				number = strconv.Itoa(int(p.Partition))
			}
			if p.Topic != "" {
				number = p.Topic + "/" + number
			}
			place := labels(attribute.String("derivation", d.Name), attribute.String("partition", number))
			o.ObserveInt64(t.instruments.derivationLag, p.Lag, place)
			o.ObserveInt64(t.instruments.derivationFailing, failing, place)
		}
	}
}
