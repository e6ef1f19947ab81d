package placement

import (
	"cmp"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
)

// Conditions name the brokers that have a problem. They get replicas only when the others do not suffice.
type Conditions struct {
	Unreachable []string
	// Impaired brokers are reachable but cannot write. Their replicas can be copied.
	Impaired []string
	// Lost are the unreachable or impaired brokers that are not expected back. Their replicas and votes go elsewhere.
	Lost []string
}

// Equal reports whether two conditions have the same lists.
func (c Conditions) Equal(o Conditions) bool {
	return slices.Equal(c.Unreachable, o.Unreachable) && slices.Equal(c.Impaired, o.Impaired) &&
		slices.Equal(c.Lost, o.Lost)
}

// mark notes the conditions in a layout.
func (c Conditions) mark(l *layout) *layout {
	for n, b := range l.brokers {
		l.lost[n], l.impaired[n] = slices.Contains(c.Lost, b.ID), slices.Contains(c.Impaired, b.ID)
		l.away[n] = l.lost[n] || l.impaired[n] || slices.Contains(c.Unreachable, b.ID)
	}
	return l
}

// replaceLost gives the replicas of lost brokers to healthy ones. Partitions with the fewest copies choose first.
func (l *layout) replaceLost(image *metadata.Image) {
	var replaced []*partition
	for _, p := range l.byUrgency() {
		has := l.numbered(image.Assignment(p.topic.Topic, p.number).Replicas)
		majority := 2*l.countAway(has) < len(has) // without one, the group cannot change its members
		before := p.places
		for n, b := range before {
			if !l.lost[b] || !majority && slices.Contains(has, b) {
				continue
			}
			if spare := l.pick(p.topic, p.places); spare >= 0 && !l.away[spare] {
				l.replace(p, n, spare)
			}
		}
		if !slices.Equal(before, p.places) {
			p.moving, replaced = true, append(replaced, p)
		}
	}
	l.balanceLeaders(replaced)
}

// byUrgency returns the partitions that lack copies, those with the fewest first, and then the others.
func (l *layout) byUrgency() []*partition {
	return slices.SortedStableFunc(slices.Values(l.partitions), func(a, b *partition) int {
		return cmp.Compare(a.urgency, b.urgency)
	})
}

// accepts reports whether a broker may get a replica or a preferred leadership merely for balance.
func (l *layout) accepts(broker int) bool { return !l.away[broker] && !l.brokers[broker].Maintenance }

func (l *layout) countAway(places []int) (n int) {
	for _, b := range places {
		n += last(l.away[b])
	}
	return n
}

// mayTake reports whether a replica may leave a broker merely for balance. A partition that lacks a copy keeps its good
// ones.
func (l *layout) mayTake(p *partition, from int) bool {
	return !slices.ContainsFunc(p.places, func(b int) bool {
		return l.away[b] && (!l.impaired[b] || !l.impaired[from])
	})
}
