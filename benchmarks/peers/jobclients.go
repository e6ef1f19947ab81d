package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (w *wasmill) sender(ctx context.Context, j job, topic string, fail func(error)) (sender, error) {
	return w.newProducer(ctx, client.ProducerOptions{Topic: topic, Codec: j.codec}, func(err error) {
		if err != nil {
			fail(err)
		}
	})
}

func (p *wasmillProducer) sendKeyed(ctx context.Context, key, value []byte) error {
	return p.Send(ctx, record.Record{Key: key, Value: value}, p.report)
}

func (w *wasmill) follow(ctx context.Context, topic string, each func(key, value []byte) error) error {
	c, err := client.New(client.Options{Server: w.URL})
	if err != nil {
		return err
	}
	defer c.Close()
	consumer, err := client.NewConsumer(ctx, c, client.ConsumerOptions{Topic: topic})
	for err == nil {
		_, err = consumer.Poll(ctx, func(r *client.ConsumedRecord) error { return each(r.Key, r.Value) })
	}
	return err
}

// sender lingers as long as Wasmill's client and Kafka's Java client, and buffers as much as Wasmill's client.
func (k *kafka) sender(_ context.Context, j job, topic string, fail func(error)) (sender, error) {
	codec := kgo.NoCompression()
	if j.codec == record.CodecZstd {
		codec = kgo.ZstdCompression()
	}
	c, err := kgo.NewClient(k.seeds, kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(codec),
		kgo.ProducerLinger(5*time.Millisecond), kgo.MaxBufferedRecords(1<<20), kgo.MaxBufferedBytes(64<<20))
	return &kafkaProducer{client: c, promise: func(_ *kgo.Record, err error) {
		if err != nil {
			fail(err)
		}
	}}, err
}

func (p *kafkaProducer) sendKeyed(ctx context.Context, key, value []byte) error {
	if len(p.records) == 0 {
		p.records = make([]kgo.Record, 128)
		for i, now := 0, time.Now(); i < len(p.records); i++ { // the client would read the clock for each
			p.records[i].Timestamp = now
		}
	}
	r := &p.records[0]
	p.records, r.Key, r.Value = p.records[1:], key, value
	p.client.Produce(ctx, r, p.promise)
	return ctx.Err()
}

func (k *kafka) follow(ctx context.Context, topic string, each func(key, value []byte) error) error {
	c, err := kgo.NewClient(k.seeds, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(500*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer c.Close()
	for {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if err := each(r.Key, r.Value); err != nil {
				return err
			}
		}
	}
}
