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

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/record"
)

const (
	maxResponseBytes = 16 << 20
	// maxUncompressedBytes exceeds any record. The client applies its limit before it compresses a batch.
	maxUncompressedBytes = 256 << 20
	// firstProbe is the time after which a write without an outcome is reported.
	firstProbe = 5 * time.Second
	// maxTimestamp is the limit of the client, which converts timestamps to nanoseconds.
	maxTimestamp = math.MaxInt64 / int64(time.Millisecond)
)

// refusals are the errors that blame the contents of a record batch.
var refusals = []*kerr.Error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp}

// codecs has the values of the setting compression.
var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// Destination implements sink.Destination.
type Destination struct {
	sink.Env
	// shared batches the records of concurrent requests. The others send one record at a time: alone confirms a refusal,
	// and large is for a record that fits only when it is compressed.
	shared, alone, large *route
	exporter             *exporter // nil without a remote registry
	kept                 keptPartitions
	remote               remoteFlow
	leaders              leaders
	checks               sync.WaitGroup // of the leaders
}

func newDestination(o sink.Env) (sink.Destination, error) {
	options, err := outbound.KafkaOptions(o.Dialer, o.Spec.Kafka.Connection, o.Secrets, o.AWSIdentity)
	if err != nil {
		return nil, err
	}
	options = append(options,
		kgo.ClientID("wasmill-sink"), kgo.DefaultProduceTopic(o.Spec.Kafka.Topic), kgo.BrokerMaxReadBytes(maxResponseBytes),
		kgo.BrokerMaxWriteBytes(2*maxUncompressedBytes), kgo.ManualFlushing(),
		kgo.MaxBufferedRecords(math.MaxInt32), // the sink bounds its memory itself
		kgo.MetadataMinAge(250*time.Millisecond),
		kgo.FetchMaxBytes(maxResponseBytes), // it fetches nothing, but the default must not exceed the limit above
	)
	d, to := &Destination{Env: o}, o.Spec.Kafka
	if to.KeepPartitions {
		options = append(options, d.kept.option())
	}
	usual, strong := kgo.SnappyCompression(), []kgo.CompressionCodec{kgo.ZstdCompression(), kgo.GzipCompression()}
	if chosen, ok := codecs[to.Compression]; ok {
		usual, strong = chosen, []kgo.CompressionCodec{chosen}
	}
	d.shared, d.alone = newRoute(options, to.MaxMessageBytes, usual), newRoute(options, to.MaxMessageBytes, usual)
	d.large = newRoute(options, maxUncompressedBytes, strong...)
	if to.SchemaRegistry != nil {
		client, err := outbound.NewRegistry(o.Dialer, to.SchemaRegistry, o.Secrets)
		if err != nil {
			return nil, err
		}
		d.exporter = &exporter{Env: o, remote: remoteRegistry{client}, turn: make(chan struct{}, 1)}
	}
	return d, nil
}

// Close implements sink.Destination.
func (d *Destination) Close() {
	for _, via := range []*route{d.shared, d.alone, d.large} {
		via.discard(nil, false)
	}
	d.checks.Wait()
	if d.exporter != nil {
		d.exporter.remote.Close()
	}
}

// Send implements sink.Destination.
func (d *Destination) Send(ctx context.Context, r sink.Request) (*sink.Reply, error) {
	count := len(r.Records)
	r.Records = d.deliverable(ctx, r.Records)
	if len(r.Records) > 0 {
		if err := d.sendCopies(ctx, r); err != nil || len(r.Records) == count {
			return nil, err
		}
	}
	return nil, &sink.Failure{Scope: sink.ScopeRequest, Err: fmt.Errorf("a partition of remote topic %q has no leader", d.Spec.Kafka.Topic)}
}

// sendCopies sends the records with the schema ids and hop counts that the remote cluster needs.
func (d *Destination) sendCopies(ctx context.Context, r sink.Request) (err error) {
	originals := r.Records
	if r.Records, err = d.withRemoteIDs(ctx, originals); err != nil {
		return err
	}
	if d.mayReturn(ctx) {
		r.Records = withHop(r.Records)
	}
	err = d.send(ctx, r)
	for i, sent := range r.Records {
		originals[i].Accepted = sent.Accepted
	}
	return err
}

func (d *Destination) send(ctx context.Context, r sink.Request) error {
	err := d.check(r.Records)
	if err == nil {
		err = d.produce(ctx, d.shared, r)
	}
	_, refused := errors.AsType[*sink.Refusal](err)
	if !refused || len(r.Records) > 1 || !hasValidTimestamp(r.Records[0]) {
		return err
	}
	if record.SizeAlone(&r.Records[0].Record) <= d.Spec.Kafka.MaxMessageBytes {
		err = d.produceAlone(ctx, d.alone, r) // the fault may be another request's
	}
	if refusal, ok := errors.AsType[*sink.Refusal](err); ok && refusal.Code == int(kerr.MessageTooLarge.Code) {
		return d.produceAlone(ctx, d.large, r)
	}
	return err
}

