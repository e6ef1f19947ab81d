package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// With the defaults, 16 members exhaust the locks, and Kafka is idle while their fetches wait for 5 seconds.
const (
	shareLocks   = "4000" // the most that Kafka allows by default
	shareMaxWait = 10 * time.Millisecond
)

// shareGroup is a peer whose consumers are the franz-go members of a new share group. They accept the records of a poll with
// the next one.
type shareGroup struct {
	peer
	members chan *kgo.Client // that do not consume yet
	bytes   atomic.Int64
}

// kafkaSeeds returns the Kafka listeners of a peer that has some.
func kafkaSeeds(p peer) kgo.Opt {
	switch p := p.(type) {
	case *kafka:
		return p.seeds
	case listener:
		return p.seeds
	}
	var addresses []string
	for _, b := range p.(*wasmill).cluster.Brokers {
		addresses = append(addresses, b.Kafka)
	}
	return kgo.SeedBrokers(addresses...)
}

// shareTurn is turn for a share group. It begins when all members have partitions.
func (w workload) shareTurn(ctx context.Context, p peer, t topic, warm, each time.Duration) (sample, error) {
	admin, err := kgo.NewClient(kafkaSeeds(p))
	if err != nil {
		return sample{}, err
	}
	defer admin.Close()
	name := rand.Text()
	configure := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")},
			{Name: "share.partition.max.record.locks", Value: new(shareLocks)},
		},
	}}}
	configured, err := configure.RequestWith(ctx, admin)
	if err == nil {
		err = kerr.ErrorForCode(configured.Resources[0].ErrorCode)
	}
	if err != nil {
		return sample{}, fmt.Errorf("configure the share group: %w", err)
	}
	g := &shareGroup{peer: p, members: make(chan *kgo.Client, w.connections)}
	for range w.connections {
		c, err := kgo.NewClient(kafkaSeeds(p), kgo.ShareGroup(name), kgo.ConsumeTopics(t.name), kgo.FetchMaxWait(shareMaxWait))
		if err != nil {
			return sample{}, err
		}
		defer c.Close()
		g.members <- c
	}
	for !assigned(ctx, admin, name, w.connections) && ctx.Err() == nil {
		pause(ctx, 100*time.Millisecond)
	}
	return w.turn(ctx, g, t, warm, each)
}

// assigned reports whether a share group has a number of members with partitions.
func assigned(ctx context.Context, admin *kgo.Client, group string, members int) bool {
	described, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}}).RequestWith(ctx, admin)
	if err != nil || len(described.Groups) == 0 {
		return false // the group or its coordinator does not exist yet
	}
	for _, m := range described.Groups[0].Members {
		if len(m.Assignment.TopicPartitions) > 0 {
			members--
		}
	}
	return members == 0
}

// consume runs one member. It skips redeliveries.
func (g *shareGroup) consume(ctx context.Context, _ topic, _ int, each func([]byte) bool) error {
	for c := <-g.members; ctx.Err() == nil; {
		fetches, bytes := c.PollFetches(ctx), 0
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if r.DeliveryCount() == 1 {
				bytes += len(r.Value)
				each(r.Value)
			}
		}
		if g.bytes.Add(int64(bytes)) > fillBytes*3/4 {
			return errors.New("the share group is about to run out of records; use a shorter -each or -warm")
		}
	}
	return nil
}
