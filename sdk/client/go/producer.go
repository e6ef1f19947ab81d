package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/wasmill/wasmill/core/record"
)

// ProducerOptions configure a Producer of one topic. Zero values mean the defaults.
type ProducerOptions struct {
	Topic            string
	Codec            Codec         // compression of the batches; default none
	BatchBytes       int           // a batch is sent at this size, before compression; default 64 KiB
	MaxBatchBytes    int           // and grows to this one while the one before is pending; default 512 KiB
	Linger           time.Duration // how long an idle partition waits for more records; default 5 ms, negative for none
	MaxBufferedBytes int64         // Send blocks while this much is not yet reported; default 64 MiB
	MaxInFlight      int           // requests at a time, up to 5 of them of one partition; default one per partition, 8 to 32
	DeliveryTimeout  time.Duration // a batch fails that is not written so long after its first record came; default 2 min
	NotIdempotent    bool          // no producer id: attempts that may have taken effect are not repeated
	KeepTimestamps   bool          // a Timestamp of 0 is the beginning of 1970, not the time of Send; for records that are copied
}

func (o ProducerOptions) withDefaults(partitions int) ProducerOptions {
	o.BatchBytes = cmp.Or(max(o.BatchBytes, 0), 64<<10)
	o.MaxBatchBytes = max(cmp.Or(max(o.MaxBatchBytes, 0), 512<<10), o.BatchBytes)
	o.Linger = cmp.Or(o.Linger, 5*time.Millisecond)
	o.MaxBufferedBytes = cmp.Or(max(o.MaxBufferedBytes, 0), 64<<20)
	o.MaxInFlight = cmp.Or(max(o.MaxInFlight, 0), min(max(partitions, 8), 32))
	o.DeliveryTimeout = cmp.Or(max(o.DeliveryTimeout, 0), 2*time.Minute)
	return o
}

// Outcome is what became of a record.
type Outcome uint8

// The outcomes of a record.
const (
	Kept     Outcome = iota // written to its partition
	Dropped                 // a pipeline left it out
	Rejected                // a pipeline refused it: Code and Message say why
	Routed                  // a pipeline sent it to other topics
	Failed                  // not delivered, or not known to be: Err says why
)

// String is the outcome in lower case.
func (o Outcome) String() string {
	return [...]string{"kept", "dropped", "rejected", "routed", "failed"}[o]
}

// Report is what became of one record.
type Report struct {
	Topic     string
	Partition int32
	Outcome   Outcome
	Offset    int64          // of a kept record; -1 otherwise, or when the broker no longer knew it
	Duplicate bool           // an earlier attempt had written it; its pipeline's verdict is not repeated
	Rejected  RejectedRecord // with Rejected
	Routed    []RoutedRecord // where it went besides, or instead
	Err       error          // with Failed
}

// Totals count what a Producer has done so far.
type Totals struct {
	Records, Kept, Dropped, Rejected, Routed, Failed int64
	Bytes                                            int64 // keys and values as given
	WireBytes                                        int64 // bodies of successful requests
	Requests, Retries                                int64
}

// ErrProducerClosed is returned by Send after Close.
var ErrProducerClosed = errors.New("the producer is closed")

// ErrRecordTooLarge is returned by Send for a record that exceeds MaxBufferedBytes.
var ErrRecordTooLarge = errors.New("the record is larger than the producer's buffer")

// Producer gathers records into record batches, per partition, and delivers them in order. It is
// idempotent: every batch has a producer id, an epoch and a sequence number, so that however often
// an attempt is repeated the broker writes it once. While a partition has a request in flight, what arrives travels together in
// the next one, so batches grow with the load; full ones are sent ahead of the answers to those before them.
//
// All methods are safe for concurrent use. Reports run on the partition's goroutine, in order: they
// must not block nor call the Producer.
type Producer struct {
	c       *Client
	o       ProducerOptions
	queues  atomic.Pointer[[]*queue] // one for each partition; those of added partitions come behind the others
	looked  atomic.Int64             // when the topic was last asked for its partitions, ns since 1970
	keyless atomic.Int64             // bytes of records without a key: they say which partition's turn it is
	memory  *semaphore.Weighted      // MaxBufferedBytes
	slots   *semaphore.Weighted      // MaxInFlight

	ctx    context.Context // ends with Abort, or when Close gives up
	cancel context.CancelFunc
	wg     sync.WaitGroup // the queues' goroutines

	outstanding atomic.Int64 // batches with records that have no report yet
	totals      totals
	failures    failureLog

	mu     sync.Mutex
	idle   chan struct{} // closed when outstanding falls to 0; nil while no caller waits
	closed bool

	idMu    sync.Mutex
	firstID *ProducerID // shared by partitions whose sequence was never lost
}

