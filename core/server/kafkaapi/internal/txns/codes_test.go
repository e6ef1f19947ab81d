package txns_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/txns"
)

func TestTemporaryFailuresAreRetried(t *testing.T) {
	for _, q := range []kmsg.Request{
		&kmsg.InitProducerIDRequest{}, &kmsg.AddPartitionsToTxnRequest{}, &kmsg.AddOffsetsToTxnRequest{},
		&kmsg.EndTxnRequest{},
	} {
		kafkatest.CheckTemporary(t, kmsg.NameForKey(q.Key()), func(err error) int16 { return txns.CoordinatorCode(q, err) },
			[]*kerr.Error{kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.ConcurrentTransactions},
			errcode.CoordinatorNotAvailable, errcode.ConcurrentTransactions, errcode.FencedLeaderEpoch)
	}
	kafkatest.CheckTemporary(t, "InitProducerID without a transactional id",
		func(err error) int16 { return txns.InitCode(&kmsg.InitProducerIDRequest{}, err) },
		[]*kerr.Error{kerr.CoordinatorLoadInProgress})
}
