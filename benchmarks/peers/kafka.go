package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
	"github.com/wasmill/wasmill/tests/launch"
)

type kafka struct {
	nodes []*thirdparty.Server
	seeds kgo.Opt
	admin *kgo.Client
	tools string
}

func startKafka(ctx context.Context, dir, tools string, brokers int) (peer, error) {
	nodes, err := thirdparty.StartKafka(ctx, dir, tools, brokers)
	if err != nil {
		return nil, err
	}
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.Address)
	}
	k := &kafka{seeds: kgo.SeedBrokers(addresses...), nodes: nodes, tools: tools}
	k.admin, err = kgo.NewClient(k.seeds)
	return k, err
}

func (k *kafka) name() string { return "Kafka " + thirdparty.KafkaVersion }

func (k *kafka) pids(topic) (pids []int) {
	for _, n := range k.nodes {
		pids = append(pids, n.Pid())
	}
	return pids
}

func (k *kafka) stop() error {
	k.admin.Close()
	return thirdparty.StopAll(k.nodes)
}

// leader is the address of the broker that leads a partition.
func (k *kafka) leader(ctx context.Context, t topic, partition int) (string, error) {
	req := kmsg.NewPtrMetadataRequest()
	rt := kmsg.NewMetadataRequestTopic()
	rt.Topic = &t.name
	req.Topics = append(req.Topics, rt)
	res, err := req.RequestWith(ctx, k.admin)
	if err != nil {
		return "", err
	}
	for _, p := range res.Topics[0].Partitions {
		if p.Partition == int32(partition) && p.Leader > 0 {
			return k.nodes[p.Leader-1].Address, nil
		}
	}
	return k.nodes[0].Address, nil // not known yet: that one says so
}

func (k *kafka) create(ctx context.Context, t topic) error {
	if err := k.createEmpty(ctx, t); err != nil {
		return err
	}
	return k.awaitPartitions(ctx, t)
}

// createEmpty creates a topic without waiting for its partitions.
func (k *kafka) createEmpty(ctx context.Context, t topic) error {
	spec := kmsg.NewCreateTopicsRequestTopic()
	spec.Topic, spec.NumPartitions, spec.ReplicationFactor = t.name, int32(t.partitions), int16(len(k.nodes))
	config := map[string]string{
		"file.delete.delay.ms": "0", // its files are not to be in the next one's way
		"min.insync.replicas":  strconv.Itoa(len(k.nodes)/2 + 1),
	}
	if t.sync {
		config["flush.messages"] = "1"
	}
	if t.compact {
		config["cleanup.policy"] = "compact"
	}
	for name, value := range config {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = name, &value
		spec.Configs = append(spec.Configs, c)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, spec)
	res, err := req.RequestWith(ctx, k.admin)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.Topics[0].ErrorCode)
}

// awaitPartitions writes a record to each partition, as soon as the broker takes it.
func (k *kafka) awaitPartitions(ctx context.Context, t topic) error {
	for p := range t.partitions {
		for {
			w, err := k.writer(ctx, t, p, [][]byte{[]byte("ready")}) // anew each time: the leader may be another one
			if err != nil {
				return err
			}
			_, _, err = w.do()
			if closed := w.Close(); closed != nil || !kerr.IsRetriable(err) || ctx.Err() != nil {
				if err = errors.Join(err, closed); err != nil {
					return err
				}
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	return nil
}

// purge lets retention delete all records of a topic. DeleteRecords would leave the active segments on the disk.
func (k *kafka) purge(ctx context.Context, t topic) error {
	ctx, cancel := context.WithTimeout(ctx, stallLimit)
	defer cancel()
	if err := k.setRetention(ctx, t, time.Millisecond); err != nil {
		return err
	}
	if err := launch.Poll(ctx, 50*time.Millisecond, func() (bool, error) { return k.largestSegment(t) < maxPurgedBytes, nil }); err != nil {
		return fmt.Errorf("wait for the retention of %s: %w", t.name, err)
	}
	return k.setRetention(ctx, t, 7*24*time.Hour) // the default
}

func (k *kafka) setRetention(ctx context.Context, t topic, retention time.Duration) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new(fmt.Sprint(retention.Milliseconds()))}},
	})
	res, err := req.RequestWith(ctx, k.admin)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.Resources[0].ErrorCode)
}

// maxPurgedBytes allows for the marker of a transaction that ends after a purge.
const maxPurgedBytes = 4 << 10

func (k *kafka) largestSegment(t topic) (bytes int64) {
	for _, n := range k.nodes {
		segments, _ := filepath.Glob(filepath.Join(n.Data, t.name+"-[0-9]*", "*.log*")) // the pattern is valid
		for _, name := range segments {
			if info, err := os.Stat(name); err == nil { // it may just have been removed
				bytes = max(bytes, info.Size())
			}
		}
	}
	return bytes
}

func (k *kafka) remove(ctx context.Context, t topic) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames = []string{t.name}
	spec := kmsg.NewDeleteTopicsRequestTopic()
	spec.Topic = &t.name
	req.Topics = append(req.Topics, spec)
	res, err := req.RequestWith(ctx, k.admin)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.Topics[0].ErrorCode)
}

func (k *kafka) producer(_ context.Context, t topic, _ int, done func(error)) (producer, error) {
	c, err := kgo.NewClient(k.seeds, kgo.DefaultProduceTopic(t.name), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(1<<20), kgo.MaxBufferedBytes(64<<20)) // as much as Wasmill's client buffers
	return &kafkaProducer{client: c, promise: func(_ *kgo.Record, err error) { done(err) }}, err
}

type kafkaProducer struct {
	client  *kgo.Client
	promise func(*kgo.Record, error)
	records []kgo.Record // for sendKeyed, which allocates many at once
}

func (p *kafkaProducer) send(ctx context.Context, value []byte) error {
	p.client.Produce(context.WithoutCancel(ctx), &kgo.Record{Value: value}, p.promise)
	return nil
}

func (p *kafkaProducer) close(ctx context.Context) error {
	defer p.client.Close()
	return p.client.Flush(ctx)
}

func (k *kafka) consume(ctx context.Context, t topic, partition int, each func([]byte) bool) error {
	from := map[string]map[int32]kgo.Offset{t.name: {int32(partition): kgo.NewOffset().AtStart()}}
	c, err := kgo.NewClient(k.seeds, kgo.ConsumePartitions(from))
	if err != nil {
		return err
	}
	defer c.Close()
	for {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, f := range fetches {
			p := &f.Topics[0].Partitions[0]
			for _, r := range p.Records {
				if !each(r.Value) || r.Offset+1 >= p.HighWatermark {
					return nil
				}
			}
		}
	}
}