type totals struct {
	kept, dropped, rejected, routed, failed, wireBytes, requests, retries atomic.Int64
}

// NewProducer asks the broker how many partitions the topic has. The caller closes the result.
func NewProducer(ctx context.Context, c *Client, o ProducerOptions) (*Producer, error) {
	t, err := c.Topic(ctx, o.Topic)
	if err != nil {
		return nil, fmt.Errorf("open producer: %w", err)
	}
	const mostPartitions = 1 << 20
	if t.Partitions < 1 || t.Partitions > mostPartitions {
		return nil, fmt.Errorf("open producer: %w: topic %s has %d partitions", ErrBadAnswer, o.Topic, t.Partitions)
	}
	o = o.withDefaults(int(t.Partitions))
	if limit, err := strconv.Atoi(t.Effective["max.message.bytes"]); err == nil && limit > 0 {
		o.MaxBatchBytes = min(o.MaxBatchBytes, limit)
		o.BatchBytes = min(o.BatchBytes, limit)
	}
	p := &Producer{c: c, o: o}
	p.open(t.Partitions)
	return p, nil
}

// open makes the queues.
func (p *Producer) open(partitions int32) {
	p.memory = semaphore.NewWeighted(p.o.MaxBufferedBytes)
	p.slots = semaphore.NewWeighted(int64(p.o.MaxInFlight))
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.queues.Store(new([]*queue))
	p.grow(partitions)
	// A random first partition spreads the records of short-lived producers.
	p.keyless.Store(rand.Int64N(int64(partitions)) * int64(p.o.BatchBytes))
}

// grow makes queues until there are as many as the topic has partitions.
func (p *Producer) grow(partitions int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	queues := slices.Clone(*p.queues.Load())
	for i := int32(len(queues)); i < partitions; i++ {
		queues = append(queues, &queue{p: p, partition: i, wake: make(chan struct{}, 1)})
	}
	p.queues.Store(&queues)
	p.looked.Store(time.Now().UnixNano())
}

// look asks now and then whether the topic has got partitions. One queue does it for all, behind a delivery;
// without an answer the next one tries.
func (p *Producer) look(ctx context.Context, every time.Duration) {
	before := p.looked.Load()
	if time.Since(time.Unix(0, before)) < every || !p.looked.CompareAndSwap(before, time.Now().UnixNano()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, every) // the partition's next batch waits for it
	defer cancel()
	if t, err := p.c.Topic(ctx, p.o.Topic); err == nil {
		p.grow(t.Partitions)
	}
}

// Partitions is the number of partitions that the producer writes to. It grows a little after the topic.
func (p *Producer) Partitions() int32 { return int32(len(*p.queues.Load())) }

// Send puts a record into the partition that its key chooses as Kafka's clients do; records without
// a key go to one partition after the other, about BatchBytes of them at a time, from a random one. See SendTo.
func (p *Producer) Send(ctx context.Context, r Record, done func(Report)) error {
	n := p.Partitions()
	if r.Key != nil {
		return p.SendTo(ctx, record.PartitionForKey(r.Key, n), r, done)
	}
	turn := p.keyless.Add(int64(len(r.Value)+recordOverhead)) / int64(p.o.BatchBytes)
	return p.SendTo(ctx, int32(turn%int64(n)), r, done)
}

