package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// ConsumerOptions configure a Consumer. Zero values mean the defaults.
type ConsumerOptions struct {
	Topic      string          // or a view
	Partitions []int32         // nil for all, those included that are added later
	Start      string          // Earliest (default), Latest, an offset, or a time in RFC 3339 form
	Offsets    map[int32]int64 // where to start in single partitions, instead of Start
	End        string          // Latest: what is the end of the log at the start; an offset before that, or a time (see Consumer); empty: none, Poll waits for more
	MaxBytes   int             // per partition and fetch; default 1 MiB
	MinBytes   int             // default 1
	Wait       time.Duration   // how long a fetch waits at the end of the log; default 500 ms, negative for none
	Stages     []AdHocStage    // a read pipeline for this consumer alone
	Where      string          // a condition that the broker applies; see PartitionFetch
	// OnSearch gets the progress of each fetch with Where, before its matches are handled. It is the only report of
	// an open transaction, and of records for which the condition could not be evaluated. It may be nil.
	OnSearch func(partition int32, next int64, progress SearchProgress)
	// OnOutOfRange is asked when retention took the records away that come next: start and end are
	// the offsets that exist. It returns where to go on, or an error to give up. nil gives up with
	// the broker's error.
	OnOutOfRange func(partition int32, asked, start, end int64, cause error) (next int64, err error)
	// OnRetry is told why Poll has to try again, once for each outage that it waits out, and of
	// ErrTopicReplaced. nil for nobody.
	OnRetry func(cause error)
}

func (o ConsumerOptions) withDefaults() ConsumerOptions {
	o.Start = cmp.Or(o.Start, Earliest)
	o.MaxBytes = cmp.Or(max(o.MaxBytes, 0), 1<<20)
	o.MinBytes = cmp.Or(max(o.MinBytes, 0), 1)
	o.Wait = max(cmp.Or(o.Wait, 500*time.Millisecond), 0)
	if o.End != "" {
		o.Wait = 0 // there is nothing to wait for
	}
	if o.OnRetry == nil {
		o.OnRetry = func(error) {}
	}
	return o
}

// ConsumedRecord is a record as a Consumer hands it out. Its bytes are valid during the call alone.
type ConsumedRecord struct {
	Topic     string
	Partition int32
	Offset    int64
	Timestamp int64 // ms since 1970; before that negative
	Key       []byte
	Value     []byte
	Headers   []RecordHeader
}

// Position is a Consumer's position in one partition.
type Position struct {
	Partition      int32
	Next           int64 // offset to be read next
	HighWatermark  int64 // exclusive, as of the last answer; -1 before the first
	LogStartOffset int64
}

// Consumer reads partitions of a topic or a view, all that a broker leads in one round trip, and waits at
// their end for more. When handing records out takes its time, it asks for what comes next meanwhile. It outlasts
// restarts of the broker, reads partitions that are added to the topic from their beginning, and goes on
// with a topic that was made anew under the same name. It keeps no position on the broker. Not for
// concurrent use.
//
// If End is a time, the consumer reads to the end of the log, and hands out the records whose timestamps are before End
// and not before a time in Start, in whatever order they were written.
type Consumer struct {
	c       *Client
	o       ConsumerOptions
	end     bound
	parts   []position // the partitions that are read; one that has ended or failed is not
	left    []Position // of the others
	decoder *record.Decoder
	records []record.Record // reused
	turn    int             // which partition is asked for first
	ahead   *ahead          // what the next Poll will want; nil for nothing
	polling bool            // a round holds pointers into parts
	seeks   []func()        // deferred until that round ends

	flying map[*server]bool // brokers that are asked just now: see flight
	landed chan *flight     // has room for all of them

	// How long the last answer took to come when it was waited for, and its records to be handed out. When that is quick,
	// nothing is fetched ahead: a second answer in memory costs more than it saves.
	fetching, handling time.Duration

	troubled  bool // OnRetry was told of the outage that there is
	topicID   uint64
	known     int32         // partitions that the topic had at the last look
	looked    time.Time     // when that was; zero: look before the next fetch
	lookEvery time.Duration // the interval between looks
}

