package placement

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// drawCluster is a cluster that has topics, some of which were made when it had fewer brokers.
func drawCluster(t *rapid.T, racks []string) *cluster {
	first := rapid.IntRange(1, len(racks)).Draw(t, "first brokers")
	c := newCluster(t, racks[:first]...)
	create := func(label string) {
		for range rapid.IntRange(0, 4).Draw(t, label) {
			c.create(rapid.Int32Range(1, 12).Draw(t, "partitions"), int16(rapid.IntRange(1, min(4, len(c.image.Brokers()))).Draw(t, "replication")))
		}
	}
	create("old topics")
	for _, rack := range racks[first:] {
		c.join(rack)
	}
	create("topics")
	return c
}

// moved is how many replicas the moves bring to brokers that had none of the partition.
func (c *cluster) moved(moves []metadata.MoveReplicas) (n int) {
	for _, m := range moves {
		before := c.image.Assignment(c.image.TopicByID(m.Topic), m.Partition).Wanted()
		for _, id := range m.Target {
			if !slices.Contains(before, id) {
				n++
			}
		}
	}
	return n
}

// TestDrainMovesWhatItMust: a drained broker gives up its replicas, each to one other broker, and nothing else moves.
func TestDrainMovesWhatItMust(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCluster(t, drawRacks(t, false))
		drained := rapid.SampledFrom(c.image.Brokers()).Draw(t, "drained").ID
		if moves := Repair(c.image, nil); moves != nil {
			t.Fatalf("without need it moves %+v", moves)
		}
		next, _, err := metadata.Apply(c.image, metadata.Entry{At: c.at, Command: metadata.DrainBroker{ID: drained, Draining: true}})
		if errcode.Is(err, errcode.BrokerInUse) {
			return
		}
		c.image = next
		moves := Repair(c.image, nil)
		for _, m := range moves {
			before := c.image.Assignment(c.image.TopicByID(m.Topic), m.Partition).Replicas
			if !slices.Contains(before, drained) {
				t.Fatalf("partition %d of topic %d moves from %q to %q for nothing", m.Partition, m.Topic, before, m.Target)
			}
		}
		if n := c.moved(moves); n != len(moves) {
			t.Fatalf("%d replicas move for %d partitions", n, len(moves))
		}
		c.move(moves)
		c.apply(metadata.RemoveBroker{ID: drained})
	})
}

// TestReplicationIsRepaired: partitions get as many replicas as their topic is to have, and keep those that they can.
func TestReplicationIsRepaired(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCluster(t, drawRacks(t, false))
		topic := c.create(5, int16(rapid.IntRange(1, len(c.image.Brokers())).Draw(t, "before")))
		replication := int16(rapid.IntRange(1, len(c.image.Brokers())).Draw(t, "after"))
		c.apply(metadata.AlterTopic{Name: topic.Name, Replication: replication})
		moves := Repair(c.image, nil)
		if n, want := c.moved(moves), 5*max(0, int(replication-topic.Replication)); n != want {
			t.Fatalf("from %d to %d replicas, %d are new, want %d", topic.Replication, replication, n, want)
		}
		c.move(moves)
		for p := range topic.Partitions {
			if a := c.image.Assignment(c.image.Topic(topic.Name), p); len(a.Replicas) != int(replication) {
				t.Fatalf("partition %d has the replicas %q, and is to have %d", p, a.Replicas, replication)
			}
		}
		c.checkRacks(c.image.Topic(topic.Name))
	})
}

// fewest is how many replicas must move at least until no broker has two more than another.
func fewest(counts []int) (n int) {
	sum := 0
	for _, count := range counts {
		sum += count
	}
	slices.SortFunc(counts, func(a, b int) int { return b - a })
	for i, count := range counts {
		level := sum / len(counts)
		if i < sum%len(counts) {
			level++
		}
		n += max(0, count-level)
	}
	return n
}

