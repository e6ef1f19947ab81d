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

func (t *Telemetry) collectKafka(o metric.Observer) {
	for c := range t.kafka.each() {
		o.ObserveInt64(t.instruments.kafkaReceived, c.received.Load(), c.labels)
		o.ObserveInt64(t.instruments.kafkaSent, c.sent.Load(), c.labels)
	}
}
