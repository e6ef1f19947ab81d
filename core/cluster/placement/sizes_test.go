package placement

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/metadata"
)

const gib = 1 << 30

// sized creates a topic whose partitions have one replica each, on the given brokers and of the given sizes in GiB.
func (c *cluster) sized(u *Usage, name string, brokers []string, sizes ...int64) {
	command := metadata.CreateTopic{Name: name, Partitions: int32(len(brokers)), Replication: 1}
	for _, id := range brokers {
		command.Replicas = append(command.Replicas, []string{id})
	}
	id := c.apply(command).Topic.ID
	if u.Bytes == nil {
		u.Bytes = map[PartitionID]int64{}
	}
	for n, size := range sizes {
		u.Bytes[PartitionID{id, int32(n)}] = size * gib
	}
}

// bytes returns what each broker is to store.
func (c *cluster) bytes(u Usage) []int64 {
	l := newLayout(c.image, Conditions{})
	l.weigh(c.image, u)
	return l.bytes
}

func TestRebalanceBySize(t *testing.T) {
	for _, tt := range []struct {
		name    string
		brokers []string
		sizes   []int64
		free    int64 // of broker 2, in GiB; 0 for unknown
		want    []int64
		moves   int
	}{
		{"equal counts are swapped", []string{"1", "1", "2", "2"}, []int64{10, 10, 1, 1}, 0, []int64{11, 11}, 2},
		{"an odd count needs no swap", []string{"1", "1", "2"}, []int64{10, 10, 0}, 0, []int64{10, 10}, 1},
		{"a new broker gets half of the bytes", []string{"1", "1", "1", "1"}, []int64{1, 1, 9, 9}, 0, []int64{10, 10}, 2},
		{"a small difference stays", []string{"1", "1", "2", "2"}, []int64{100, 5, 100, 0}, 0, []int64{105, 100}, 0},
		{"an expensive swap is not worth it", []string{"1", "1", "2", "2"}, []int64{50, 50, 40, 40}, 0, []int64{100, 80}, 0},
		{"one huge partition stays", []string{"1", "2"}, []int64{100, 1}, 0, []int64{100, 1}, 0},
		{"a small disk is not filled", []string{"1", "1", "2", "2"}, []int64{10, 10, 1, 1}, 11, []int64{20, 2}, 0},
		{"a new small disk gets what fits", []string{"1", "1", "1", "1"}, []int64{9, 9, 1, 1}, 5, []int64{18, 2}, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, u := &cluster{t: t, image: metadata.NewImage()}, Usage{}
			c.join("")
			c.join("")
			c.sized(&u, "t", tt.brokers, tt.sizes...)
			if tt.free > 0 {
				u.FreeBytes = map[string]int64{"2": tt.free * gib}
			}
			moves := Conditions{}.RebalanceBySize(c.image, u)
			c.move(moves)
			got := c.bytes(u)
			if got[0] != tt.want[0]*gib || got[1] != tt.want[1]*gib || len(moves) != tt.moves {
				t.Errorf("%d moves leave %d and %d GiB", len(moves), got[0]/gib, got[1]/gib)
			}
		})
	}
}

func TestRebalanceSwapsAcrossTopics(t *testing.T) {
	c, u := &cluster{t: t, image: metadata.NewImage()}, Usage{}
	c.join("")
	c.join("")
	c.sized(&u, "a", []string{"1"}, 8)
	c.sized(&u, "b", []string{"1"}, 8)
	c.sized(&u, "c", []string{"2"}, 0)
	c.sized(&u, "d", []string{"2"}, 0)
	c.move(Conditions{}.RebalanceBySize(c.image, u))
	if got := c.bytes(u); got[0] != got[1] {
		t.Errorf("the brokers have %d bytes", got)
	}
}

func drawUsage(t *rapid.T, c *cluster) Usage {
	u := Usage{Bytes: map[PartitionID]int64{}}
	for _, topic := range c.image.Topics() {
		for n := range topic.Partitions {
			u.Bytes[PartitionID{topic.ID, n}] = rapid.Int64Range(0, 50).Draw(t, "size") * gib
		}
	}
	return u
}

// TestRebalanceBySizeConverges: one call is enough, and sizes cost none of the other goals.
func TestRebalanceBySizeConverges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		racks := drawRacks(t, false)
		c := drawCluster(t, racks)
		u := drawUsage(t, c)
		moves := Conditions{}.RebalanceBySize(c.image, u)
		begun := *c
		for _, m := range moves {
			begun.apply(m)
		}
		c.move(moves)
		for _, image := range []*metadata.Image{begun.image, c.image} {
			if again := (Conditions{}).RebalanceBySize(image, u); again != nil {
				t.Fatalf("a second call moves more: %+v", again)
			}
		}
		for _, topic := range c.image.Topics() {
			c.checkRacks(topic)
		}
		if replicas, _ := c.counts(c.image.Topics()...); slices.Min(racks) == slices.Max(racks) && spread(replicas) > 1 {
			t.Fatalf("brokers have %d replicas", replicas)
		}
	})
}

// TestSizesMakeNothingWorse: in a cluster with even counts, the largest broker does not grow, no topic is spread worse, and
// replicas move only if the bytes become more even.
func TestSizesMakeNothingWorse(t *testing.T) {
	squares := func(bytes []int64) (sum int64) {
		for _, n := range bytes {
			sum += n / gib * (n / gib)
		}
		return sum
	}
	rapid.Check(t, func(t *rapid.T) {
		c := drawCluster(t, make([]string, rapid.IntRange(2, 7).Draw(t, "brokers")))
		c.move(Rebalance(c.image, nil))
		u, before := drawUsage(t, c), *c
		moves := Conditions{}.RebalanceBySize(c.image, u)
		c.move(moves)
		had, has := before.bytes(u), c.bytes(u)
		if slices.Max(has) > slices.Max(had) || len(moves) > 0 && squares(has) >= squares(had) {
			t.Fatalf("%d moves turn %d into %d", len(moves), had, has)
		}
		for _, topic := range c.image.Topics() {
			was, _ := before.counts(before.image.Topic(topic.Name))
			if is, _ := c.counts(topic); spread(is) > spread(was) {
				t.Fatalf("the replicas of a topic were %d and are %d", was, is)
			}
		}
	})
}
