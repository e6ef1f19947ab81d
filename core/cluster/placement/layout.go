package placement

import (
	"cmp"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
)

// layout is where all replicas are to be once every move is complete. Brokers and racks are numbers in it.
type layout struct {
	brokers        []*metadata.Broker // by id
	racks          []int              // of each broker
	takers         []int              // brokers that take new replicas, by rack
	away           []bool             // brokers with a problem: they get replicas only when the others do not suffice
	impaired, lost []bool             // those of them that Conditions list so
	numbers        map[string]int     // of brokers, by id
	load           load               // of all topics
	bytes          []int64            // by broker: the size of its replicas; see weigh
	room           []int64            // by broker: the bytes that it can still receive
	partitions     []*partition
}

// load is what each broker and each rack has.
type load struct {
	replicas []int // by broker
	leads    []int // by broker: partitions of which it is the preferred leader
	racks    []int // replicas by rack
}

func (l *layout) newLoad() load {
	return load{make([]int, len(l.brokers)), make([]int, len(l.brokers)), make([]int, len(l.takers))}
}

// count adds n times the replicas of a partition to a load.
func (l *layout) count(to load, places []int, n int) {
	for i, b := range places {
		to.replicas[b] += n
		to.racks[l.racks[b]] += n
		if i == 0 {
			to.leads[b] += n
		}
	}
}

// topic is a topic with what each broker has of it.
type topic struct {
	*metadata.Topic
	load load
}

type partition struct {
	topic   *topic
	number  int32
	places  []int // brokers, the preferred leader first; changed with layout.place
	bytes   int64 // of one replica
	moving  bool  // a move has begun
	urgency int   // negative if it lacks copies; lower with fewer copies left
}

// brokersOf is a layout without partitions.
func brokersOf(image *metadata.Image) *layout {
	l := &layout{brokers: image.Brokers(), numbers: map[string]int{}}
	racks := map[string]int{}
	for n, b := range l.brokers {
		if _, known := racks[b.Rack]; !known {
			racks[b.Rack] = len(racks)
			l.takers = append(l.takers, 0)
		}
		if !b.Draining {
			l.takers[racks[b.Rack]]++
		}
		l.racks = append(l.racks, racks[b.Rack])
		l.numbers[b.ID] = n
	}
	l.load, l.away = l.newLoad(), make([]bool, len(l.brokers))
	l.impaired, l.lost = make([]bool, len(l.brokers)), make([]bool, len(l.brokers))
	l.bytes, l.room = make([]int64, len(l.brokers)), unlimitedRoom(len(l.brokers))
	return l
}

// newLayout is the layout of an image.
func newLayout(image *metadata.Image, c Conditions) *layout {
	l := c.mark(brokersOf(image))
	if len(l.brokers) == 0 {
		return l
	}
	for _, t := range image.Topics() {
		t := &topic{t, l.newLoad()}
		for n := range t.Partitions {
			a := image.Assignment(t.Topic, n)
			p := &partition{topic: t, number: n, moving: a.Target != nil}
			l.place(p, l.numbered(a.Wanted()))
			if missing := l.countAway(p.places); missing > 0 {
				p.urgency = len(p.places) - missing - len(l.brokers)
			}
			l.partitions = append(l.partitions, p)
		}
	}
	return l
}

func (l *layout) numbered(ids []string) []int {
	numbers := make([]int, len(ids))
	for n, id := range ids {
		numbers[n] = l.numbers[id]
	}
	return numbers
}

func (l *layout) named(places []int) []string {
	ids := make([]string, len(places))
	for n, b := range places {
		ids[n] = l.brokers[b].ID
	}
	return ids
}

// place puts the replicas of a partition elsewhere.
func (l *layout) place(p *partition, places []int) {
	for _, load := range []load{l.load, p.topic.load} {
		l.count(load, p.places, -1)
		l.count(load, places, 1)
	}
	for _, b := range p.places {
		l.bytes[b] -= p.bytes
	}
	for _, b := range places {
		l.bytes[b] += p.bytes
		if !slices.Contains(p.places, b) {
			l.room[b] -= p.bytes
		}
	}
	p.places = places
}

// available is how many brokers take new replicas.
func (l *layout) available() int {
	n := 0
	for _, takers := range l.takers {
		n += takers
	}
	return n
}

// inRack is how many of the places are in a broker's rack.
func (l *layout) inRack(places []int, broker int) int {
	n := 0
	for _, b := range places {
		if l.racks[b] == l.racks[broker] {
			n++
		}
	}
	return n
}

// last puts brokers behind all others of which something is true.
func last(is bool) int {
	if is {
		return 1
	}
	return 0
}

// compare is negative when a replica beside those at places is better at a than at b.
func (l *layout) compare(t *topic, places []int, a, b int) int {
	return cmp.Or(
		last(l.away[a])-last(l.away[b]),
		cmp.Compare(l.inRack(places, a), l.inRack(places, b)),
		last(l.brokers[a].Maintenance)-last(l.brokers[b].Maintenance), // after racks, because the placement outlasts the mode
		// What each broker of the rack has of the topic on average, so that racks get a second replica in turn.
		cmp.Compare(t.load.racks[l.racks[a]]*l.takers[l.racks[b]], t.load.racks[l.racks[b]]*l.takers[l.racks[a]]),
		cmp.Compare(t.load.replicas[a], t.load.replicas[b]),
		cmp.Compare(l.load.replicas[a], l.load.replicas[b]),
		cmp.Compare(l.load.leads[a], l.load.leads[b]),
	)
}

// pick is the best broker for one more replica of a partition that has some at places already. Metadata sees to it that
// there is one.
func (l *layout) pick(t *topic, places []int) int {
	best := -1
	for b, broker := range l.brokers {
		if !broker.Draining && !slices.Contains(places, b) && (best < 0 || l.compare(t, places, b, best) < 0) {
			best = b
		}
	}
	return best
}

// fill picks brokers until there are as many as the replication factor says.
func (l *layout) fill(t *topic, places []int, replication int16) []int {
	for len(places) < int(replication) {
		places = append(places, l.pick(t, places))
	}
	return places
}

// without copies places but for the one at an index.
func without(places []int, index int) []int {
	return slices.Delete(slices.Clone(places), index, index+1)
}