// TestRebalanceMovesFew: afterwards no broker has, or leads, two partitions more than another, and no more replicas have moved
// than that takes.
func TestRebalanceMovesFew(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCluster(t, make([]string, rapid.IntRange(1, 7).Draw(t, "brokers")))
		replicas, _ := c.counts(c.image.Topics()...)
		moves := Rebalance(c.image, nil)
		if n, want := c.moved(moves), fewest(replicas); n != want {
			t.Fatalf("%d replicas move, %d are enough", n, want)
		}
		for _, m := range moves {
			c.apply(m)
		}
		if again := Rebalance(c.image, nil); again != nil {
			t.Fatalf("while everything moves, it moves more: %+v", again)
		}
		replicas, leads := c.counts(c.image.Topics()...)
		// The only replica of a partition leads wherever it is.
		mixed := slices.ContainsFunc(c.image.Topics(), func(t *metadata.Topic) bool { return t.Replication != c.image.Topics()[0].Replication })
		if spread(replicas) > 1 || !mixed && spread(leads) > 1 {
			t.Fatalf("brokers have %d replicas and lead %d", replicas, leads)
		}
	})
}

// TestRebalanceSpreadsRacks: also partitions from a time when there were fewer racks. One call is enough.
func TestRebalanceSpreadsRacks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCluster(t, drawRacks(t, false))
		c.move(Rebalance(c.image, nil))
		for _, topic := range c.image.Topics() {
			c.checkRacks(topic)
		}
		if again := Rebalance(c.image, nil); again != nil {
			t.Fatalf("when all is done, it moves more: %+v", again)
		}
	})
}

// TestVoters: an odd number of them, in different racks, of which only those change that must.
func TestVoters(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		racks := drawRacks(t, false)
		c := newCluster(t, racks...)
		voters := Voters(c.image, nil)
		if want := []int{0, 1, 1, 3, 3, 5, 5, 5, 5}[len(racks)]; len(voters) != want {
			t.Fatalf("%d of %d brokers vote, want %d", len(voters), len(racks), want)
		}
		used := map[string]bool{}
		for _, id := range voters {
			used[c.image.Broker(id).Rack] = true
		}
		if all := len(slices.Compact(slices.Sorted(slices.Values(racks)))); len(used) < min(all, len(voters)) {
			t.Fatalf("voters %q are in %d racks, there are %d", voters, len(used), all)
		}
		if again := Voters(c.image, voters); !slices.Equal(slices.Sorted(slices.Values(again)), slices.Sorted(slices.Values(voters))) {
			t.Fatalf("voters %q are replaced by %q for nothing", voters, again)
		}
		if len(racks) < 2 {
			return
		}
		c.apply(metadata.DrainBroker{ID: voters[0], Draining: true})
		after := Voters(c.image, voters)
		if needed := len(racks) == len(voters); len(after) != len(voters) || slices.Contains(after, voters[0]) != needed {
			t.Fatalf("broker %s is drained, and of %d brokers %q vote", voters[0], len(racks), after)
		}
	})
}

// TestLoneBroker: while no broker is registered there is nothing to place.
func TestLoneBroker(t *testing.T) {
	c := &cluster{t: t, image: metadata.NewImage()}
	c.apply(metadata.CreateTopic{Name: "a", Partitions: 3, Replicas: Places(c.image, nil, nil, 3, 1)})
	if Places(c.image, nil, c.image.Topic("a"), 1, 1) != nil || Repair(c.image, nil) != nil || Rebalance(c.image, nil) != nil || len(Voters(c.image, nil)) != 0 {
		t.Error("something is placed")
	}
	c.join("")
	if Places(c.image, nil, nil, metadata.MaxPartitions+1, 1) != nil || Places(c.image, nil, nil, 1, 2) != nil || Places(c.image, nil, nil, 0, 1) != nil {
		t.Error("what will be refused is placed")
	}
}

// TestLeadersPassThroughBrokersThatLeadAsMany: the only chain from the broker that leads three partitions to the one that leads one
// has a step that, by itself, would spread its topic less evenly.
func TestLeadersPassThroughBrokersThatLeadAsMany(t *testing.T) {
	c := &cluster{t: t, image: metadata.NewImage()}
	for n := range 7 {
		c.join("")
		if n == 2 {
			c.create(3, 2)
		}
	}
	c.create(11, 2)
	c.move(Rebalance(c.image, nil))
	if _, leads := c.counts(c.image.Topics()...); spread(leads) > 1 {
		t.Errorf("brokers lead %d", leads)
	}
}