// produceAlone sends the only record of a request in its own record batch.
func (d *Destination) produceAlone(ctx context.Context, via *route, r sink.Request) error {
	select {
	case via.turn <- struct{}{}:
		defer func() { <-via.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	p, err := via.producer()
	if err != nil {
		return err
	}
	if err := d.checkSize(p.compressedSize(&r.Records[0].Record)); err != nil {
		return err
	}
	return d.produce(ctx, via, r)
}

func hasValidTimestamp(r *sink.Record) bool {
	return -maxTimestamp <= r.Timestamp && r.Timestamp <= maxTimestamp
}

func (d *Destination) checkSize(size int) error {
	if limit := d.Spec.Kafka.MaxMessageBytes; size > limit {
		return &sink.Refusal{
			Reason: fmt.Sprintf("the record takes %d bytes, and max_message_bytes is %d", size, limit), Code: int(kerr.MessageTooLarge.Code),
		}
	}
	return nil
}

// check refuses a request before any of its records is sent, so that none overtakes a refused one.
func (d *Destination) check(records []*sink.Record) error {
	for _, r := range records {
		if !hasValidTimestamp(r) {
			return &sink.Refusal{Reason: "the timestamp is outside the years 1678 to 2262", Code: int(kerr.InvalidTimestamp.Code)}
		}
		if err := d.checkSize(record.SizeAlone(&r.Record)); err != nil {
			return err
		}
	}
	return nil
}

// connect returns a producer whose topic exists in an acceptable cluster.
func (d *Destination) connect(ctx context.Context, via *route) (*producer, error) {
	p, err := via.producer()
	switch {
	case err != nil:
		return nil, err
	case p.probed.Load():
		return p, d.checkCluster(ctx, p)
	}
	return p, d.probe(ctx, p)
}

// produce waits for the outcome of all records, however long it takes: the producer retries without duplicates, whereas
// a new request would repeat records.
func (d *Destination) produce(ctx context.Context, via *route, r sink.Request) error {
	p, err := d.connect(ctx, via)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	w := p.start(context.WithoutCancel(ctx), r.Records)
	for wait := min(d.timeout(), firstProbe); ; {
		select {
		case <-w.done:
			return d.conclude(via, p, r.Records, w.outcome())
		case <-time.After(wait):
			r.Stalled(cmp.Or(d.probe(ctx, p), fmt.Errorf("remote topic %q has acknowledged nothing for %s", d.Spec.Kafka.Topic, wait)))
			wait = d.timeout()
		case <-ctx.Done():
			via.discard(p, false) // it would otherwise keep sending the records
			return ctx.Err()
		}
	}
}

func (d *Destination) timeout() time.Duration {
	return time.Duration(d.Spec.TimeoutMS) * time.Millisecond
}

// conclude marks the stored records and returns the first error.
func (d *Destination) conclude(via *route, p *producer, records []*sink.Record, results []error) error {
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
	if missing := d.kept.check(d.Spec.Kafka.Topic, records[0].Partition+1); missing != nil {
		p.ForceMetadataRefresh()
		return &sink.Failure{Scope: sink.ScopeRequest, Err: missing}
	}
	// Some errors, such as a re-created topic or a denied producer id, last as long as the client does.
	// Azure Event Hubs refuses a codec with the error for an old message format.
	badCodec, chosen := code == kerr.UnsupportedCompressionType || code == kerr.UnsupportedForMessageFormat, d.Spec.Kafka.Compression
	via.discard(p, badCodec && chosen == "")
	if badCodec && chosen != "" {
		return fmt.Errorf("remote topic %q refused %s with %s; change or remove kafka.compression", d.Spec.Kafka.Topic, chosen, code.Message)
	}
	return fmt.Errorf("write to remote topic %q: %w", d.Spec.Kafka.Topic, err)
}

// Probe checks that the remote cluster, topic and registry can take the records.
func (d *Destination) Probe(ctx context.Context) error {
	p, err := d.connect(ctx, d.shared)
	if err != nil {
		return err
	}
	if err := d.kept.check(d.Spec.Kafka.Topic, d.Partitions); err != nil {
		return &sink.Halt{Err: err}
	}
	return d.probeSchemas(ctx, p)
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
	if errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, kerr.UnsupportedSaslMechanism) {
		return fmt.Errorf("connect to the remote cluster: %w; check kafka.connection.sasl", err)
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
		if d.Spec.Kafka.KeepPartitions {
			d.kept.remote.Store(int32(len(topic.Partitions)))
		}
	}
	p.probed.Store(true)
	return nil
}

// checkCluster needs a producer whose cluster is known.
func (d *Destination) checkCluster(ctx context.Context, p *producer) error {
	return d.CheckCluster(ctx, *p.cluster.Load())
}
