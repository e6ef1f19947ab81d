// Package classicgroup is the state machine of Kafka's classic group protocol. It has no clock and does no I/O.
//
// The members do the assigning. A rebalance has two barriers: all members join, which starts a generation with a
// protocol and a leader, and then the leader syncs the assignments. Metadata and assignments are opaque, so one machine
// serves eager and cooperative consumers, Connect and Streams.
//
// A request that waits at a barrier is not part of the state. The coordinator asks Joined or Synced again after each
// change, so a new coordinator can continue a rebalance.
package classicgroup

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// MaxMembers limits the size of a group.
const MaxMembers = 10_000

// ConsumerType is the protocol type whose members have Topics and Partitions.
const ConsumerType = "consumer"

// State is the phase of a group, by Kafka's name.
type State string

// The states. The zero value is a group that never had a member.
const (
	Empty      State = "Empty"
	Preparing  State = "PreparingRebalance"  // waits for the members to join
	Completing State = "CompletingRebalance" // waits for the leader's assignments
	Stable     State = "Stable"
)

// Group is one state of a group. Methods never modify shared data, so a copy is a snapshot. Their errors are a Refusal
// and leave the group unchanged.
type Group struct {
	Head
	Members immutable.Map[string, *Member]
}

// Head is the state of a group without its members.
type Head struct {
	State        State  `json:"state"`
	Generation   int32  `json:"generation"`
	ProtocolType string `json:"protocol_type"`
	Protocol     string `json:"protocol,omitempty"`
	Leader       string `json:"leader,omitempty"`
}

// Member is immutable.
type Member struct {
	Spec
	Assignment Assignment `json:"assignment,omitzero"` // from the last sync
	Joining    bool       `json:"joining,omitempty"`   // has joined the rebalance that is being prepared
}

// Client describes the process of a member.
type Client struct {
	Instance   string `json:"instance,omitempty"` // of a static member
	ClientID   string `json:"client_id,omitempty"`
	ClientHost string `json:"client_host,omitempty"`
}

// Spec is what a member sends when it joins.
type Spec struct {
	Client
	SessionTimeout   time.Duration `json:"session_timeout"`
	RebalanceTimeout time.Duration `json:"rebalance_timeout"`
	Protocols        []Protocol    `json:"protocols"`        // in order of preference
	Topics           []string      `json:"topics,omitempty"` // decoded from a consumer's metadata, sorted
}

// Protocol is an assignment strategy that a member supports.
type Protocol struct {
	Name     string `json:"name"`
	Metadata []byte `json:"metadata"`
}

// Assignment is what the leader has given to a member.
type Assignment struct {
	Data       []byte             `json:"data,omitempty"`
	Partitions map[string][]int32 `json:"partitions,omitempty"` // decoded from a consumer's Data, for display
}

// Caller identifies the sender of a request. A client outside the group has generation -1 and no ids.
type Caller struct {
	Member     string `json:"member,omitempty"`
	Instance   string `json:"instance,omitempty"`
	Generation int32  `json:"generation"`
}

// Outside reports whether the caller does not claim to be a member.
func (c Caller) Outside() bool { return c.Generation < 0 && c.Member == "" && c.Instance == "" }

// Metadata returns the member's metadata for a protocol.
func (s *Spec) Metadata(protocol string) (metadata []byte, supported bool) {
	for _, p := range s.Protocols {
		if p.Name == protocol {
			return p.Metadata, true
		}
	}
	return nil, false
}

