package classicgroup

import (
	"cmp"
	"slices"
	"time"
)

// Join is a request to enter the group or its next generation.
type Join struct {
	Spec
	Member       string `json:"member,omitempty"`
	ProtocolType string `json:"protocol_type"`
	// Delay is how long a group that had no members waits for further ones after this member; see Gathering.
	Delay time.Duration `json:"delay,omitempty"`
}

// Joined is the response to a Join.
type Joined struct {
	Head
	Member  string `json:"member"`
	Members []Peer `json:"members,omitempty"` // for the leader
	// Replaced is the former id of a static member that has restarted without a rebalance. If the member is the leader,
	// it must not assign.
	Replaced string `json:"replaced,omitempty"`
}

// Peer is a member as its leader sees it.
type Peer struct {
	Member   string `json:"member"`
	Instance string `json:"instance,omitempty"`
	Metadata []byte `json:"metadata"`
}

// Sync is a request for the member's assignment. The leader's has the assignments of all members.
type Sync struct {
	Caller
	ProtocolType string                `json:"protocol_type,omitempty"` // checked unless empty
	Protocol     string                `json:"protocol,omitempty"`      // likewise
	Assignments  map[string]Assignment `json:"assignments,omitempty"`
}

// Synced is the response to a Sync.
type Synced struct {
	Head
	Assignment []byte `json:"assignment"`
}

// Accepts checks that a member has a protocol in common with the group.
func (g *Group) Accepts(j *Join) error {
	own := cmp.Or(g.Static(j.Instance), j.Member)
	if j.ProtocolType == "" || g.Members.Len() > 0 && j.ProtocolType != g.ProtocolType ||
		len(g.common(&j.Spec, own)) == 0 {
		return InconsistentProtocol
	}
	return nil
}

// Add admits a member under an id that was just issued. A static member replaces and fences the one with its instance
// id. If that needs no rebalance, Add returns the replaced id.
func (g *Group) Add(j *Join) (replaced string, err error) {
	if err := g.Accepts(j); err != nil {
		return "", err
	}
	former := g.Static(j.Instance)
	if former == "" {
		if g.Members.Len() >= MaxMembers {
			return "", GroupFull
		}
		g.ProtocolType = j.ProtocolType
		if j.Delay > 0 && g.Members.Len() == 0 {
			g.Members, g.State = g.Members.With(j.Member, &Member{Spec: j.Spec, Joining: true}), Preparing
			return "", nil
		}
		g.enter(j.Member, &Member{Spec: j.Spec})
		return "", nil
	}
	old := g.Members.Get(former)
	m := &Member{Spec: j.Spec, Assignment: old.Assignment, Joining: old.Joining}
	g.Members = g.Members.Without(former).With(j.Member, m)
	if g.Leader == former {
		g.Leader = j.Member
	}
	// While the group is completing, the leader is assigning to the former id.
	if g.State == Stable && g.vote() == g.Protocol && slices.Equal(old.Topics, m.Topics) {
		return former, nil
	}
	g.enter(j.Member, &Member{Spec: j.Spec, Assignment: old.Assignment})
	return "", nil
}

// Rejoin handles the Join of an existing member. A member whose metadata is unchanged has probably lost a response and
// gets it again, but the leader of a stable group always causes a rebalance: that is how it reacts to new partitions.
func (g *Group) Rejoin(j *Join) error {
	old, err := g.Identify(Caller{Member: j.Member, Instance: j.Instance})
	if err == nil {
		err = g.Accepts(j)
	}
	if err != nil {
		return err
	}
	if old.sameProtocols(&j.Spec) && (g.State == Completing || g.State == Stable && j.Member != g.Leader) {
		return nil
	}
	m := &Member{Spec: j.Spec, Assignment: old.Assignment}
	m.Instance = old.Instance
	g.enter(j.Member, m)
	return nil
}

// enter puts a member, which is not shared yet, at the join barrier.
func (g *Group) enter(id string, m *Member) {
	gathering := g.Gathering()
	m.Joining = true
	g.Members, g.State = g.Members.With(id, m), Preparing
	if !gathering {
		g.completeIfJoined()
	}
}

// Gathering reports whether the first rebalance is being delayed: all members have joined, and only TimeOut or a
// departure starts the generation.
func (g *Group) Gathering() bool { return g.State == Preparing && g.allJoined() }

// Joined returns the response to a member's Join, or nil while it has to wait.
func (g *Group) Joined(by Caller) (*Joined, error) {
	own, err := g.Identify(by)
	if err != nil || own.Joining {
		return nil, err
	}
	out := &Joined{Head: g.Head, Member: by.Member}
	if by.Member != g.Leader {
		return out, nil
	}
	for id, m := range g.Members.All() {
		if metadata, supported := m.Metadata(g.Protocol); supported {
			out.Members = append(out.Members, Peer{id, m.Instance, metadata})
		}
	}
	slices.SortFunc(out.Members, func(a, b Peer) int { return cmp.Compare(a.Member, b.Member) })
	return out, nil
}

// Assigns reports whether a Sync is the one that the group waits for.
func (g *Group) Assigns(s *Sync) bool {
	return g.State == Completing && s.Member == g.Leader && s.Generation == g.Generation
}

// Assign stores the leader's assignments and makes the group stable. It ignores any other Sync.
func (g *Group) Assign(s *Sync) error {
	if _, err := g.Synced(s); err != nil || !g.Assigns(s) {
		return err
	}
	for id, m := range g.Members.All() {
		g.Members = g.Members.With(id, &Member{Spec: m.Spec, Assignment: s.Assignments[id]})
	}
	g.State = Stable
	return nil
}

// Synced returns the response to a Sync, or nil while it has to wait.
func (g *Group) Synced(s *Sync) (*Synced, error) {
	m, err := g.Check(s.Caller)
	switch {
	case err != nil:
		return nil, err
	case cmp.Or(s.ProtocolType, g.ProtocolType) != g.ProtocolType || cmp.Or(s.Protocol, g.Protocol) != g.Protocol:
		return nil, InconsistentProtocol
	case g.State == Preparing:
		return nil, RebalanceInProgress
	case g.State == Completing:
		return nil, nil
	}
	return &Synced{Head: g.Head, Assignment: m.Assignment.Data}, nil
}
