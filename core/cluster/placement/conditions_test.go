package placement

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/metadata"
)

// TestLostBrokersAreReplaced: their replicas go to healthy brokers wherever a majority can move them, the most
// endangered partitions first, and nothing else moves.
func TestLostBrokersAreReplaced(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := newCluster(t, drawRacks(t, false)...)
		var ids []string
		for _, b := range c.image.Brokers() {
			ids = append(ids, b.ID)
		}
		for range 3 {
			c.create(4, int16(rapid.IntRange(1, len(ids)).Draw(t, "replication")))
		}
		lost := rapid.SliceOfNDistinct(rapid.SampledFrom(ids), 0, 2, rapid.ID).Draw(t, "lost")
		good := func(brokers []string) []string {
			return slices.DeleteFunc(slices.Clone(brokers), func(id string) bool { return slices.Contains(lost, id) })
		}
		before, fewest := c.image, 0
		moves := Conditions{Unreachable: lost, Lost: lost}.Repair(before)
		for _, m := range moves {
			copies := len(good(before.Assignment(before.TopicByID(m.Topic), m.Partition).Replicas))
			if copies < fewest {
				t.Fatalf("a partition with %d copies waits for one with %d", copies, fewest)
			}
			fewest = copies
		}
		c.move(moves)
		for _, topic := range before.Topics() {
			for p := range topic.Partitions {
				had, has := before.Assignment(topic, p).Replicas, c.image.Assignment(c.image.Topic(topic.Name), p).Replicas
				want := min(len(had), len(good(ids)))
				if 2*len(good(had)) <= len(had) {
					want = len(good(had))
				}
				if len(good(has)) != want || slices.ContainsFunc(good(had), func(id string) bool { return !slices.Contains(has, id) }) {
					t.Fatalf("%v became %v", had, has)
				}
			}
		}
	})
}

func TestRebalanceWithProblems(t *testing.T) {
	c := &cluster{t: t, image: metadata.NewImage()}
	for range 3 {
		c.join("")
	}
	c.create(8, 3)
	c.join("")
	taken := func(now Conditions, from string) bool {
		return slices.ContainsFunc(now.Rebalance(c.image), func(m metadata.MoveReplicas) bool { return !slices.Contains(m.Target, from) })
	}
	if now := (Conditions{Unreachable: []string{"3"}}); taken(now, "1") || taken(now, "2") || taken(now, "3") {
		t.Error("a partition that lacks a copy gives one up")
	}
	if now := (Conditions{Impaired: []string{"3"}}); taken(now, "1") || !taken(now, "3") {
		t.Error("the new broker does not relieve the full one, or relieves a healthy one")
	}
	if !taken(Conditions{Impaired: []string{"1", "2", "3"}}, "1") {
		t.Error("a new broker does not relieve a full cluster")
	}
	if taken(Conditions{Impaired: []string{"4"}}, "1") {
		t.Error("a full broker gets replicas")
	}
}

func TestVotesOfLostBrokers(t *testing.T) {
	for _, tt := range []struct {
		brokers int
		now     Conditions
		want    []string
	}{
		{3, Conditions{Lost: []string{"3"}}, []string{"1", "2", "3"}},
		{4, Conditions{Unreachable: []string{"3"}}, []string{"1", "2", "3"}},
		{4, Conditions{Lost: []string{"3"}}, []string{"1", "2", "4"}},
		{4, Conditions{Lost: []string{"3"}, Unreachable: []string{"4"}}, []string{"1", "2", "3"}},
		{5, Conditions{Lost: []string{"3", "4"}}, []string{"1", "2", "5"}},
	} {
		c := &cluster{t: t, image: metadata.NewImage()}
		for range tt.brokers {
			c.join("")
		}
		if got := tt.now.Voters(c.image, []string{"1", "2", "3"}); !slices.Equal(got, tt.want) {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}
