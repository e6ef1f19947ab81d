package kafkatest

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/errcode"
)

// CheckTemporary fails the test unless translate turns every temporary failure into one of the allowed codes. The
// failures are those that any request can meet, and those in more.
func CheckTemporary(t testing.TB, api string, translate func(error) int16, allowed []*kerr.Error, more ...errcode.Code) {
	t.Helper()
	failures := []error{context.Canceled, context.DeadlineExceeded, errcode.New(errcode.CorruptMessage, "").InStorage()}
	for _, info := range errcode.Table() {
		if info.Retriable && !slices.Contains(specific, info.Code) {
			more = append(more, info.Code)
		}
	}
	// Another replica takes over from failed storage, and a client renews credentials that expired during its request.
	for _, code := range append(more, errcode.StorageFailed, errcode.AuthenticationFailed) {
		failures = append(failures, &errcode.Error{Code: code})
	}
	for _, failure := range failures {
		if got := kerr.TypedErrorForCode(translate(failure)); !slices.Contains(allowed, got) {
			t.Errorf("%s: %v becomes %v, which not all clients retry", api, failure, got)
		}
	}
}

// specific are the retriable codes that only some requests can meet. A quota delays a Kafka request instead of failing it.
var specific = []errcode.Code{
	errcode.CoordinatorNotAvailable, errcode.ConcurrentTransactions, errcode.FencedLeaderEpoch,
	errcode.ThrottlingQuotaExceeded,
}
