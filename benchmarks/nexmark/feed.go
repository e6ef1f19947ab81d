package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// feed writes a workload over the Kafka protocol, idempotently and without compression.
type feed struct {
	workload   workload
	client     *kgo.Client
	partitions int
}

func newFeed(w workload, brokers []string, partitions int) (*feed, error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(50_000), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(250*time.Millisecond))
	return &feed{workload: w, client: c, partitions: partitions}, err
}

// writeSide writes the table of q13.
func (f *feed) writeSide(ctx context.Context) error {
	var rows []*kgo.Record
	for r, err := range f.workload.records(f.partitions) {
		if err != nil {
			return err
		}
		if r.Topic != sideTopic {
			break
		}
		rows = append(rows, r)
	}
	return f.client.ProduceSync(ctx, rows...).FirstErr()
}

// write writes those of the events from to to, exclusive, that belong to topics. The end markers follow the last event.
// It returns the number of records when all are acknowledged.
func (f *feed) write(ctx context.Context, topics []string, from, to int) (written int, err error) {
	var failure error // kgo calls promises one at a time
	promise := func(_ *kgo.Record, err error) {
		if failure == nil {
			failure = err
		}
	}
	n := 0
	for r, err := range f.workload.records(f.partitions) {
		if err != nil {
			return 0, err
		}
		if r.Topic == sideTopic {
			continue
		}
		if n++; n > to && to < f.workload.events {
			break
		}
		if n > from && slices.Contains(topics, r.Topic) {
			f.client.Produce(ctx, r, promise)
			written++
		}
	}
	if err := f.client.Flush(ctx); err != nil {
		return 0, err
	}
	return written, failure
}

// sealKey is the key of no result.
const sealKey = "end"

// seal appends a record without a value to each partition of an output, so that a reader can tell that it has all rows.
func (f *feed) seal(ctx context.Context, topic string) (err error) {
	for p := range f.partitions {
		seal := &kgo.Record{Topic: topic, Partition: int32(p), Key: []byte(sealKey)}
		err = errors.Join(err, f.client.ProduceSync(ctx, seal).FirstErr())
	}
	return err
}
