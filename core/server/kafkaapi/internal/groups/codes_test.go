package groups_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/groups"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestTemporaryFailuresAreRetried(t *testing.T) {
	more := []errcode.Code{errcode.CoordinatorNotAvailable, errcode.FencedLeaderEpoch}
	kafkatest.CheckTemporary(t, "JoinGroup, SyncGroup, heartbeats, OffsetCommit and TxnOffsetCommit", groups.Code,
		[]*kerr.Error{kerr.NotCoordinator, kerr.CoordinatorNotAvailable}, more...)
	kafkatest.CheckTemporary(t, "FindCoordinator", groups.FindCode, []*kerr.Error{kerr.CoordinatorNotAvailable}, more...)
	kafkatest.CheckTemporary(t, "OffsetFetch", func(err error) int16 {
		code, closes := groups.OffsetFetchCode(err)
		if closes != nil {
			return kerr.NetworkException.Code
		}
		return code
	}, []*kerr.Error{kerr.CoordinatorLoadInProgress, kerr.NetworkException}, more...)
}
