package groupstate

import (
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
)

// Kind is the protocol of a group's members. Members of different kinds cannot be in a group together.
type Kind string

// The kinds.
const (
	Native   Kind = ""         // Wasmill's own
	Classic  Kind = "classic"  // Kafka's, in which a member assigns
	Consumer Kind = "consumer" // Kafka's, in which the coordinator assigns (KIP-848)
	Share    Kind = "share"    // Kafka's, in which all members read all partitions (KIP-932)
)

// Subscription is the part of a Spec that only members of the kinds Consumer and Share have. It is immutable.
type Subscription struct {
	classicgroup.Client
	Names   []string `json:"names,omitempty"`
	Pattern string   `json:"pattern,omitempty"` // Spec.Topics has its matches and Names
	Away    bool     `json:"away,omitempty"`    // a static member has left, and its partitions wait for its return
}

// Size is the number of members of any kind.
func (g *Group) Size() int { return g.members.Len() + g.Classic.Members.Len() }

// Become prepares the group for a member of a kind. It reports false if the group has members of another kind. A share
// group keeps its positions in queues, so it stays one.
func (g *Group) Become(kind Kind) bool {
	if g.Kind != kind && g.Size() == 0 && g.Kind != Share {
		g.Kind, g.Classic = kind, classicgroup.Group{}
	}
	return g.Kind == kind
}

// Settings are those that a group has as a share group.
type Settings struct {
	Values   map[string]string `json:"values,omitempty"` // never changed in place
	Revision int64             `json:"revision"`         // rises with each change
}

// NoteEmptiness updates EmptySince after a change to Classic.
func (g *Group) NoteEmptiness(now time.Time) {
	if g.Size() > 0 {
		g.EmptySince = time.Time{}
	} else if g.EmptySince.IsZero() {
		g.EmptySince = now
	}
}

// subscriptions yields the topics of each member.
func (g *Group) subscriptions(yield func([]string) bool) {
	for _, m := range g.members.All() {
		if !yield(m.Topics) {
			return
		}
	}
	for _, m := range g.Classic.Members.All() {
		if !yield(m.Topics) {
			return
		}
	}
}

// Subscribed returns the topics that members read.
func (g *Group) Subscribed() map[string]bool {
	all := map[string]bool{}
	for topics := range g.subscriptions {
		for _, name := range topics {
			all[name] = true
		}
	}
	return all
}

// Track adds the topics of new subscriptions to Topics, ahead of the next Balance.
func (g *Group) Track(topics Topics) { g.know(topics) }

// track adds a topic to Topics, so that its offsets are dropped when it is deleted.
func (g *Group) track(name string, now Topic) {
	if g.topics[name].ID == 0 {
		next := map[string]Topic{}
		maps.Copy(next, g.topics)
		next[name], g.topics = now, next
	}
}

// CheckCommit checks the sender of a commit through Kafka's protocol. Its errors are a classicgroup.Refusal.
func (g *Group) CheckCommit(by classicgroup.Caller, offsets []Offset, transactional bool) error {
	switch {
	case by.Outside() && transactional, by.Generation < 0 && g.Size() == 0:
		return nil
	case g.Kind != Consumer:
		_, err := g.Classic.Check(by)
		if err == nil && !transactional && g.Classic.State == classicgroup.Completing {
			return classicgroup.RebalanceInProgress
		}
		return err
	}
	m := g.members.Get(by.Member)
	if m == nil {
		return classicgroup.UnknownMember
	}
	// The epoch can change while a commit is in flight. That matters only for partitions that have moved.
	moved := func(o Offset) bool { return !m.Holds(o.Partition, by.Generation) }
	switch {
	case by.Generation == m.Changed, by.Generation < m.Changed && !slices.ContainsFunc(offsets, moved):
		return nil
	case transactional:
		return classicgroup.IllegalGeneration
	}
	return classicgroup.StaleEpoch
}

// Static returns the id of the member of the kind Consumer that has an instance id, or "".
func (g *Group) Static(instance string) string {
	if instance == "" {
		return ""
	}
	for id, m := range g.members.All() {
		if m.Kafka != nil && m.Kafka.Instance == instance {
			return id
		}
	}
	return ""
}

// Rename gives a member, with its claims, another id.
func (g *Group) Rename(from, to string) {
	m := g.members.Get(from)
	g.members = g.members.Without(from).With(to, m)
}

// Resubscribe replaces the Spec of a member. Unlike Join, it leaves the member's generations valid.
func (g *Group) Resubscribe(id string, s Spec) {
	m := *g.members.Get(id)
	m.Spec = s
	g.members = g.members.With(id, &m)
}

// Release ends the claims that were revoked by a generation and that the member no longer lists as owned. It reports
// whether there were any.
func (g *Group) Release(id string, generation int32, owned map[string][]int32) bool {
	m := g.members.Get(id)
	kept := slices.DeleteFunc(slices.Clone(m.Claims), func(c Claim) bool {
		return c.ends(generation) && !slices.Contains(owned[c.Topic], c.Number)
	})
	if len(kept) == len(m.Claims) {
		return false
	}
	g.setClaims(id, kept, m.Changed)
	return true
}
