package setups

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	batches "github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// producer writes to the source topic in one way. Its sender lasts for one round.
type producer struct {
	transactional bool
	open          func(*run) (sender, error)
}

// sender writes each batch exactly once, through any failure of a broker. An error of send means that nothing was
// written, unless the error is permanent.
type sender struct {
	send  func(records []*kgo.Record, abort bool) ([]receipt, error)
	close func()
}

var producers = table[producer]{
	"HTTP producer":     {open: openHTTP},
	"HTTP transaction":  {open: openHTTPTransactions, transactional: true},
	"Kafka producer":    {open: openKafka},
	"Kafka transaction": {open: openKafkaTransactions, transactional: true},
}

// consumers read the committed records of a topic or view, from its start to the given end of each partition. The
// records of both protocols have the type of the Kafka client.
var consumers = table[func(r *run, name string, ends []int64) ([]*kgo.Record, error)]{
	"HTTP consumer": consumeHTTP, "Kafka consumer": consumeKafka,
}

func allOf(r receipt, records []*kgo.Record) []receipt {
	receipts := make([]receipt, len(records))
	for i := range receipts {
		receipts[i] = r
	}
	return receipts
}

func httpRecord(k *kgo.Record) client.Record {
	return client.Record{Key: k.Key, Value: k.Value, Timestamp: k.Timestamp.UnixMilli()}
}

func openHTTP(r *run) (sender, error) { return httpSender(r, r.source.name) }

func httpSender(r *run, topic string) (sender, error) {
	p, err := client.NewProducer(r.ctx, r.client, client.ProducerOptions{Topic: topic, Linger: patience, DeliveryTimeout: patience})
	return sender{close: func() { _ = p.Close(r.ctx) }, send: func(records []*kgo.Record, _ bool) ([]receipt, error) {
		receipts, errs := make([]receipt, len(records)), make([]error, len(records))
		for i, k := range records {
			err := p.SendTo(r.ctx, k.Partition, httpRecord(k), func(report client.Report) {
				r.heard(report.Rejected)
				switch errs[i] = report.Err; {
				case report.Duplicate:
					receipts[i] = repeated
				case report.Outcome == client.Rejected:
					receipts[i] = refused
				}
			})
			if err != nil {
				return nil, permanent{err}
			}
		}
		if err := p.Flush(r.ctx); err != nil {
			return nil, permanent{err}
		}
		if err := errors.Join(errs...); err != nil {
			return nil, permanent{err}
		}
		return receipts, nil
	}}, err
}

func openHTTPTransactions(r *run) (sender, error) { return httpTransactionSender(r, r.name) }

func httpTransactionSender(r *run, id string) (sender, error) {
	errAbort := errors.New("the test aborts the transaction")
	p, err := client.NewTransactionalProducer(r.ctx, r.client, client.TransactionOptions{ID: id, Timeout: patience})
	return sender{close: func() {}, send: func(records []*kgo.Record, abort bool) ([]receipt, error) {
		err := p.Transact(r.ctx, func(tx *client.Transaction) error {
			for _, k := range records {
				if err := tx.SendTo(r.ctx, k.Topic, k.Partition, httpRecord(k)); err != nil {
					return err
				}
			}
			if err := tx.Flush(r.ctx); err != nil || !abort {
				return err
			}
			return errAbort
		})
		switch {
		case err == nil:
			return allOf(accepted, records), nil
		case !errors.Is(err, client.ErrAborted):
			return nil, permanent{err}
		}
		r.heard(err.Error())
		// Transact does not wait for an abort that fails, and an open transaction would block the consumers.
		r.until("abort the transaction", func() (err error) {
			p, err = client.NewTransactionalProducer(r.ctx, r.client, client.TransactionOptions{ID: id, Timeout: patience})
			return err
		})
		switch {
		case errors.Is(err, errAbort):
			return allOf(aborted, records), nil
		case client.IsCode(err, client.CodeInvalidRecord):
			return allOf(abandoned, records), nil
		}
		return nil, fmt.Errorf("retry after: %s", err.Error()) // whatever the cause, the transaction is aborted
	}}, err
}

// kafkaOptions turn compression off, so that a search of the files finds the secret.
func (r *run) kafkaOptions(more ...kgo.Opt) []kgo.Opt {
	return append(more,
		kgo.SeedBrokers(r.cluster.kafka...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(retryEvery), kgo.AlwaysRetryEOF(),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryEvery }), kgo.RequestRetries(1<<30), kgo.RetryTimeout(patience),
		kgo.UnknownTopicRetries(-1), kgo.RequestTimeoutOverhead(time.Minute), kgo.Dialer(dial),
	)
}

// dial reports a refused connection as a closed one, which the Kafka client retries. It would otherwise give up on a
// commit while the coordinator restarts, and leave its outcome unknown.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil && ctx.Err() == nil {
		return nil, fmt.Errorf("%s: %w", err.Error(), net.ErrClosed)
	}
	return conn, err
}

