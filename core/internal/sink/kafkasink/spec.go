package kafkasink

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/outbound"
	"github.com/wasmill/wasmill/core/internal/sink"
)

const maxTopicBytes = 249

// Driver delivers to an api.KafkaDestination. It is a sink.ClusterDriver.
var Driver = driver{sink.RequestDriver{Check: prepare, New: newDestination}}

type driver struct{ sink.RequestDriver }

func (driver) RemoteTopic(spec api.SinkSpec) string { return spec.Kafka.Topic }

func prepare(spec *api.SinkSpec) error {
	if len(spec.Kafka.Topic) > maxTopicBytes {
		return errcode.New(errcode.InvalidRequest, "the name of the remote topic must have at most %d bytes", maxTopicBytes)
	}
	return outbound.CheckKafka(spec.Kafka.Connection)
}
