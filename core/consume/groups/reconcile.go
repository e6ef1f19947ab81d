package groups

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groupstate"
)

// Epochs with a special meaning in a Beat.
const (
	EpochJoin  = 0
	EpochLeave = -1
	EpochAway  = -2 // a static member leaves and keeps its partitions for a session
)

// consumerSession is the session timeout of Kafka's consumer protocol, which clients cannot choose.
const consumerSession = 45 * time.Second

// Beat is a heartbeat of Kafka's consumer protocol (KIP-848). A nil or zero field is unchanged since the last one.
type Beat struct {
	classicgroup.Client
	Member           string              `json:"member"` // empty in a join: the coordinator issues one
	Epoch            int32               `json:"epoch"`
	Rack             string              `json:"rack,omitempty"`
	RebalanceTimeout time.Duration       `json:"rebalance_timeout,omitempty"`
	Assignor         groupstate.Assignor `json:"assignor,omitempty"`
	Names            []string            `json:"names"`
	Pattern          *string             `json:"pattern"`
	Matches          []string            `json:"matches"` // the topics that match the pattern
	Owned            map[string][]int32  `json:"owned"`
}

// spec returns what a member's Spec becomes.
func (b *Beat) spec(s groupstate.Spec) groupstate.Spec {
	sub := *s.Kafka
	matches := b.Matches
	if matches == nil && sub.Pattern != "" {
		matches = slices.DeleteFunc(slices.Clone(s.Topics), func(name string) bool {
			_, named := slices.BinarySearch(sub.Names, name)
			return named
		})
	}
	if b.Names != nil {
		sub.Names = sortedSet(b.Names)
	}
	if b.Pattern != nil {
		sub.Pattern = *b.Pattern
	}
	s.Kafka, s.Topics = &sub, sortedSet(slices.Concat(sub.Names, matches))
	s.Rack, s.RebalanceTimeout = cmp.Or(b.Rack, s.Rack), cmp.Or(b.RebalanceTimeout, s.RebalanceTimeout)
	return s
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func (k kafka) reconcile(r *Request) (*Answer, error) {
	b := *r.Beat
	if b.Epoch == EpochJoin && b.Member == "" {
		b.Member = newMemberID(b.Client)
	}
	var released bool
	g, err := k.beat(r, func(g *groupstate.Group) (changed bool, err error) {
		changed, released, err = b.apply(g)
		return changed, err
	})
	if err != nil {
		return nil, err
	}
	if b.Epoch < 0 {
		return &Answer{Own: &MemberView{ID: b.Member, Epoch: b.Epoch}}, nil
	}
	m := g.Member(b.Member)
	if m == nil {
		return nil, classicgroup.UnknownMember
	}
	k.alive(r.Group, b.Member, released)
	return &Answer{Generation: g.Generation, Own: new(memberView(b.Member, m))}, nil
}

func (b *Beat) apply(g *groupstate.Group) (changed, released bool, err error) {
	if b.Epoch == EpochJoin {
		err = b.join(g)
		return err == nil, false, err
	}
	m, static := g.Member(b.Member), g.Static(b.Instance)
	switch {
	case static != "" && static != b.Member:
		return false, false, classicgroup.FencedInstance
	case m == nil || m.Kafka == nil:
		return false, false, classicgroup.UnknownMember
	case b.Epoch == EpochAway && m.Kafka.Instance != "":
		s := (&Beat{}).spec(m.Spec)
		s.Kafka.Away = true
		g.Resubscribe(b.Member, s)
		g.Release(b.Member, math.MaxInt32, nil)
		return true, true, nil
	case b.Epoch < 0:
		g.Leave(b.Member, time.Now().UTC())
		return true, false, nil
	case b.Epoch < m.Joined || b.Epoch > m.Changed || m.Kafka.Away:
		return false, false, classicgroup.FencedEpoch
	}
	if s := b.spec(m.Spec); !reflect.DeepEqual(s, m.Spec) {
		shareMatches(g, m.Spec, s)
		g.Resubscribe(b.Member, s)
		changed = true
	}
	if b.Assignor != "" && b.Assignor != g.Assignor {
		g.Assignor, changed = b.Assignor, true
	}
	released = b.Owned != nil && g.Release(b.Member, b.Epoch, b.Owned)
	return changed || released, released, nil
}

// shareMatches subscribes all members with an unchanged pattern to the topics that one of them has newly matched, so
// that one rebalance divides them. A member that may not describe such a topic drops it with its next heartbeat.
func shareMatches(g *groupstate.Group, before, after groupstate.Spec) {
	pattern := after.Kafka.Pattern
	if pattern == "" || pattern != before.Kafka.Pattern {
		return
	}
	gained := slices.DeleteFunc(slices.Clone(after.Topics), func(name string) bool {
		_, had := slices.BinarySearch(before.Topics, name)
		_, named := slices.BinarySearch(after.Kafka.Names, name)
		return had || named
	})
	if len(gained) == 0 {
		return
	}
	for id, m := range g.Members().All() {
		if s := m.Spec; s.Kafka != nil && s.Kafka.Pattern == pattern {
			s.Topics = sortedSet(slices.Concat(s.Topics, gained))
			g.Resubscribe(id, s)
		}
	}
}

func (b *Beat) join(g *groupstate.Group) error {
	if !g.Become(groupstate.Consumer) {
		return classicgroup.InconsistentProtocol
	}
	if former := g.Static(b.Instance); former != "" && former != b.Member {
		if !g.Member(former).Kafka.Away {
			return classicgroup.UnreleasedInstance
		}
		g.Rename(former, b.Member)
	}
	if g.Assignor = cmp.Or(b.Assignor, g.Assignor); g.Size() == 0 {
		g.Assignor = cmp.Or(b.Assignor, groupstate.Sticky)
	}
	first := groupstate.Spec{SessionTimeout: consumerSession, Kafka: &groupstate.Subscription{Client: b.Client}}
	return g.Join(b.Member, b.spec(first), nil)
}
