package kafkasink

import (
	"cmp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

const maxTopicBytes = 249

// Driver delivers to an api.KafkaDestination. It is a sink.ClusterDriver.
var Driver = driver{sink.RequestDriver{Check: prepare, New: newDestination}}

type driver struct{ sink.RequestDriver }

func (driver) RemoteTopic(spec api.SinkSpec) string { return spec.Kafka.Topic }

func prepare(spec *api.SinkSpec) error {
	to := spec.Kafka
	switch {
	case len(to.Topic) > maxTopicBytes:
		return errcode.New(errcode.InvalidRequest, "the name of the remote topic must have at most %d bytes", maxTopicBytes)
	case to.IgnoreSchemas && to.SchemaRegistry != nil:
		return errcode.New(errcode.InvalidRequest, "kafka.ignore_schemas contradicts kafka.schema_registry; remove one of them")
	case to.SchemaRegistry == nil && (to.KeepSubjects || to.SchemaIDs != ""):
		return errcode.New(errcode.InvalidRequest, "kafka.keep_subjects and kafka.schema_ids need kafka.schema_registry")
	}
	return cmp.Or(outbound.CheckKafka(to.Connection), outbound.CheckRegistry(to.SchemaRegistry))
}
