// Package share handles the requests of Kafka's share groups (KIP-932), except those for membership, which package groups
// handles. It keeps the share sessions of a broker.
package share

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

type handlers struct {
	shares   *broker.ShareService
	topology *broker.Topology
	sessions *sessions
	logger   *slog.Logger
	failures rate.Sometimes // log lines
}

// APIs returns the requests that this package handles.
func APIs(env *wire.Env) []wire.API {
	h := &handlers{
		shares: broker.NewGroupService(env.Broker).Shares(), topology: broker.NewTopology(env.Broker), sessions: newSessions(),
		logger: env.Logger, failures: rate.Sometimes{Interval: 10 * time.Second},
	}
	fetch := wire.Handle(1, 2, h.fetch).Waiting()
	fetch.Work = broker.WorkFetch
	return []wire.API{
		fetch, wire.Handle(1, 2, h.acknowledge),
		wire.Handle(0, 1, h.describeOffsets), wire.Handle(0, 0, h.alterOffsets), wire.Handle(0, 0, h.deleteOffsets),
	}
}

// refusal is an error with a code that only Kafka has.
type refusal struct {
	code *kerr.Error
	text string
}

func (r refusal) Error() string { return r.text }
func (r refusal) Unwrap() error { return r.code }

func message(err error) *string {
	if r, ok := errors.AsType[refusal](err); ok {
		return &r.text
	}
	return wire.Message(err)
}

// partitionCodes translate what has become of a group, a queue or a view into errors that consumers retry.
var partitionCodes = wire.Codes{
	errcode.UnknownQueue:    kerr.UnknownTopicOrPartition,
	errcode.GroupIDNotFound: kerr.UnknownTopicOrPartition,
	errcode.UnknownModule:   kerr.KafkaStorageError,
	errcode.InvalidModule:   kerr.KafkaStorageError,
	errcode.InvalidPipeline: kerr.KafkaStorageError,
	errcode.TransformFailed: kerr.KafkaStorageError,

	errcode.AuthenticationFailed: kerr.RequestTimedOut, // expired during the request; the next one reconnects
}

// fetchCode returns the code for a partition that cannot be read. The Java client throws on most temporary errors.
func fetchCode(err error) int16 {
	code := kerr.TypedErrorForCode(partitionCodes.Of(err))
	switch {
	case code == nil:
		return 0
	case code.Retriable && !slices.Contains([]*kerr.Error{kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.KafkaStorageError}, code):
		return kerr.NotLeaderForPartition.Code
	}
	return code.Code
}

// acknowledgeCode returns the code for the acknowledgments of a partition. A coordinator that is not found may have stored
// them, and the client may repeat them at this broker.
func acknowledgeCode(err error) int16 {
	if code := partitionCodes.Of(err); code != kerr.NotLeaderForPartition.Code {
		return code
	}
	return kerr.RequestTimedOut.Code
}