// lookEvery is how soon a consumer, or a producer that writes, notices partitions that are added to its topic.
const lookEvery = 2 * time.Second

// ErrTopicReplaced says that a topic was deleted and another one made under its name. A Consumer without
// an end goes on with the new one, from its beginning, and tells OnRetry; one with an end gives up.
var ErrTopicReplaced = errors.New("the topic was deleted and recreated")

// PartitionError is why a Consumer does not go on reading one partition. The others are not affected.
type PartitionError struct {
	Topic     string
	Partition int32
	Offset    int64 // that comes next
	Err       error
}

func (e *PartitionError) Error() string {
	return fmt.Sprintf("fetch %s/%d at offset %d: %v", e.Topic, e.Partition, e.Offset, e.Err)
}

func (e *PartitionError) Unwrap() error { return e.Err }

// NewConsumer finds out the partitions of the topic.
func NewConsumer(ctx context.Context, c *Client, o ConsumerOptions) (*Consumer, error) {
	o = o.withDefaults()
	start, err := parseBound(o.Start)
	if err != nil {
		return nil, err
	}
	end, err := parseBound(o.End)
	if err != nil {
		return nil, err
	}
	t, err := c.Topic(ctx, o.Topic)
	if err != nil {
		return nil, fmt.Errorf("open consumer: %w", err)
	}
	k := &Consumer{c: c, o: o, end: end, decoder: new(record.Decoder), lookEvery: lookEvery}
	if err := k.open(t, start); err != nil {
		return nil, err
	}
	return k, nil
}

// Positions returns the consumer's positions by partition, those included that have ended or failed.
func (k *Consumer) Positions() []Position {
	out := slices.Clone(k.left)
	for i := range k.parts {
		out = append(out, k.parts[i].Position)
	}
	slices.SortFunc(out, func(a, b Position) int { return cmp.Compare(a.Partition, b.Partition) })
	return out
}

// Poll asks once for records of all partitions, waiting at the end of the log, and hands them to
// handle, partition by partition in offset order. Where several brokers lead the partitions, it hands out
// what one of them answers; the others' turn comes with the next Poll. It returns how many there were: 0 is normal. io.EOF
// says that every partition was read to its End.
//
// While the broker cannot be reached, or is busy, Poll tries again until ctx ends. When handle fails the
// consumer stays at that record and Poll returns the error. What is wrong with one partition alone is
// returned as a *PartitionError, once; the next Poll goes on with the others.
func (k *Consumer) Poll(ctx context.Context, handle func(*ConsumedRecord) error) (int, error) {
	for attempt := 0; ; attempt++ {
		if len(k.parts) == 0 {
			return 0, io.EOF
		}
		n, err := k.round(ctx, handle)
		var cause retriable
		if !errors.As(err, &cause) {
			k.troubled = false
			return n, err
		}
		k.looked = time.Time{}
		if ctx.Err() != nil {
			return n, cause.error
		}
		if n > 0 {
			return n, nil // the next Poll meets it again, or does not
		}
		if !k.troubled && !isUnknown(cause) {
			k.troubled = true
			k.o.OnRetry(cause.error)
		}
		if sleep(ctx, k.c.backoff(attempt, cause)) != nil {
			return 0, cause.error
		}
	}
}

// retriable marks what another attempt may not meet. The errors of a caller's handler never have it.
type retriable struct{ error }

func (r retriable) Unwrap() error { return r.error }

// round looks at the topic, if it is time to, and then reads once.
func (k *Consumer) round(ctx context.Context, handle func(*ConsumedRecord) error) (int, error) {
	if err := k.look(ctx); err != nil {
		return 0, markRetriable(err)
	}
	k.polling = true
	defer k.endRound()
	switch {
	case k.unstarted():
		return k.pollEach(ctx, handle)
	case len(k.o.Stages) > 0 || k.o.Where != "":
		n, err := k.pollEach(ctx, handle)
		if n > 0 || err != nil || k.o.Wait == 0 || !k.atEnd() {
			return n, err
		}
		return 0, k.awaitMore(ctx)
	}
	return k.pollTogether(ctx, handle)
}

func markRetriable(err error) error {
	if err != nil && mayRepeat(err, true) {
		return retriable{err}
	}
	return err
}
