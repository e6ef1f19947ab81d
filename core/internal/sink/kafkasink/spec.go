package kafkasink

import (
	"cmp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/outbound"
)

const (
	defaultMessageBytes              = 1048588 // Kafka's default of max.message.bytes
	minMessageBytes, maxMessageBytes = 1 << 10, 64 << 20
	maxTopicBytes                    = 249
)

// Prepare validates a destination and fills in its defaults.
func Prepare(d *api.KafkaDestination) error {
	d.MaxMessageBytes = cmp.Or(d.MaxMessageBytes, defaultMessageBytes)
	switch {
	case d.Topic == "" || len(d.Topic) > maxTopicBytes:
		return errcode.New(errcode.InvalidRequest, "a Kafka destination needs the name of the remote topic, with at most %d bytes", maxTopicBytes)
	case d.MaxMessageBytes < minMessageBytes || d.MaxMessageBytes > maxMessageBytes:
		return errcode.New(errcode.InvalidRequest,
			"max_message_bytes must be from %d to %d, not %d", minMessageBytes, maxMessageBytes, d.MaxMessageBytes)
	}
	return outbound.CheckKafka(d.Connection)
}
