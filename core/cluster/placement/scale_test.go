package placement

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// BenchmarkScale is what the broker that leads the metadata does in a cluster of 100 brokers with 100,000 partitions, of
// which there are three copies each: docs/scale.md has the figures.
func BenchmarkScale(b *testing.B) {
	const brokers, topics, partitions = 100, 100, 1000
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	image := metadata.NewImage()
	apply := func(c metadata.Command) {
		next, _, err := metadata.Apply(image, metadata.Entry{At: at, Command: c})
		if err != nil {
			b.Fatal(err)
		}
		image = next
	}
	for n := range brokers {
		apply(metadata.RegisterBroker{
			ID: fmt.Sprint(n + 1), Incarnation: fmt.Sprint("directory", n), Peer: "broker:1", HTTP: "http://broker:2", Rack: fmt.Sprint("rack", n%5), Knows: metadata.KnownVersion,
		})
	}
	for n := range topics {
		apply(metadata.CreateTopic{Name: fmt.Sprint("topic", n), Partitions: partitions, Replication: 3, Replicas: Places(image, nil, nil, partitions, 3)})
	}
	b.Run("place a topic", func(b *testing.B) {
		for b.Loop() {
			Places(image, nil, nil, partitions, 3)
		}
	})
	b.Run("look whether something must move", func(b *testing.B) {
		for b.Loop() {
			if moves := Repair(image, nil); len(moves) > 0 {
				b.Fatal(moves[0])
			}
		}
	})
	data, err := image.Encode()
	if err != nil {
		b.Fatal(err)
	}
	b.Run("snapshot", func(b *testing.B) {
		b.ReportMetric(float64(len(data)), "bytes")
		for b.Loop() {
			if _, err := image.Encode(); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("apply a move, and find what it changes", func(b *testing.B) {
		topic := image.Topic("topic0")
		moved := slices.Clone(image.Assignment(topic, 0).Replicas)
		moved[2] = image.Assignment(topic, 1).Replicas[0]
		for b.Loop() {
			next, _, err := metadata.Apply(image, metadata.Entry{At: at, Command: metadata.MoveReplicas{Topic: topic.ID, Partition: 0, Target: moved}})
			if err != nil {
				b.Fatal(err)
			}
			if changes := metadata.Diff(image, next); len(changes.Topics) != 1 {
				b.Fatal(changes)
			}
		}
	})
	drained := image
	apply(metadata.DrainBroker{ID: "7", Draining: true})
	b.Run("plan a drain", func(b *testing.B) {
		for b.Loop() {
			b.ReportMetric(float64(len(Repair(image, nil))), "moves")
		}
	})
	b.Run("rebalance", func(b *testing.B) {
		for b.Loop() {
			b.ReportMetric(float64(len(Rebalance(drained, nil))), "moves")
		}
	})
	usage, random := Usage{Bytes: map[PartitionID]int64{}}, rand.New(rand.NewPCG(1, 2))
	for _, t := range drained.Topics() {
		for n := range t.Partitions {
			usage.Bytes[PartitionID{t.ID, n}] = int64(math.Exp(2*random.NormFloat64()) * gib)
		}
	}
	b.Run("rebalance with skewed sizes", func(b *testing.B) {
		for b.Loop() {
			b.ReportMetric(float64(len(Conditions{}.RebalanceBySize(drained, usage))), "moves")
		}
	})
}
