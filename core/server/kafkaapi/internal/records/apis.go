// Package records handles Kafka's produce, fetch and offset requests.
package records

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

type handlers struct {
	*wire.Env
	partitions *broker.Partitions
	topology   *broker.Topology
	refusals   rate.Sometimes // log lines
}

// APIs returns the requests that this package handles.
func APIs(env *wire.Env) []wire.API {
	h := &handlers{
		Env: env, partitions: broker.NewPartitions(env.Broker), topology: broker.NewTopology(env.Broker),
		refusals: rate.Sometimes{Interval: time.Second},
	}
	// Versions below minProduce are refused but advertised: otherwise old releases of librdkafka do not compress.
	produce := wire.Pipeline(0, 12, h.produce)
	produce.Work = broker.WorkProduce
	fetch := wire.Handle(4, 17, h.fetch).Waiting()
	fetch.Work = broker.WorkFetch
	return []wire.API{
		produce, fetch, wire.Handle(1, 10, h.listOffsets), wire.Handle(0, 4, h.offsetForLeaderEpoch),
		wire.Handle(0, 0, h.describeProducers),
	}
}

// readCodes has only errors that consumers retry: the Java client throws on most others.
var readCodes = wire.Codes{
	errcode.Overloaded:      kerr.NotLeaderForPartition,
	errcode.RequestTimedOut: kerr.NotLeaderForPartition,

	errcode.AuthenticationUnavailable: kerr.NotLeaderForPartition,
	errcode.AuthenticationFailed:      kerr.NotLeaderForPartition, // expired during the request; the next one reconnects
	errcode.UnknownModule:             kerr.KafkaStorageError,
	errcode.InvalidModule:             kerr.KafkaStorageError,
	errcode.InvalidPipeline:           kerr.KafkaStorageError,
	errcode.TransformFailed:           kerr.KafkaStorageError,
}

// readCode translates the error of a read for which the client named a leader epoch.
func readCode(err error, asked, current int32) int16 {
	if errcode.Is(err, errcode.FencedLeaderEpoch) && asked > current {
		return kerr.UnknownLeaderEpoch.Code
	}
	return readCodes.Of(err)
}

// uncommitted interprets an isolation level.
func uncommitted(level int8) bool { return level == 0 }
