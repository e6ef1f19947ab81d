// Package kafkasink writes the records of a sink to a topic of a Kafka or Wasmill cluster, with an idempotent producer.
package kafkasink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/internal/outbound"
	"github.com/wasmill/wasmill/core/internal/sink"
	"github.com/wasmill/wasmill/core/record"
)

const (
	maxResponseBytes = 16 << 20
	// firstProbe is the time after which a write without an outcome is reported.
	firstProbe = 5 * time.Second
	// maxTimestamp is the limit of the client, which converts timestamps to nanoseconds.
	maxTimestamp = math.MaxInt64 / int64(time.Millisecond)
)

// refusals are the errors that blame the contents of a record batch.
var refusals = []*kerr.Error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp}

// Destination implements sink.Destination.
type Destination struct {
	sink.Env
	clientOptions []kgo.Opt
	// alone is held exclusively while a refusal is confirmed, and shared otherwise.
	alone  sync.RWMutex
	remote remoteFlow

	mu      sync.Mutex // guards current
	current *producer  // nil until it is needed
}

func newDestination(o sink.Env) (sink.Destination, error) {
	options, err := outbound.KafkaOptions(o.Dialer, o.Spec.Kafka.Connection, o.Secrets)
	if err != nil {
		return nil, err
	}
	return &Destination{Env: o, clientOptions: append(options,
		kgo.ClientID("wasmill-sink"), kgo.DefaultProduceTopic(o.Spec.Kafka.Topic), kgo.BrokerMaxReadBytes(maxResponseBytes),
		kgo.ProducerBatchMaxBytes(int32(o.Spec.Kafka.MaxMessageBytes)), kgo.ManualFlushing(),
		kgo.MaxBufferedRecords(math.MaxInt32), // the sink bounds its memory itself
		kgo.MetadataMinAge(250*time.Millisecond),
		kgo.FetchMaxBytes(maxResponseBytes), // it fetches nothing, but the default must not exceed the limit above
	)}, nil
}

func (d *Destination) producer() (*producer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current == nil {
		p, err := newProducer(d.clientOptions)
		if err != nil {
			return nil, err
		}
		d.current = p
	}
	return d.current, nil
}

// discard closes a producer, which fails all records that it holds. nil stands for the current one.
func (d *Destination) discard(p *producer) {
	d.mu.Lock()
	current := d.current
	if p != nil && p != current {
		current = nil
	} else {
		d.current = nil
	}
	d.mu.Unlock()
	if current != nil {
		current.Close()
	}
}

// Close implements sink.Destination.
func (d *Destination) Close() { d.discard(nil) }

// Send implements sink.Destination.
func (d *Destination) Send(ctx context.Context, r sink.Request) (*sink.Reply, error) {
	if !d.mayReturn(ctx) {
		return nil, d.send(ctx, r)
	}
	originals := r.Records
	r.Records = withHop(originals)
	err := d.send(ctx, r)
	for i, sent := range r.Records {
		originals[i].Accepted = sent.Accepted
	}
	return nil, err
}

func (d *Destination) send(ctx context.Context, r sink.Request) error {
	if err := d.check(r.Records); err != nil {
		return err
	}
	d.alone.RLock()
	err := d.produce(ctx, r)
	d.alone.RUnlock()
	if _, refused := errors.AsType[*sink.Refusal](err); refused && len(r.Records) == 1 {
		// The client batches the records of concurrent requests, so the fault may be another record's.
		d.alone.Lock()
		defer d.alone.Unlock()
		err = d.produce(ctx, r)
	}
	return err
}

// check refuses a request before any of its records is sent, so that none overtakes a refused one.
func (d *Destination) check(records []*sink.Record) error {
	for _, r := range records {
		if r.Timestamp > maxTimestamp || r.Timestamp < -maxTimestamp {
			return &sink.Refusal{Reason: "the timestamp is outside the years 1678 to 2262", Code: int(kerr.InvalidTimestamp.Code)}
		}
		if size, limit := record.SizeAlone(&r.Record), d.Spec.Kafka.MaxMessageBytes; size > limit {
			return &sink.Refusal{
				Reason: fmt.Sprintf("the record has %d bytes, and max_message_bytes is %d", size, limit), Code: int(kerr.MessageTooLarge.Code),
			}
		}
	}
	return nil
}

