package records_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/records"
)

func TestTemporaryFailuresAreRetried(t *testing.T) {
	kafkatest.CheckTemporary(t, "Produce", func(err error) int16 { return records.ProduceCode(err, 12) },
		[]*kerr.Error{kerr.NotLeaderForPartition, kerr.RequestTimedOut, kerr.NotEnoughReplicas, kerr.KafkaStorageError},
		errcode.CoordinatorNotAvailable, errcode.ConcurrentTransactions, errcode.FencedLeaderEpoch,
		errcode.UnknownModule, errcode.InvalidModule, errcode.InvalidPipeline)
	kafkatest.CheckTemporary(t, "Fetch, ListOffsets and OffsetForLeaderEpoch",
		func(err error) int16 { return records.ReadCode(err, 1, 2) },
		[]*kerr.Error{kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.KafkaStorageError},
		errcode.FencedLeaderEpoch, errcode.UnknownModule, errcode.InvalidModule, errcode.InvalidPipeline,
		errcode.TransformFailed)
}

// Clients answer UNKNOWN_PRODUCER_ID and OUT_OF_ORDER_SEQUENCE_NUMBER by resending the batch in a new epoch.
func TestPermanentFailuresAreNotResent(t *testing.T) {
	for failure, want := range map[errcode.Code]*kerr.Error{
		errcode.RoutingChanged:      kerr.UnknownServerError,
		errcode.UnknownProducerID:   kerr.InvalidProducerIDMapping,
		errcode.AuthorizationFailed: kerr.ClusterAuthorizationFailed, // the producer id of another principal
	} {
		if got := records.ProduceCode(&errcode.Error{Code: failure}, 12); got != want.Code {
			t.Errorf("%v becomes %v, want %v", failure, kerr.ErrorForCode(got), want)
		}
	}
}
