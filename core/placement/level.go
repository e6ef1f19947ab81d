package placement

import (
	"cmp"
	"slices"
)

// level moves replicas one by one from brokers to others with at least two less, as long as racks allow it and the topic
// is spread no worse than before. Counts are the replicas that are to be spread: those of a topic, or of all.
func (l *layout) level(partitions []*partition, counts []int) {
	at := make([][]*partition, len(l.brokers))
	for _, p := range partitions {
		for _, b := range p.places {
			at[b] = append(at[b], p)
		}
	}
	var order []int // brokers that take or give replicas, those with the most first
	for b, broker := range l.brokers {
		if !broker.Draining && (!l.away[b] || l.impaired[b]) {
			order = append(order, b)
		}
	}
	for moved := true; moved; {
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(counts[b], counts[a]) })
		moved = slices.ContainsFunc(order, func(from int) bool { return l.relieve(at, counts, order, from) })
	}
}

// relieve moves one replica from a broker to the one with the fewest that can take it.
func (l *layout) relieve(at [][]*partition, counts, order []int, from int) bool {
	for _, to := range slices.Backward(order) {
		if counts[to] > counts[from]-2 {
			return false
		}
		if l.away[to] {
			continue
		}
		if p := l.movable(at[from], from, to); p != nil {
			l.replace(p, slices.Index(p.places, from), to)
			at[from] = slices.DeleteFunc(at[from], func(other *partition) bool { return other == p })
			at[to] = append(at[to], p)
			return true
		}
	}
	return false
}

// movable is the partition whose replica can go from one broker to another with the most gain for its topic, or nil.
func (l *layout) movable(partitions []*partition, from, to int) *partition {
	var best *partition
	most := 0
	for _, p := range partitions {
		gain := p.topic.load.replicas[from] - p.topic.load.replicas[to]
		if gain <= most || slices.Contains(p.places, to) || !l.mayTake(p, from) {
			continue
		}
		rest := without(p.places, slices.Index(p.places, from))
		if l.inRack(rest, to) <= l.inRack(rest, from) {
			best, most = p, gain
		}
	}
	return best
}