// produce waits for the outcome of all records, however long it takes: the producer retries without duplicates, whereas
// a new request would repeat records.
func (d *Destination) produce(ctx context.Context, r sink.Request) error {
	p, err := d.producer()
	if err == nil && !p.probed.Load() {
		err = d.probe(ctx, p)
	} else if err == nil {
		err = d.checkCluster(ctx, p)
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	results, done := p.start(context.WithoutCancel(ctx), r.Records)
	for wait := min(d.timeout(), firstProbe); ; {
		select {
		case <-done:
			return d.conclude(p, r.Records, results)
		case <-time.After(wait):
			r.Stalled(cmp.Or(d.probe(ctx, p), fmt.Errorf("remote topic %q has acknowledged nothing for %s", d.Spec.Kafka.Topic, wait)))
			wait = d.timeout()
		case <-ctx.Done():
			d.discard(p) // it would otherwise keep sending the records
			return ctx.Err()
		}
	}
}

func (d *Destination) timeout() time.Duration {
	return time.Duration(d.Spec.TimeoutMS) * time.Millisecond
}

// conclude marks the stored records and returns the first error.
func (d *Destination) conclude(p *producer, records []*sink.Record, results []error) error {
	for i, err := range results {
		records[i].Accepted = err == nil
	}
	err := cmp.Or(results...)
	if err == nil {
		return nil
	}
	code, ok := errors.AsType[*kerr.Error](err)
	if ok && slices.Contains(refusals, code) {
		return &sink.Refusal{Reason: fmt.Sprintf("remote topic %q refused the record: %s", d.Spec.Kafka.Topic, code.Message), Code: int(code.Code)}
	}
	// Some errors, such as a re-created topic or a denied producer id, last as long as the client does.
	d.discard(p)
	return fmt.Errorf("write to remote topic %q: %w", d.Spec.Kafka.Topic, err)
}

// Probe checks that the remote topic exists, and that CheckCluster accepts its cluster.
func (d *Destination) Probe(ctx context.Context) error {
	p, err := d.producer()
	if err != nil {
		return err
	}
	return d.probe(ctx, p)
}

// probe requests the metadata of the topic. Unlike a write, that reports connection and login errors.
func (d *Destination) probe(ctx context.Context, p *producer) error {
	ctx, cancel := context.WithTimeout(ctx, d.timeout())
	defer cancel()
	_, err := outbound.KafkaCall(ctx, func() (struct{}, error) { return struct{}{}, d.findTopic(ctx, p) })
	if errors.Is(err, outbound.ErrNoResponse) {
		return fmt.Errorf("connect to the remote cluster: %w; check its address and TLS settings", err)
	}
	return err
}

func (d *Destination) findTopic(ctx context.Context, p *producer) error {
	name := d.Spec.Kafka.Topic
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	var response *kmsg.MetadataResponse
	err := p.Ping(ctx) // a request would be retried until ctx ends, which hides the cause
	if err == nil {
		response, err = request.RequestWith(ctx, p)
	}
	if err != nil {
		return fmt.Errorf("connect to the remote cluster: %w", err)
	}
	p.cluster.Store(cmp.Or(response.ClusterID, new("")))
	if err := d.checkCluster(ctx, p); err != nil {
		return err
	}
	for _, topic := range response.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return fmt.Errorf("find remote topic %q: %w", name, err)
		}
	}
	p.probed.Store(true)
	return nil
}

// checkCluster needs a producer whose cluster is known.
func (d *Destination) checkCluster(ctx context.Context, p *producer) error {
	return d.CheckCluster(ctx, *p.cluster.Load())
}
