package records

import (
	"hash/maphash"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/record"
)

// maxRetries bounds the partitions that one connection's retries cover.
const maxRetries = 16 << 10

// retries tracks, for one connection, the batches of idempotent producers that failed with a retriable code.
//
// A batch that directly follows such a batch gets the same code. OUT_OF_ORDER_SEQUENCE_NUMBER would make librdkafka
// resend both in a new epoch, which duplicates the records that the first had already routed.
//
// Clients retry in order, so a batch that is sent again has no earlier batch outstanding.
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
}

// attempt identifies a batch. It is the zero value for a batch without sequences.
type attempt struct {
	key         retryKey
	first, next int32
	sequenced   bool
}

var retrySeed = maphash.MakeSeed()

func attemptOf(at partitionKey, b record.Batch) attempt {
	if len(b) < record.HeaderSize || !b.HasSequence() {
		return attempt{}
	}
	return attempt{
		key:   retryKey{maphash.Comparable(retrySeed, at), b.ProducerID(), b.ProducerEpoch()},
		first: b.BaseSequence(), next: record.AddSequence(b.LastSequence(), 1), sequenced: true,
	}
}

// check returns the code of the failed batch that a directly follows, or 0, and whether a repeats the first failed batch.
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
	return 0, a.first == run.first
}

// note records the code of a's response.
func (r *retries) note(a attempt, code int16) {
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
		run = failedRun{first: a.first, code: code}
	}
	if !ok && len(r.failed)%maxRetries == 0 { // the map is missing or full
		r.failed = map[retryKey]failedRun{}
	}
	run.next = a.next
	r.failed[a.key] = run
}
