package records

import (
	"errors"
	"hash/maphash"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// maxRetries bounds the partitions that one connection's retries cover.
const maxRetries = 16 << 10

// gapRetries is how often librdkafka must retry a batch before a sequence gap counts as permanent.
const gapRetries = 3

// retries tracks, for one connection, the batches of idempotent producers that failed with a retriable code.
//
// A batch that directly follows such a batch gets the same code. OUT_OF_ORDER_SEQUENCE_NUMBER would make librdkafka
// resend both in a new epoch, which duplicates the records that the first had already routed.
//
// Clients retry in order, so a batch that is sent again has no earlier batch outstanding. librdkafka is the exception: after
// each change of leader, it sends to the new leader while earlier batches are still in flight to the former one.
//
//	former leader                          new leader
//	routes batch 1, which times out        refuses batch 2, because it does not lead yet
//	gets batch 1 again                     gets batch 2 again, which follows a gap
//
// It responds to a gap in any partition by raising its epoch in all of them, and so duplicates every batch whose response
// was lost. It therefore learns of a gap only after gapRetries attempts in a row have met it.
//
// It is safe for concurrent use.
type retries struct {
	mu     sync.Mutex
	failed map[retryKey]failedRun // guarded by mu
}

// retryKey is an epoch of a producer in a partition. The partition is a hash, because topic names can be long.
type retryKey struct {
	partition uint64
	producer  int64
	epoch     int16
}

// failedRun is a series of consecutive batches that the client must send again.
type failedRun struct {
	first, next int32 // sequences
	code        int16
	gaps        int // consecutive attempts of the first batch that met a sequence gap
}

// attempt identifies a batch. It is the zero value for a batch without sequences.
type attempt struct {
	key         retryKey
	first, next int32
	sequenced   bool
	overtakes   bool // even a retry can arrive before an earlier batch
}

var retrySeed = maphash.MakeSeed()

func attemptOf(at partitionKey, b record.Batch, overtakes bool) attempt {
	if len(b) < record.HeaderSize || !b.HasSequence() {
		return attempt{}
	}
	return attempt{
		key:   retryKey{maphash.Comparable(retrySeed, at), b.ProducerID(), b.ProducerEpoch()},
		first: b.BaseSequence(), next: record.AddSequence(b.LastSequence(), 1), sequenced: true, overtakes: overtakes,
	}
}

// check returns the code of the failed batch that a directly follows, or 0, and whether a is a retry that has no
// earlier batch outstanding.
func (r *retries) check(a attempt) (inherited int16, retried bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	run, ok := r.failed[a.key]
	if !a.sequenced || !ok {
		return 0, false
	}
	if a.first == run.next {
		return run.code, false
	}
	return 0, a.first == run.first && (!a.overtakes || run.gaps >= gapRetries)
}

// note records the code of a's response, and whether a sequence gap caused it.
func (r *retries) note(a attempt, code int16, gap bool) {
	if !a.sequenced {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	run, ok := r.failed[a.key]
	if code == 0 || !kerr.IsRetriable(kerr.ErrorForCode(code)) {
		delete(r.failed, a.key)
		return
	}
	if !ok || a.first != run.next {
		gaps := 0
		if gap && a.first == run.first {
			gaps = run.gaps
		}
		if gap {
			gaps++
		}
		run = failedRun{first: a.first, code: code, gaps: gaps}
	}
	if !ok && len(r.failed)%maxRetries == 0 { // the map is missing or full
		r.failed = map[retryKey]failedRun{}
	}
	run.next = a.next
	r.failed[a.key] = run
}

// causedByGap reports whether err is OUT_OF_ORDER_SEQUENCE, or a retriable error that stands in for it.
func causedByGap(err error) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		if errcode.Is(err, errcode.OutOfOrderSequence) {
			return true
		}
	}
	return false
}
