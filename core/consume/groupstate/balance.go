package groupstate

import (
	"cmp"
	"maps"
	"slices"
)

// Assignor is a way to share partitions among members. Every member gets as many of a topic as any other that reads it, or
// one more.
type Assignor string

const (
	// Sticky moves as few partitions as it can, and gives those that move to a member in the rack where they are read.
	Sticky Assignor = "sticky"
	// Range gives each member a range of numbers: those that are equal go to one member in all topics that have as many
	// partitions and readers. So records can be joined that have the same key.
	Range Assignor = "range"
)

// Balance shares the partitions anew among the members, as far as they are free: what somebody has to give up first gets an
// end. It is to follow every other change of the group, or several of them, and changes nothing when there is nothing to do.
func (g *Group) Balance(topics Topics) {
	g.know(topics)
	if g.Kind == Share { // its members need no claims
		return
	}
	target := g.target(topics)
	next, changed := g.Generation+1, false
	gained := map[string][]Claim{}
	for id, m := range g.members.All() {
		claims := slices.Clone(m.Claims)
		for i := range claims {
			c := &claims[i]
			switch wanted := target[c.Partition] == id; {
			case wanted:
				c.Until = 0
			case c.Until == 0:
				c.Until = next
			}
		}
		if !slices.Equal(claims, m.Claims) {
			g.setClaims(id, claims, next)
			changed = true
		}
		for _, c := range claims {
			delete(target, c.Partition) // it is this member's, or has to wait for it
		}
	}
	for p, id := range target {
		gained[id] = append(gained[id], Claim{Partition: p, Since: next})
	}
	for id, claims := range gained {
		claims = append(claims, g.members.Get(id).Claims...)
		slices.SortFunc(claims, func(a, b Claim) int { return a.Compare(b.Partition) })
		g.setClaims(id, claims, next)
		changed = true
	}
	if changed {
		g.Generation = next
	}
}

// target is who is to read each partition.
func (g *Group) target(topics Topics) map[Partition]string {
	s := sharing{group: g, topics: topics, load: map[string]int{}, holders: map[Partition]holder{}, held: map[string]map[string]int{}}
	readers := map[string][]string{} // ids by topic
	for _, id := range slices.Sorted(maps.Keys(maps.Collect(g.members.All()))) {
		m := g.members.Get(id)
		for _, topic := range m.Topics {
			readers[topic] = append(readers[topic], id)
		}
		for _, c := range m.Claims {
			s.hold(id, c)
		}
	}
	target := map[Partition]string{}
	for _, topic := range slices.Sorted(maps.Keys(readers)) {
		share := s.sticky
		if g.Assignor == Range {
			share = s.ranges
		}
		for number, id := range share(topic, readers[topic], g.topics[topic].Partitions) {
			target[Partition{topic, int32(number)}] = id
			s.load[id]++
		}
	}
	return target
}

// sharing is one calculation of a target.
type sharing struct {
	group   *Group
	topics  Topics
	load    map[string]int            // partitions of the topics so far, by member
	holders map[Partition]holder      // as it is now
	held    map[string]map[string]int // partitions that members have and keep, by topic and member
}

// holder is the member that has a partition, and whether it is to give it up.
type holder struct {
	id   string
	ends bool
}

func (s *sharing) hold(id string, c Claim) {
	s.holders[c.Partition] = holder{id, c.Until != 0}
	if c.Until == 0 {
		if s.held[c.Topic] == nil {
			s.held[c.Topic] = map[string]int{}
		}
		s.held[c.Topic][id]++
	}
}

// ranges gives the first members, by id, the first partitions.
func (s *sharing) ranges(_ string, readers []string, partitions int32) []string {
	out := make([]string, 0, partitions)
	each, more := int(partitions)/len(readers), int(partitions)%len(readers)
	for i, id := range readers {
		n := each
		if i < more {
			n++
		}
		out = append(out, slices.Repeat([]string{id}, n)...)
	}
	return out
}

// sticky lets everybody keep what it has, up to its share, and gives the rest to those that have less. The shares that are
// larger by one go to the members with the least of other topics, and else to those that have one already. Nothing else that a
// member has may decide, as it changes while partitions are on their way, and they would turn round.
func (s *sharing) sticky(topic string, readers []string, partitions int32) []string {
	order, held := slices.Clone(readers), s.held[topic]
	each, more := int(partitions)/len(order), int(partitions)%len(order)
	lacks := func(id string) int {
		if held[id] > each {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(order, func(a, b string) int {
		return cmp.Or(cmp.Compare(s.load[a], s.load[b]), cmp.Compare(lacks(a), lacks(b)))
	})
	room := make(map[string]int, len(order))
	for i, id := range order {
		if room[id] = each; i < more {
			room[id]++
		}
	}
	out := make([]string, partitions)
	give := func(number int, id string) {
		if out[number] == "" && room[id] > 0 {
			out[number] = id
			room[id]--
		}
	}
	for _, keeps := range []func(h holder, near bool) bool{
		func(h holder, near bool) bool { return !h.ends && near },
		func(h holder, _ bool) bool { return !h.ends },
		func(holder, bool) bool { return true },
	} {
		for number := range out {
			p := Partition{topic, int32(number)}
			if h := s.holders[p]; keeps(h, s.near(h.id, p)) {
				give(number, h.id)
			}
		}
	}
	s.fill(topic, out, order, room)
	return out
}

// near reports whether a member is where a partition is read, as far as that is known.
func (s *sharing) near(id string, p Partition) bool {
	m, rack := s.group.members.Get(id), s.topics.Rack(p)
	return m == nil || m.Rack == "" || rack == "" || m.Rack == rack
}

// fill gives the partitions that nobody has to members with room: to those in their rack first.
func (s *sharing) fill(topic string, out, order []string, room map[string]int) {
	byRack := map[string][]string{}
	for _, id := range order {
		rack := s.group.members.Get(id).Rack
		byRack[rack] = append(byRack[rack], id)
	}
	next := func(ids []string) []string { // without those at its beginning that have no room
		for len(ids) > 0 && room[ids[0]] == 0 {
			ids = ids[1:]
		}
		return ids
	}
	take := func(number int, ids []string) []string {
		if ids = next(ids); len(ids) > 0 && out[number] == "" {
			out[number] = ids[0]
			room[ids[0]]--
		}
		return ids
	}
	for number := range out {
		if rack := s.topics.Rack(Partition{topic, int32(number)}); rack != "" {
			byRack[rack] = take(number, byRack[rack])
		}
	}
	for number := range out {
		order = take(number, order)
	}
}