// produceKafka sends one batch to each partition. A pipeline that rejects a record refuses its whole batch.
func produceKafka(r *run, c *kgo.Client, records []*kgo.Record) (receipts []receipt, err error) {
	results := make([]chan error, len(records))
	for i, k := range records {
		results[i] = make(chan error, 1)
		c.Produce(r.ctx, new(*k), func(_ *kgo.Record, err error) { results[i] <- err })
	}
	if err := c.Flush(r.ctx); err != nil {
		return nil, err
	}
	receipts = allOf(accepted, records)
	for i := range records {
		if result := <-results[i]; errors.Is(result, kerr.InvalidRecord) {
			r.heard(result.Error())
			receipts[i] = abandoned
		} else if result != nil {
			err = result
		}
	}
	return receipts, err
}

func openKafka(r *run) (sender, error) {
	c, err := kgo.NewClient(r.kafkaOptions()...)
	return sender{close: c.Close, send: func(records []*kgo.Record, _ bool) ([]receipt, error) {
		receipts, err := produceKafka(r, c, records)
		if err != nil {
			return nil, permanent{err}
		}
		return receipts, nil
	}}, err
}

// openKafkaTransactions replaces its client after an error. The new client aborts what the old one has left open.
func openKafkaTransactions(r *run) (sender, error) {
	var c *kgo.Client
	closeClient := func() {
		if c != nil {
			c.Close()
		}
	}
	connect := func() (err error) {
		closeClient()
		if c, err = kgo.NewClient(r.kafkaOptions(kgo.TransactionalID(r.name), kgo.TransactionTimeout(patience))...); err == nil {
			_, _, err = c.ProducerID(r.ctx)
		}
		return err
	}
	return sender{close: closeClient, send: func(records []*kgo.Record, abort bool) ([]receipt, error) {
		if err := c.BeginTransaction(); err != nil {
			return nil, permanent{err}
		}
		receipts, err := produceKafka(r, c, records)
		isRefused := slices.Contains(receipts, abandoned)
		if err == nil && !isRefused {
			switch err = c.EndTransaction(r.ctx, kgo.TransactionEndTry(!abort)); {
			case err == nil && abort:
				return allOf(aborted, records), nil
			case err == nil:
				return receipts, nil
			case !abort && !errors.Is(err, kerr.TransactionAbortable):
				return nil, permanent{err}
			}
		}
		if r.until("abort the transaction", connect); isRefused {
			return allOf(abandoned, records), nil
		}
		return nil, err
	}}, connect()
}

// ends returns the high watermarks of a topic or view.
func (r *run) ends(name string, partitions int32) (ends []int64, err error) {
	for p := range partitions {
		res, err := r.client.FetchPartition(r.ctx, client.PartitionFetch{Topic: name, Partition: p, Offset: client.Latest})
		if err != nil {
			return nil, err
		}
		if res.Release(); res.Partitions[0].Provisional {
			return nil, fmt.Errorf("partition %d has no leader", p)
		}
		ends = append(ends, res.Partitions[0].HighWatermark)
	}
	return ends, nil
}

func consumeHTTP(r *run, name string, ends []int64) (all []*kgo.Record, err error) {
	for p, end := range ends {
		for next := int64(0); next < end; {
			fetch := client.PartitionFetch{Topic: name, Partition: int32(p), Offset: strconv.FormatInt(next, 10), Wait: retryEvery}
			res, err := r.client.FetchPartition(r.ctx, fetch)
			if err != nil {
				return nil, err
			}
			records, err := unpack(res.Partitions[0], next) // not released: the records refer to its memory
			if err != nil {
				return nil, permanent{err}
			}
			if got := res.Partitions[0]; got.NextOffset == next { // the caller retries, and reports this after a hang
				return nil, fmt.Errorf("partition %d stays at offset %d of %d; its high watermark is %d", p, next, end, got.HighWatermark)
			}
			all, next = append(all, records...), res.Partitions[0].NextOffset
		}
	}
	return all, nil
}

func unpack(p client.FetchedPartition, from int64) (all []*kgo.Record, err error) {
	for b, err := range batches.All(p.Batches) {
		if err != nil {
			return nil, err
		}
		records, err := batches.NewDecoder(batches.StoredLimits()).Decode(b, nil)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			k := &kgo.Record{
				Partition: p.Partition, Offset: b.BaseOffset() + int64(r.OffsetDelta),
				Key: r.Key, Value: r.Value, Timestamp: time.UnixMilli(r.Timestamp),
			}
			for _, h := range r.Headers {
				k.Headers = append(k.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
			}
			if k.Offset >= from {
				all = append(all, k)
			}
		}
	}
	return all, nil
}

// consumeKafka learns over HTTP which record is the last, because the client does not report a gap after that record.
func consumeKafka(r *run, name string, ends []int64) (all []*kgo.Record, err error) {
	known, err := consumeHTTP(r, name, ends)
	if err != nil || len(known) == 0 {
		return nil, err
	}
	starts, last := map[int32]kgo.Offset{}, map[int32]int64{}
	for _, k := range known {
		starts[k.Partition], last[k.Partition] = kgo.NewOffset().At(0), k.Offset
	}
	c, err := kgo.NewClient(r.kafkaOptions(
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{name: starts}), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100*time.Millisecond),
	)...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(r.ctx, patience/10) // the caller retries; compaction may remove a view's last record
	defer cancel()
	for len(last) > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("wait for the offsets %v: %w", last, err)
		}
		for k := range fetches.RecordsAll() {
			if all = append(all, k); k.Offset >= last[k.Partition] {
				delete(last, k.Partition)
			}
		}
	}
	return all, nil
}
