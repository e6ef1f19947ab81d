package placement

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/metadata"
)

// cluster is an image that grows by commands, none of which may be refused.
type cluster struct {
	t interface {
		Fatalf(format string, args ...any)
		Helper()
	}
	image *metadata.Image
	at    time.Time
}

func (c *cluster) apply(command metadata.Command) metadata.Result {
	c.t.Helper()
	c.at = c.at.Add(time.Second)
	next, result, err := metadata.Apply(c.image, metadata.Entry{At: c.at, Command: command})
	if err != nil {
		c.t.Fatalf("%#v: %v", command, err)
	}
	c.image = next
	return result
}

func (c *cluster) join(rack string) {
	c.t.Helper()
	id := fmt.Sprint(len(c.image.Brokers()) + 1)
	c.apply(metadata.RegisterBroker{ID: id, Incarnation: "i", Peer: "a:1", HTTP: "a:2", Rack: rack, Knows: metadata.KnownVersion})
}

func (c *cluster) create(partitions int32, replication int16) *metadata.Topic {
	c.t.Helper()
	return c.apply(metadata.CreateTopic{
		Name: fmt.Sprint("t", len(c.image.Topics())), Partitions: partitions, Replication: replication,
		Replicas: Places(c.image, nil, nil, partitions, replication),
	}).Topic
}

// move carries moves out and completes them.
func (c *cluster) move(moves []metadata.MoveReplicas) {
	c.t.Helper()
	for _, m := range moves {
		c.apply(m)
		a := c.image.Assignment(c.image.TopicByID(m.Topic), m.Partition)
		c.apply(metadata.CompleteMove{Topic: m.Topic, Partition: m.Partition, Target: m.Target, Moved: a.Moved})
	}
}

func newCluster(t *rapid.T, racks ...string) *cluster {
	c := &cluster{t: t, image: metadata.NewImage()}
	for _, rack := range racks {
		c.join(rack)
	}
	return c
}

// drawRacks are the racks of some brokers: as many in each, or any.
func drawRacks(t *rapid.T, even bool) []string {
	var racks []string
	if !even {
		return rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c"}), 1, 8).Draw(t, "racks")
	}
	names := []string{"a", "b", "c"}[:rapid.IntRange(1, 3).Draw(t, "racks")]
	for range rapid.IntRange(1, 3).Draw(t, "brokers in a rack") {
		racks = append(racks, names...)
	}
	return racks
}

// counts are the replicas and preferred leaders at every broker that takes replicas.
func (c *cluster) counts(topics ...*metadata.Topic) (replicas, leads []int) {
	for _, b := range c.image.Brokers() {
		if b.Draining {
			continue
		}
		r, l := 0, 0
		for _, t := range topics {
			for n := range t.Partitions {
				wanted := c.image.Assignment(t, n).Wanted()
				if slices.Contains(wanted, b.ID) {
					r++
				}
				if wanted[0] == b.ID {
					l++
				}
			}
		}
		replicas, leads = append(replicas, r), append(leads, l)
	}
	return replicas, leads
}

func spread(counts []int) int { return slices.Max(counts) - slices.Min(counts) }

// checkRacks: no rack has two replicas of a partition more than another that has a broker left for one.
func (c *cluster) checkRacks(t *metadata.Topic) {
	c.t.Helper()
	for n := range t.Partitions {
		replicas := c.image.Assignment(t, n).Wanted()
		used, free := map[string]int{}, map[string]bool{}
		for _, b := range c.image.Brokers() {
			if slices.Contains(replicas, b.ID) {
				used[b.Rack]++
			} else if !b.Draining {
				free[b.Rack] = true
			}
		}
		for rack := range free {
			for other, n := range used {
				if n > used[rack]+1 {
					c.t.Fatalf("%q are %d in rack %s and %d in rack %s", replicas, n, other, used[rack], rack)
				}
			}
		}
	}
}

// TestNewTopicsAreSpread: whatever topics there are, those that come are spread over racks, brokers and leaders.
func TestNewTopicsAreSpread(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		even := rapid.Bool().Draw(t, "even racks")
		names := drawRacks(t, even)
		c, racks := newCluster(t, names...), len(slices.Compact(slices.Sorted(slices.Values(names))))
		var topics []*metadata.Topic
		for range rapid.IntRange(1, 6).Draw(t, "topics") {
			replication := rapid.IntRange(1, min(5, len(c.image.Brokers()))).Draw(t, "replication")
			topic := c.create(rapid.Int32Range(1, 20).Draw(t, "partitions"), int16(replication))
			topics = append(topics, topic)
			c.checkRacks(topic)
			if !even {
				continue
			}
			replicas, leads := c.counts(topic)
			if spread(replicas) > 1 || spread(leads) > 1 {
				t.Fatalf("brokers have %d replicas of the topic and lead %d", replicas, leads)
			}
			// A partition cannot have two replicas in the rack that has fewer, so that racks may cost one more.
			if replicas, _ = c.counts(topics...); spread(replicas) > min(2, racks) {
				t.Fatalf("brokers have %d replicas of all topics", replicas)
			}
		}
	})
}

// TestUnreachableBrokersAreAvoided: they get no replica while the others suffice, no preferred leader while another broker
// has a replica, and nothing from others when those are moved.
func TestUnreachableBrokersAreAvoided(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := newCluster(t, drawRacks(t, false)...)
		all := len(c.image.Brokers())
		var unreachable []string
		for _, b := range c.image.Brokers()[1:] {
			if rapid.Bool().Draw(t, "unreachable") {
				unreachable = append(unreachable, b.ID)
			}
		}
		replication := rapid.IntRange(1, min(5, all)).Draw(t, "replication")
		places := Places(c.image, unreachable, nil, rapid.Int32Range(1, 20).Draw(t, "partitions"), int16(replication))
		want := max(0, replication-(all-len(unreachable)))
		for _, replicas := range places {
			away := 0
			for _, id := range replicas {
				if slices.Contains(unreachable, id) {
					away++
				}
			}
			if away != want || slices.Contains(unreachable, replicas[0]) {
				t.Fatalf("%q of %d brokers, of which %q cannot be reached", replicas, all, unreachable)
			}
		}
		for range 3 {
			c.create(rapid.Int32Range(1, 20).Draw(t, "partitions"), int16(replication))
		}
		for _, m := range Rebalance(c.image, unreachable) {
			before := c.image.Assignment(c.image.TopicByID(m.Topic), m.Partition).Wanted()
			for _, id := range m.Target {
				if slices.Contains(unreachable, id) && !slices.Contains(before, id) {
					t.Fatalf("a replica moves from %q to %q, and %q cannot be reached", before, m.Target, id)
				}
			}
		}
	})
}
