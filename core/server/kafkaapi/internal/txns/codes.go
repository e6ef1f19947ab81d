package txns

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// newCodes has the first versions of each request that know PRODUCER_FENCED and TRANSACTION_ABORTABLE.
var newCodes = map[kmsg.Key]struct{ fenced, abortable int16 }{
	kmsg.InitProducerID:     {4, 5},
	kmsg.AddPartitionsToTxn: {2, 5},
	kmsg.AddOffsetsToTxn:    {2, 4},
	kmsg.EndTxn:             {2, 4},
	kmsg.TxnOffsetCommit:    {math.MaxInt16, 4},
}

// codeFor returns the code of an error that the sender of a producer's request knows.
func codeFor(q kmsg.Request, err error) int16 { return knownCode(q, wire.CoordinatorCodes.Of(err)) }

func knownCode(q kmsg.Request, code int16) int16 {
	since := newCodes[kmsg.Key(q.Key())]
	switch {
	case code == kerr.ProducerFenced.Code && q.GetVersion() < since.fenced:
		return kerr.InvalidProducerEpoch.Code
	case code == kerr.TransactionAbortable.Code && q.GetVersion() < since.abortable:
		return kerr.InvalidTxnState.Code
	case code == kerr.TransactionalIDNotFound.Code:
		return kerr.InvalidProducerIDMapping.Code
	}
	return code
}

// coordinatorCode is codeFor that reports every other temporary error as one that all clients retry.
func coordinatorCode(q kmsg.Request, err error) int16 {
	code := codeFor(q, err)
	if code != kerr.NotCoordinator.Code && code != kerr.ConcurrentTransactions.Code &&
		kerr.IsRetriable(kerr.ErrorForCode(code)) {
		return kerr.CoordinatorNotAvailable.Code
	}
	return code
}

// initCode is coordinatorCode for InitProducerId, whose sender may have no transactional id and so no coordinator.
func initCode(q *kmsg.InitProducerIDRequest, err error) int16 {
	code := coordinatorCode(q, err)
	switch {
	case q.TransactionalID != nil:
		return code
	case errcode.Is(err, errcode.TopicAuthorizationFailed):
		return kerr.ClusterAuthorizationFailed.Code // the only denial that clients expect here
	case kerr.IsRetriable(kerr.ErrorForCode(code)):
		return kerr.CoordinatorLoadInProgress.Code // otherwise the Java client logs a NullPointerException
	}
	return code
}
