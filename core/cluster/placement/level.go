package placement

import (
	"cmp"
	"slices"
)

// level moves replicas one by one from brokers to others with at least two less, as long as racks allow it and the topic
// is spread no worse than before.
func (l *layout) level(partitions []*partition) {
	at, order, counts := l.byBroker(partitions), l.participants(), l.load.replicas
	for moved := true; moved; {
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(counts[b], counts[a]) })
		moved = slices.ContainsFunc(order, func(from int) bool { return l.relieve(at, order, from) })
	}
}

// byBroker lists the partitions of which each broker has a replica.
func (l *layout) byBroker(partitions []*partition) [][]*partition {
	at := make([][]*partition, len(l.brokers))
	for _, p := range partitions {
		for _, b := range p.places {
			at[b] = append(at[b], p)
		}
	}
	return at
}

// participants are the brokers that take or give replicas for balance.
func (l *layout) participants() (brokers []int) {
	for b, broker := range l.brokers {
		if !broker.Draining && !broker.Maintenance && (!l.away[b] || l.impaired[b]) {
			brokers = append(brokers, b)
		}
	}
	return brokers
}

// relieve moves one replica from a broker to the one with the fewest that can take it. Order has the fullest broker first.
func (l *layout) relieve(at [][]*partition, order []int, from int) bool {
	for _, to := range slices.Backward(order) {
		if l.load.replicas[to] > l.load.replicas[from]-2 {
			return false
		}
		if !l.accepts(to) {
			continue
		}
		if p := l.movable(at[from], from, to); p != nil {
			l.shift(at, p, from, to)
			return true
		}
	}
	return false
}

// movable is the partition whose replica can go from one broker to another with the most gain for its topic, or nil. Among
// equals it is the one whose size evens out the bytes at the same rate as the counts.
func (l *layout) movable(partitions []*partition, from, to int) *partition {
	ideal := (l.bytes[from] - l.bytes[to]) / int64(l.load.replicas[from]-l.load.replicas[to])
	distance := func(p *partition) int64 { return max(p.bytes-ideal, ideal-p.bytes) }
	var best *partition
	most := 0
	for _, p := range partitions {
		gain := p.topic.load.replicas[from] - p.topic.load.replicas[to]
		better := gain > most || gain == most && best != nil && distance(p) < distance(best)
		if better && l.mayShift(p, from, to) {
			best, most = p, gain
		}
	}
	return best
}

// mayShift reports whether a replica may go from one broker to another for balance.
func (l *layout) mayShift(p *partition, from, to int) bool {
	if slices.Contains(p.places, to) || !l.mayTake(p, from) || !l.fits(p, to) {
		return false
	}
	return l.racks[from] == l.racks[to] || l.inRack(p.places, to) < l.inRack(p.places, from)
}

// shift moves a replica, and updates the result of byBroker.
func (l *layout) shift(at [][]*partition, p *partition, from, to int) {
	l.replace(p, slices.Index(p.places, from), to)
	at[from] = slices.DeleteFunc(at[from], func(other *partition) bool { return other == p })
	at[to] = append(at[to], p)
}
