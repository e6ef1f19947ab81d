package placement

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
)

// Repair is the moves that cannot wait for a Rebalance: off brokers that are drained, and to as many replicas as each
// topic is to have. It moves nothing else. Brokers that are unreachable get replicas only when the others do not suffice.
func Repair(image *metadata.Image, unreachable []string) []metadata.MoveReplicas {
	return Conditions{Unreachable: unreachable}.Repair(image)
}

// Repair is the function Repair, and also re-creates the replicas of lost brokers. Partitions that lack copies come
// first.
func (c Conditions) Repair(image *metadata.Image) []metadata.MoveReplicas {
	l := newLayout(image, c)
	l.repair()
	l.replaceLost(image)
	return l.moves(image)
}

// Rebalance is the moves of Repair, and as few more as it takes to spread replicas over racks and brokers, and preferred
// leaders over brokers. Partitions that are being moved already stay out of it. Unreachable is as in Repair.
func Rebalance(image *metadata.Image, unreachable []string) []metadata.MoveReplicas {
	return Conditions{Unreachable: unreachable}.Rebalance(image)
}

// Rebalance is the function Rebalance, based on Conditions.Repair. It takes no good copy from a partition that lacks one.
func (c Conditions) Rebalance(image *metadata.Image) []metadata.MoveReplicas {
	return c.RebalanceBySize(image, Usage{})
}

// RebalanceBySize is Conditions.Rebalance, and also spreads the bytes as far as the other goals allow. For balance, it
// gives no broker more than it has room for. Replica counts rank above sizes, because counts predict future load.
func (c Conditions) RebalanceBySize(image *metadata.Image, usage Usage) []metadata.MoveReplicas {
	l := newLayout(image, c)
	l.weigh(image, usage)
	l.repair()
	l.replaceLost(image)
	var settled []*partition
	for _, p := range l.partitions {
		if !p.moving {
			settled = append(settled, p)
		}
	}
	for _, p := range settled {
		if l.countAway(p.places) == 0 {
			l.spreadRacks(p)
		}
	}
	for again := true; again; again = l.levelSizes(settled) { // a swap can permit a move that racks forbade
		l.level(settled)
	}
	l.balanceLeaders(settled)
	return l.moves(image)
}

// moves are the partitions that are not where the image wants them.
func (l *layout) moves(image *metadata.Image) []metadata.MoveReplicas {
	var moves []metadata.MoveReplicas
	for _, p := range l.byUrgency() {
		target := l.named(p.places)
		if len(target) == int(p.topic.Replication) && !slices.Equal(target, image.Assignment(p.topic.Topic, p.number).Wanted()) {
			moves = append(moves, metadata.MoveReplicas{Topic: p.topic.ID, Partition: p.number, Target: target})
		}
	}
	return moves
}

func (l *layout) repair() {
	var repaired []*partition
	available := l.available()
	for _, p := range l.partitions {
		if int(p.topic.Replication) > available {
			continue // as after a restore into a smaller cluster; it waits for more brokers
		}
		places := slices.DeleteFunc(slices.Clone(p.places), func(b int) bool { return l.brokers[b].Draining })
		if len(places) == len(p.places) && len(places) == int(p.topic.Replication) {
			continue
		}
		for len(places) > int(p.topic.Replication) {
			places = without(places, l.worst(p.topic, places))
		}
		l.place(p, l.fill(p.topic, places, p.topic.Replication))
		repaired = append(repaired, p)
	}
	l.balanceLeaders(repaired)
}

// worst is the index of the replica that is missed least.
func (l *layout) worst(t *topic, places []int) int {
	worst := 0
	for n := range places {
		if l.compare(t, places, places[n], places[worst]) > 0 {
			worst = n
		}
	}
	return worst
}

// spreadRacks moves replicas that share a rack to racks that have fewer.
func (l *layout) spreadRacks(p *partition) {
	for {
		worst := l.worst(p.topic, p.places)
		rest := without(p.places, worst)
		b := l.pick(p.topic, p.places)
		if b < 0 || !l.accepts(b) || !l.fits(p, b) || l.inRack(rest, b) >= l.inRack(rest, p.places[worst]) {
			return
		}
		l.replace(p, worst, b)
	}
}

func (l *layout) replace(p *partition, index, broker int) {
	places := slices.Clone(p.places)
	places[index] = broker
	l.place(p, places)
}
