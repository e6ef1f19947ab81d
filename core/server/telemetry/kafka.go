package telemetry

import (
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

type kafkaCell struct {
	labels   metric.MeasurementOption
	duration histogram

	received, sent atomic.Int64
}

func newKafkaCell(api string) *kafkaCell {
	set := attribute.NewSet(attribute.String("api", api))
	return &kafkaCell{labels: metric.WithAttributeSet(set), duration: histogram{labels: set}}
}

// KafkaRequest implements kafkaapi.Observer.
func (t *Telemetry) KafkaRequest(api string, took time.Duration, bytesIn, bytesOut int) {
	c := t.kafka.of(api)
	c.received.Add(int64(bytesIn))
	c.sent.Add(int64(bytesOut))
	c.duration.add(took)
}

// rackBytes counts the record bytes of fetches that name a rack.
type rackBytes struct{ same, other atomic.Int64 }

var (
	sameRack  = metric.WithAttributes(attribute.String("rack", "same"))
	otherRack = metric.WithAttributes(attribute.String("rack", "other"))
)

// FetchedForRack counts the record bytes of a fetch whose consumer has named its rack.
func (r *rackBytes) FetchedForRack(same bool, bytes int) {
	if same {
		r.same.Add(int64(bytes))
	} else {
		r.other.Add(int64(bytes))
	}
}

func (t *Telemetry) collectKafka(o metric.Observer) {
	if same, other := t.rackBytes.same.Load(), t.rackBytes.other.Load(); same+other > 0 {
		o.ObserveInt64(t.instruments.kafkaRackFetched, same, sameRack)
		o.ObserveInt64(t.instruments.kafkaRackFetched, other, otherRack)
	}
	for c := range t.kafka.each() {
		o.ObserveInt64(t.instruments.kafkaReceived, c.received.Load(), c.labels)
		o.ObserveInt64(t.instruments.kafkaSent, c.sent.Load(), c.labels)
	}
}
