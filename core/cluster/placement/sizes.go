package placement

import (
	"cmp"
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
)

const (
	// Two brokers count as even if they differ by at most 1/toleranceShare of the larger one's bytes, or by minTolerance.
	toleranceShare = 10
	minTolerance   = 16 << 20
	// maxCopyFactor bounds the bytes that an exchange copies for each byte by which it relieves a broker.
	maxCopyFactor = 4
	// reserveShare keeps 1/reserveShare of a broker's free space out of a rebalance, for the writes during the moves.
	reserveShare = 5
)

// PartitionID identifies a partition.
type PartitionID struct {
	Topic  metadata.TopicID
	Number int32
}

// Usage is the measured disk usage of a cluster.
type Usage struct {
	// Bytes is the local size of one replica of each partition. A missing partition counts as empty.
	Bytes map[PartitionID]int64
	// FreeBytes is the free space by broker id. A missing broker has room for everything.
	FreeBytes map[string]int64
}

// weigh notes the usage in a layout. Only the sizes of partitions count, not what a broker has copied so far, so a move in
// progress does not change the plan.
func (l *layout) weigh(image *metadata.Image, u Usage) {
	for b, broker := range l.brokers {
		if free, known := u.FreeBytes[broker.ID]; known {
			l.room[b] = free - free/reserveShare
		}
	}
	for _, p := range l.partitions {
		p.bytes = u.Bytes[PartitionID{p.topic.ID, p.number}]
		for _, b := range p.places {
			l.bytes[b] += p.bytes
			if p.moving && !slices.Contains(image.Assignment(p.topic.Topic, p.number).Replicas, l.brokers[b].ID) {
				l.room[b] -= p.bytes
			}
		}
	}
}

// fits reports whether a broker has room for a replica. Replicas that leave it do not count: they may leave later.
func (l *layout) fits(p *partition, broker int) bool {
	return p.bytes == 0 || p.bytes <= l.room[broker]
}

// sizeLeveler spreads bytes without undoing the other goals. Each step lowers the sum of the squares of the brokers' bytes,
// so it ends.
type sizeLeveler struct {
	*layout
	at    [][]*partition // by broker, the partitions that may move
	stuck [][]bool       // by giver and taker: no exchange is worthwhile, until either broker changes
}

// exchange moves a replica to a broker with fewer bytes, and a smaller one back unless back is nil.
type exchange struct {
	out, back *partition
	score     int64 // positive if it is worth the copying
}

// levelSizes moves and swaps replicas until the brokers' bytes are even, or no exchange is worthwhile. It reports whether it
// changed anything.
func (l *layout) levelSizes(partitions []*partition) (changed bool) {
	s := sizeLeveler{layout: l, at: l.byBroker(partitions), stuck: make([][]bool, len(l.brokers))}
	for b := range s.stuck {
		s.stuck[b] = make([]bool, len(l.brokers))
	}
	for order := l.participants(); ; changed = true {
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(l.bytes[b], l.bytes[a]) })
		if !slices.ContainsFunc(order, func(from int) bool { return s.lighten(order, from) }) {
			return changed
		}
	}
}

// lighten makes one exchange between a broker and the smallest broker with which one is worthwhile.
func (s sizeLeveler) lighten(order []int, from int) bool {
	for _, to := range slices.Backward(order) {
		if s.bytes[from]-s.bytes[to] <= max(s.bytes[from]/toleranceShare, minTolerance) {
			return false
		}
		if s.stuck[from][to] || !s.accepts(to) {
			continue
		}
		e := s.best(from, to)
		if e.out == nil {
			s.stuck[from][to] = true
			continue
		}
		s.shift(s.at, e.out, from, to)
		if e.back != nil {
			s.shift(s.at, e.back, to, from)
		}
		clear(s.stuck[from])
		clear(s.stuck[to])
		for _, takers := range s.stuck {
			takers[from], takers[to] = false, false
		}
		return true
	}
	return false
}

// best returns the exchange between two brokers with the highest positive score, or the zero value.
func (s sizeLeveler) best(from, to int) (best exchange) {
	gap := s.bytes[from] - s.bytes[to]
	consider := func(out, back *partition) {
		net, copied := out.bytes, out.bytes
		if back != nil {
			net, copied = net-back.bytes, copied+back.bytes
		}
		if score := maxCopyFactor*min(net, gap-net) - copied; score > best.score {
			best = exchange{out, back, score}
		}
	}
	// The best partner leaves a difference of half the gap, so it is on either side of that size.
	considerSwaps := func(out *partition, bySize []*partition) {
		n, _ := slices.BinarySearchFunc(bySize, out.bytes-gap/2, func(p *partition, size int64) int { return cmp.Compare(p.bytes, size) })
		for _, back := range bySize[max(n-1, 0):min(n+1, len(bySize))] {
			consider(out, back)
		}
	}
	surplus, byTopic := s.returnable(to, from)
	for _, p := range s.at[from] {
		if p.bytes == 0 || !s.mayShift(p, from, to) {
			continue
		}
		if p.topic.load.replicas[from] > p.topic.load.replicas[to] {
			if s.load.replicas[from] > s.load.replicas[to] {
				consider(p, nil)
			}
			considerSwaps(p, surplus)
		}
		considerSwaps(p, byTopic[p.topic])
	}
	return best
}

// returnable lists the partitions that one broker can give to another, sorted by size: those whose topic is spread no worse
// afterward, and all of them by topic.
func (s sizeLeveler) returnable(from, to int) (surplus []*partition, byTopic map[*topic][]*partition) {
	if !s.accepts(to) {
		return nil, nil
	}
	byTopic = map[*topic][]*partition{}
	all := slices.DeleteFunc(slices.Clone(s.at[from]), func(p *partition) bool { return !s.mayShift(p, from, to) })
	slices.SortStableFunc(all, func(a, b *partition) int { return cmp.Compare(a.bytes, b.bytes) })
	for _, p := range all {
		byTopic[p.topic] = append(byTopic[p.topic], p)
		if p.topic.load.replicas[from] > p.topic.load.replicas[to] {
			surplus = append(surplus, p)
		}
	}
	return surplus, byTopic
}

// unlimitedRoom is the room of brokers whose free space is unknown.
func unlimitedRoom(brokers int) []int64 { return slices.Repeat([]int64{math.MaxInt64}, brokers) }