// SendTo puts a record into a partition. One that no batch may hold is refused, with ErrTooLarge: it must not fail
// the others of its batch. It copies the record's bytes, takes the current time for a
// zero Timestamp (unless KeepTimestamps is set), and blocks while MaxBufferedBytes is reached. done may be nil; after a nil error it
// runs exactly once.
func (p *Producer) SendTo(ctx context.Context, partition int32, r Record, done func(Report)) error {
	queues := *p.queues.Load()
	if partition < 0 || int(partition) >= len(queues) {
		return fmt.Errorf("send: %w", unknownPartition(p.o.Topic, partition, int32(len(queues))))
	}
	a := addition{record: r, payload: int64(len(r.Key) + len(r.Value)), done: done}
	if len(r.Headers) > 0 || a.payload > int64(limits.MaxRecordBytes)/2 { // others always fit
		if err := limits.Check(&r); err != nil {
			return fmt.Errorf("send to %s/%d: %w", p.o.Topic, partition, err)
		}
	}
	a.weight = a.payload + recordOverhead
	for _, h := range r.Headers {
		a.weight += int64(len(h.Key) + len(h.Value) + headerOverhead)
	}
	if a.weight > p.o.MaxBufferedBytes {
		return fmt.Errorf("send to %s/%d: %w: %d bytes", p.o.Topic, partition, ErrRecordTooLarge, a.weight)
	}
	added, err := queues[partition].add(&a, 0)
	if !added && err == nil {
		err = p.addReserved(ctx, queues[partition], &a)
	}
	if err != nil {
		return fmt.Errorf("send to %s/%d: %w", p.o.Topic, partition, err)
	}
	return nil
}

// reserveBytes is how much memory a batch takes at a time, while there is some: for many small records together.
const reserveBytes = 16 << 10

// addReserved adds a record with memory for it, and for some that follow.
func (p *Producer) addReserved(ctx context.Context, q *queue, a *addition) error {
	reserved := max(a.weight, reserveBytes)
	if !p.memory.TryAcquire(reserved) {
		reserved = a.weight
		if err := p.memory.Acquire(ctx, reserved); err != nil {
			return fmt.Errorf("buffer is full: %w", err)
		}
	}
	_, err := q.add(a, reserved)
	if err != nil {
		p.memory.Release(reserved)
	}
	return err
}

// Flush sends what is buffered and waits until every record has its report, those included that
// others send meanwhile. It returns an error if a record without a callback has failed or was rejected since the last
// Flush.
func (p *Producer) Flush(ctx context.Context) error {
	failures := p.failures.watch()
	p.mu.Lock()
	if p.outstanding.Load() == 0 {
		p.mu.Unlock()
		return failures()
	}
	if p.idle == nil {
		p.idle = make(chan struct{})
	}
	idle := p.idle
	p.mu.Unlock()
	for _, q := range *p.queues.Load() {
		q.hurry()
	}
	select {
	case <-idle:
		return failures()
	case <-ctx.Done():
		return fmt.Errorf("flush producer of %s: %w", p.o.Topic, context.Cause(ctx))
	}
}

// finish takes a batch off whose records are reported.
func (p *Producer) finish() {
	if p.outstanding.Add(-1) != 0 {
		return
	}
	p.mu.Lock()
	if p.idle != nil && p.outstanding.Load() == 0 {
		close(p.idle)
		p.idle = nil
	}
	p.mu.Unlock()
}

// Close delivers what is buffered and ends the producer. When ctx ends first, what is left fails,
// with reports, and ctx's error is returned. Records without a callback are reported as by Flush. Idempotent.
func (p *Producer) Close(ctx context.Context) error {
	failures := p.failures.watch()
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	for _, q := range *p.queues.Load() {
		q.close()
	}
	done := make(chan struct{})
	go func() {
		p.wg.Wait()
		close(done)
	}()
	var err error
	select {
	case <-done:
	case <-ctx.Done():
		err = fmt.Errorf("close producer of %s: %w", p.o.Topic, context.Cause(ctx))
	}
	p.cancel()
	<-done
	return errors.Join(err, failures())
}

// Totals is a snapshot of the counts.
func (p *Producer) Totals() Totals {
	var records, bytes int64
	for _, q := range *p.queues.Load() {
		q.mu.Lock()
		records, bytes = records+q.records, bytes+q.bytes
		q.mu.Unlock()
	}
	t := &p.totals
	return Totals{
		Records: records, Kept: t.kept.Load(), Dropped: t.dropped.Load(),
		Rejected: t.rejected.Load(), Routed: t.routed.Load(), Failed: t.failed.Load(),
		Bytes: bytes, WireBytes: t.wireBytes.Load(),
		Requests: t.requests.Load(), Retries: t.retries.Load(),
	}
}

// start runs a queue's goroutine unless the producer is closed.
func (p *Producer) start(q *queue) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return ErrProducerClosed
	}
	p.wg.Go(q.run)
	return nil
}
