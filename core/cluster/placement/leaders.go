package placement

import (
	"cmp"
	"slices"
)

// balanceLeaders changes which replicas of the partitions are the preferred leaders, as few as it can: the leaders of
// each topic are spread over its brokers first, and then, without undoing that, those of all topics.
func (l *layout) balanceLeaders(partitions []*partition) {
	byTopic := map[*topic][]*partition{}
	var topics []*topic // in the order of the partitions
	for _, p := range partitions {
		if byTopic[p.topic] == nil {
			topics = append(topics, p.topic)
		}
		byTopic[p.topic] = append(byTopic[p.topic], p)
	}
	for _, t := range topics {
		l.handOn(byTopic[t], t.load.leads, anyHandOver)
	}
	l.handOn(partitions, l.load.leads, keepTopicsByStep) // cheap, and finds nearly all chains
	l.handOn(partitions, l.load.leads, keepTopicsByRun)
}

// chainRule says which leader changes a chain may have.
type chainRule int

const (
	anyHandOver chainRule = iota
	// keepTopicsByStep hands a partition only to a broker that leads fewer of its topic.
	keepTopicsByStep
	// keepTopicsByRun asks that only of the ends of a run of changes within one topic; see position.
	keepTopicsByRun
)

// handOn makes other replicas the leaders until no broker leads two partitions more than another that it can hand one to.
// That may take others in between: a hands a partition to b, which hands another one to c. Leads are the counts that are
// to be balanced.
func (l *layout) handOn(partitions []*partition, leads []int, rule chainRule) {
	s := chainSearch{layout: l, leads: leads, rule: rule, led: map[leader][]*partition{}, reached: map[position]link{}}
	var most []int // the brokers with a replica, those that lead the most first
	listed := make([]bool, len(l.brokers))
	for _, p := range partitions {
		s.add(p)
		for _, b := range p.places {
			listed[b] = true
		}
	}
	for b := range listed {
		if listed[b] {
			most = append(most, b)
		}
	}
	for found := true; found; {
		slices.SortStableFunc(most, func(a, b int) int { return cmp.Compare(leads[b], leads[a]) })
		clear(s.reached)
		found = slices.ContainsFunc(most, func(from int) bool {
			if !slices.ContainsFunc(most, func(to int) bool { return s.ends(from, to) }) {
				return false // spares a search through all partitions
			}
			chain := s.find(from)
			for _, link := range chain {
				s.remove(link.partition)
				l.lead(link.partition, link.to)
				s.add(link.partition)
			}
			return chain != nil
		})
	}
}

// lead makes a broker that has a replica the preferred leader.
func (l *layout) lead(p *partition, broker int) {
	places := slices.Clone(p.places)
	at := slices.Index(places, broker)
	places[0], places[at] = places[at], places[0]
	l.place(p, places)
}

// chainSearch finds sequences of leader changes that relieve a broker.
type chainSearch struct {
	layout *layout
	leads  []int
	rule   chainRule
	led    map[leader][]*partition
	// reached is kept after a search that fails: a broker that leads no more than its start cannot succeed there either.
	reached map[position]link
}

// leader selects the partitions that a broker leads: those of a topic, or all if the topic is nil.
type leader struct {
	broker int
	topic  *topic
}

// position is a broker that a chain has reached. If the topic is set, the broker must hand on a partition of that topic,
// until one reaches a broker that leads fewer than limit of them. Only the first and the last broker of such a run change
// their counts, so the brokers in between may lead any number.
type position struct {
	leader
	limit int
}

// link is a partition whose leader can be another broker.
type link struct {
	partition *partition
	from      position
	to        int
}

func (s chainSearch) add(p *partition) {
	for _, key := range []leader{{p.places[0], nil}, {p.places[0], p.topic}} {
		s.led[key] = append(s.led[key], p)
	}
}

func (s chainSearch) remove(p *partition) {
	for _, key := range []leader{{p.places[0], nil}, {p.places[0], p.topic}} {
		s.led[key] = slices.DeleteFunc(s.led[key], func(other *partition) bool { return other == p })
	}
}

// ends reports whether a chain from one broker to another improves the balance.
func (s chainSearch) ends(from, to int) bool {
	return s.leads[to] <= s.leads[from]-2 && s.layout.accepts(to)
}

// find returns the shortest chain that takes a partition from a broker and gives one to a broker that leads at least two
// fewer, or nil.
func (s chainSearch) find(from int) []link {
	var queue []position
	reach := func(next position, by link) {
		if _, seen := s.reached[next]; !seen {
			s.reached[next], queue = by, append(queue, next)
		}
	}
	reach(position{leader: leader{broker: from}}, link{})
	for ; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		for _, p := range s.led[at.leader] {
			limit := at.limit
			if at.topic == nil {
				limit = p.topic.load.leads[at.broker]
			}
			for _, to := range p.places[1:] {
				if !s.layout.accepts(to) {
					continue
				}
				by := link{p, at, to}
				if s.rule == anyHandOver || p.topic.load.leads[to] < limit {
					if !s.ends(from, to) {
						reach(position{leader: leader{broker: to}}, by)
					} else if chain := s.traceBack(by); chain != nil {
						return chain
					}
				}
				if s.rule == keepTopicsByRun {
					reach(position{leader{to, p.topic}, limit}, by)
				}
			}
		}
	}
	return nil
}

// traceBack returns the chain that ends with a link, or nil if it would hand on one partition twice.
func (s chainSearch) traceBack(last link) (chain []link) {
	for ; last.partition != nil; last = s.reached[last.from] {
		if slices.ContainsFunc(chain, func(later link) bool { return later.partition == last.partition }) {
			return nil
		}
		chain = append(chain, last)
	}
	return chain
}