func (s *Spec) sameProtocols(other *Spec) bool {
	return slices.EqualFunc(s.Protocols, other.Protocols, func(a, b Protocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// Static returns the id of the member with an instance id, or "".
func (g *Group) Static(instance string) string {
	if instance == "" {
		return ""
	}
	for id, m := range g.Members.All() {
		if m.Instance == instance {
			return id
		}
	}
	return ""
}

// Identify returns the caller's member, whatever the generation.
func (g *Group) Identify(by Caller) (*Member, error) {
	m := g.Members.Get(by.Member)
	switch {
	case m != nil && (by.Instance == "" || by.Instance == m.Instance):
		return m, nil
	case g.Static(by.Instance) != "":
		return nil, FencedInstance
	}
	return nil, UnknownMember
}

// Check is Identify for a request that must be of the current generation.
func (g *Group) Check(by Caller) (*Member, error) {
	m, err := g.Identify(by)
	if err == nil && by.Generation != g.Generation {
		return nil, IllegalGeneration
	}
	return m, err
}

// Heartbeat tells a member whether it can continue.
func (g *Group) Heartbeat(by Caller) error {
	_, err := g.Check(by)
	if err == nil && g.State == Preparing {
		return RebalanceInProgress
	}
	return err
}

// Leave removes members. The others rebalance.
func (g *Group) Leave(ids ...string) {
	before := g.Members.Len()
	for _, id := range ids {
		g.Members = g.Members.Without(id)
	}
	if g.Members.Len() < before {
		g.State = Preparing
		g.completeIfJoined()
	}
}

// RebalanceTimeout is how long the group waits at a barrier.
func (g *Group) RebalanceTimeout() (longest time.Duration) {
	for _, m := range g.Members.All() {
		longest = max(longest, m.RebalanceTimeout)
	}
	return longest
}

// TimeOut ends the wait at a barrier and returns the members that it removes. A static member that has not joined stays
// until its session ends. If no member has joined, the group therefore may still be preparing.
func (g *Group) TimeOut() (removed []string) {
	switch g.State {
	case Completing:
		removed = []string{g.Leader}
		g.Leave(g.Leader)
	case Preparing:
		for id, m := range g.Members.All() {
			if !m.Joining && m.Instance == "" {
				removed = append(removed, id)
				g.Members = g.Members.Without(id)
			}
		}
		g.complete()
	case Empty, Stable:
	}
	return removed
}

func (g *Group) allJoined() bool {
	for _, m := range g.Members.All() {
		if !m.Joining {
			return false
		}
	}
	return true
}

func (g *Group) completeIfJoined() {
	if g.allJoined() {
		g.complete()
	}
}

// complete starts the next generation, unless no member could lead it.
func (g *Group) complete() {
	if g.Members.Len() == 0 {
		g.Head = Head{State: Empty, Generation: g.Generation + 1, ProtocolType: g.ProtocolType}
		return
	}
	var joined []string
	for id, m := range g.Members.All() {
		if m.Joining {
			joined = append(joined, id)
		}
	}
	if len(joined) == 0 {
		return
	}
	if !slices.Contains(joined, g.Leader) {
		g.Leader = slices.Min(joined)
	}
	g.State, g.Generation, g.Protocol = Completing, g.Generation+1, g.vote()
	for _, id := range joined {
		m := *g.Members.Get(id)
		m.Joining = false
		g.Members = g.Members.With(id, &m)
	}
}

// common returns the protocols of s that all members support, ignoring one member.
func (g *Group) common(s *Spec, ignored string) map[string]bool {
	names := make(map[string]bool, len(s.Protocols))
	for _, p := range s.Protocols {
		names[p.Name] = true
	}
	for id, m := range g.Members.All() {
		for name := range names {
			if _, supported := m.Metadata(name); !supported && id != ignored {
				delete(names, name)
			}
		}
	}
	return names
}

// vote returns the common protocol that most members prefer. The leader's order breaks a tie.
func (g *Group) vote() string {
	leader := g.Members.Get(g.Leader)
	common, votes := g.common(&leader.Spec, ""), map[string]int{}
	for _, m := range g.Members.All() {
		if i := slices.IndexFunc(m.Protocols, func(p Protocol) bool { return common[p.Name] }); i >= 0 {
			votes[m.Protocols[i].Name]++
		}
	}
	byVotes := func(a, b Protocol) int { return cmp.Compare(votes[a.Name], votes[b.Name]) }
	return slices.MaxFunc(leader.Protocols, byVotes).Name
}
