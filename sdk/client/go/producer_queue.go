package client

import (
	"sync"
	"time"

	"github.com/valyala/fasthttp"
	"go.opentelemetry.io/otel/trace"

	"github.com/wasmill/wasmill/core/record"
)

const (
	recordOverhead  = 64      // memory that a buffered record takes besides its bytes, about
	headerOverhead  = 16      // and each of its headers
	maxBatchRecords = 1 << 16 // records in a batch, however small
	// maxInFlight is how many requests of a partition are sent ahead of their answers: as many of a producer's last
	// batches as a broker remembers, so that all of them can be repeated.
	maxInFlight = 5
	// never is longer than any wait.
	never = time.Hour
)

// limits are those of the broker.
var limits = record.DefaultLimits()

// openBatch is a batch that gathers records, and then waits for its answer.
type openBatch struct {
	*encoder
	codec   record.Codec
	count   int
	headers int
	weight  int64 // of the producer's memory
	spare   int64 // of weight, for the records that come next
	first   time.Time
	done    []func(Report) // nil, or as long as the last record with a report needs

	sequence int32      // of its first record, when it was sent ahead of an answer
	span     trace.Span // of that request; nil for none
	failure  error      // of an attempt that is yet to be dealt with
	unsure   bool       // an attempt may have taken effect without our knowing
}

// encoder is a builder with room for what it compresses.
type encoder struct {
	builder    record.Builder
	compressed []byte
	body       record.Batch // what was built
}

// encoders are kept for reuse: their buffers have grown to the size of a batch.
var encoders = sync.Pool{New: func() any { return new(encoder) }}

func newBatch(codec record.Codec, first time.Time) *openBatch {
	b := &openBatch{encoder: encoders.Get().(*encoder), codec: codec, first: first}
	b.builder.Reset(record.BuilderOptions{Codec: codec})
	return b
}

// now is the time in ms since 1970. It asks the system for one clock where time.Now asks for two.
func (b *openBatch) now() int64 { return b.first.Add(time.Since(b.first)).UnixMilli() }

// addition is a record on its way into a batch.
type addition struct {
	record  record.Record
	payload int64 // bytes of key and value
	weight  int64 // of the producer's memory
	done    func(Report)
}

// queue holds one partition's records until they are delivered. Its goroutine, run, wakes when there is something to
// send; another one reads answers while there are any to come, and sends what was waiting for them. Lock order:
// queue.sending, queue.mu, Producer.mu.
type queue struct {
	p         *Producer
	partition int32
	wake      chan struct{} // a token: look again

	// sending is held by who sends requests, from the choice of a batch on: they leave in order.
	sending     sync.Mutex
	id          identity          // guarded by sending
	request     *fasthttp.Request // whose header is that of every request; guarded by sending
	requestTo   *server           // that request is addressed to; guarded by sending
	requestAuth *authorization    // in that header; guarded by sending

	mu      sync.Mutex // guards what follows; held for moments
	started bool
	closed  bool
	hurried bool // seal the open batch without waiting
	open    *openBatch
	sealed  []*openBatch
	// inFlight was sent over conn, whose answers receive reads. It grows under sending alone.
	inFlight []*openBatch
	conn     *conn   // nil while there is no receive
	server   *server // that conn leads to
	leaving  bool    // another broker leads: nothing more is sent over conn
	records  int64   // added so far
	bytes    int64   // of their keys and values
}

// add appends a record to the open batch and seals the batch when it is full. reserved is memory for the batch; when none
// was given and the batch has too little left, add does nothing and reports false.
func (q *queue) add(a *addition, reserved int64) (added bool, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false, ErrProducerClosed
	}
	full := q.open != nil && (q.open.builder.Bytes()+int(a.weight) > q.p.o.MaxBatchBytes || q.open.count >= maxBatchRecords ||
		q.open.headers+len(a.record.Headers) > limits.MaxBatchHeaders)
	if reserved == 0 && (q.open == nil || full || q.open.spare < a.weight) {
		return false, nil
	}
	if !q.started {
		if err := q.p.start(q); err != nil {
			return false, err
		}
		q.started = true
	}
	if full {
		q.sealLocked()
		q.signal()
	}
	if q.open == nil {
		q.open = newBatch(q.p.o.Codec, time.Now())
		q.p.outstanding.Add(1)
	}
	q.open.weight += reserved
	q.open.spare += reserved
	q.appendLocked(a)
	return true, nil
}

func (q *queue) appendLocked(a *addition) {
	b := q.open
	if a.record.Timestamp == 0 && !q.p.o.KeepTimestamps {
		a.record.Timestamp = b.now()
	}
	before := b.builder.Bytes()
	b.builder.Append(a.record) // a record that it cannot encode is Build's error
	if a.done != nil {
		for len(b.done) < b.count {
			b.done = append(b.done, nil)
		}
		b.done = append(b.done, a.done)
	}
	b.count++
	b.headers += len(a.record.Headers)
	b.spare -= a.weight
	q.records++
	q.bytes += a.payload
	if full := q.p.o.BatchBytes; b.count == 1 || before < full && b.builder.Bytes() >= full {
		q.signal() // the linger begins, or ends early
	}
}

func (q *queue) sealLocked() {
	q.sealed = append(q.sealed, q.open)
	q.open = nil
}

func (q *queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// hurry has the open batch sent without waiting for more.
func (q *queue) hurry() {
	q.mu.Lock()
	q.hurried = q.open != nil
	q.mu.Unlock()
	q.signal()
}

func (q *queue) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.signal()
}

// run sends batches until the queue is closed and empty.
func (q *queue) run() {
	timer := time.NewTimer(never)
	defer timer.Stop()
	for {
		q.sending.Lock()
		wait, ended := q.send()
		q.sending.Unlock()
		if ended {
			return
		}
		q.p.look(q.p.ctx, lookEvery)
		timer.Reset(wait)
		select {
		case <-q.wake:
		case <-timer.C:
		}
	}
}

// due reports whether a batch is ready to be sent. Otherwise it returns how long to wait for one, and whether the
// queue has ended. A batch stays due while the caller holds sending.
//
// A batch is sent ahead of answers when it is full. One that is not grows until the partition has none in flight: the
// larger a batch is, the less its records cost.
func (q *queue) due(now time.Time) (ready bool, wait time.Duration, ended bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.sealed) > 0 {
		return len(q.inFlight) < maxInFlight, never, false
	}
	if q.open == nil || len(q.inFlight) > 0 {
		return false, never, q.closed && q.open == nil && q.conn == nil
	}
	wait = q.p.o.Linger - now.Sub(q.open.first)
	return wait <= 0 || q.hurried || q.closed || q.open.builder.Bytes() >= q.p.o.BatchBytes, wait, false
}

// take removes the batch that is due.
func (q *queue) take() *openBatch {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.sealed) == 0 {
		q.sealLocked()
		q.hurried = false
	}
	b := q.sealed[0]
	q.sealed = append(q.sealed[:0], q.sealed[1:]...)
	return b
}

// putBack is for a batch that cannot be sent now after all.
func (q *queue) putBack(b *openBatch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.sealed = append([]*openBatch{b}, q.sealed...)
}
