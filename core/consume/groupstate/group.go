package groupstate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata/immutable"
)

const (
	// MaxMembers bounds a group.
	MaxMembers = 10_000
	// MaxTopics bounds what a member reads.
	MaxTopics = 100
)

// Partition is one of a topic, or of a view.
type Partition struct {
	Topic  string `json:"topic"`
	Number int32  `json:"partition"`
}

// Compare orders partitions by topic and number.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Number, q.Number))
}

// Topic is a topic, or a view, as its group knows it.
type Topic struct {
	ID         uint64 `json:"id"` // another one when the topic was deleted and made again; 0: there is none
	Partitions int32  `json:"partitions"`
	AsOf       uint64 `json:"as_of"` // the version of the cluster's metadata that said so first
}

// Topics are what there is to be read.
type Topics interface {
	// Topic finds a topic or a view by its name. AsOf is set also if there is none.
	Topic(name string) Topic
	// Rack is where a partition is read from; "" if that makes no difference.
	Rack(p Partition) string
}

// Group is one state of a consumer group. Methods change the value that they are called on and nothing that it shares with
// others: a copy is a snapshot. Their errors are *errcode.Error, and leave the group as it was.
type Group struct {
	Generation int32
	Assignor   Assignor
	EmptySince time.Time // when the last member went; zero while there are any
	Kind       Kind      // of the members, or of the last ones
	Classic    classicgroup.Group
	Settings   Settings

	topics  map[string]Topic // that are read, or were; never changed in place
	members immutable.Map[string, *Member]
	offsets immutable.Map[Partition, int64] // committed: the next to be read
	pending immutable.Map[string, []Offset] // by transaction, sorted by partition
	epochs  map[string][]int32              // by topic and partition, see LeaderEpoch; never changed in place

	details       immutable.Map[Partition, Detail]
	metadataBytes int // in details
}

// Member is a consumer of a group. It never changes: a change makes another one.
type Member struct {
	Spec
	Joined int32 // the generation in which it joined
	// Changed is the generation in which it was last given other claims, or other places to read from.
	Changed int32
	Claims  []Claim // sorted by partition
}

// Spec is what a member says of itself.
type Spec struct {
	Topics []string `json:"topics"` // or views
	Rack   string   `json:"rack,omitempty"`
	// SessionTimeout is how long it may be silent until it is taken for gone.
	SessionTimeout time.Duration `json:"session_timeout"`
	// RebalanceTimeout is how long it may take to give a partition up.
	RebalanceTimeout time.Duration `json:"rebalance_timeout"`
	Kafka            *Subscription `json:"kafka,omitempty"`
}

// Claim is a member's right to read a partition.
type Claim struct {
	Partition
	Since int32 `json:"since"`           // the generation in which it began
	Until int32 `json:"until,omitempty"` // the generation in which it was to end; 0 for one that goes on
}

// Member is a member by its id; nil if there is none.
func (g *Group) Member(id string) *Member { return g.members.Get(id) }

// Members are all members by id, in no order.
func (g *Group) Members() immutable.Map[string, *Member] { return g.members }

// Committed are the offsets to go on from.
func (g *Group) Committed() immutable.Map[Partition, int64] { return g.offsets }

// Topics are the topics and views that the group reads, or has read. The map must not be changed.
func (g *Group) Topics() map[string]Topic { return g.topics }

// Join takes a member in. One that is there already under the id is replaced: its claims go on as the new one's, which have
// begun now. begin are offsets to begin with; those of topics count that the group has not read yet.
func (g *Group) Join(id string, s Spec, begin map[Partition]int64) error {
	old := g.members.Get(id)
	if old == nil && g.members.Len() >= MaxMembers {
		return errcode.New(errcode.GroupMaxSizeReached, "the group has reached its limit of %d members", MaxMembers)
	}
	g.Generation++
	m := &Member{Spec: s, Joined: g.Generation, Changed: g.Generation}
	if old != nil {
		for _, c := range old.Claims {
			if c.Until == 0 { // whoever was to finish the others is gone
				m.Claims = append(m.Claims, Claim{Partition: c.Partition, Since: g.Generation})
			}
		}
	}
	for p, offset := range begin {
		if _, known := g.topics[p.Topic]; !known {
			g.setOffset(Offset{Partition: p, Offset: offset})
		}
	}
	g.members, g.EmptySince = g.members.With(id, m), time.Time{}
	return nil
}

// Leave takes a member out, which may be gone already.
func (g *Group) Leave(id string, at time.Time) {
	if g.members.Get(id) == nil {
		return
	}
	if g.members = g.members.Without(id); g.members.Len() == 0 {
		g.EmptySince = at
	}
	g.Generation++
}

// Check refuses what a member does that is not in the group, or by a generation that it cannot have got as that member.
func (g *Group) Check(id string, generation int32) (*Member, error) {
	m := g.members.Get(id)
	switch {
	case m == nil || m.Kafka != nil:
		return nil, errcode.New(errcode.UnknownMemberID,
			"the group has no member %q: its session timed out, it left, or it never joined; join again", id)
	case generation < m.Joined:
		return nil, errcode.New(errcode.IllegalGeneration,
			"member %q rejoined in generation %d, but the request has generation %d: another process has replaced it", id, m.Joined, generation)
	case generation > g.Generation:
		return nil, errcode.New(errcode.IllegalGeneration, "the group is in generation %d, and was never in %d", g.Generation, generation)
	}
	return m, nil
}

// Releases reports whether a member gives partitions up when it asks for records by a generation.
func (m *Member) Releases(generation int32) bool {
	return slices.ContainsFunc(m.Claims, func(c Claim) bool { return c.ends(generation) })
}

func (c Claim) ends(generation int32) bool { return c.Until != 0 && generation >= c.Until }

// Owes reports whether a member is to give partitions up.
func (m *Member) Owes() bool { return m.Releases(1<<31 - 1) }

// Heartbeat is a member's question for records, by the generation of the last answer that it has got: it has finished what
// was to end in that.
func (g *Group) Heartbeat(id string, generation int32) error {
	m, err := g.Check(id, generation)
	if err != nil || !m.Releases(generation) {
		return err
	}
	g.setClaims(id, slices.DeleteFunc(slices.Clone(m.Claims), func(c Claim) bool { return c.ends(generation) }), m.Changed)
	return nil
}

func (g *Group) setClaims(id string, claims []Claim, changed int32) {
	m := *g.members.Get(id)
	m.Claims, m.Changed = claims, changed
	g.members = g.members.With(id, &m)
}

// claim is a member's claim on a partition.
func (m *Member) claim(p Partition) (Claim, bool) {
	i, found := slices.BinarySearchFunc(m.Claims, p, func(c Claim, p Partition) int { return c.Compare(p) })
	if !found {
		return Claim{}, false
	}
	return m.Claims[i], true
}

// Commit says how far a member has come: to the offset that comes next in each partition. All are taken or none, but for those
// of topics that are deleted, which nobody needs. One that is behind what is committed changes nothing: going back is for Reset.
func (g *Group) Commit(id string, generation int32, offsets map[Partition]int64) error {
	taken, err := g.committable(id, generation, offsets)
	g.advance(taken)
	return err
}

// committable checks a commit, and returns the offsets that count.
func (g *Group) committable(id string, generation int32, offsets map[Partition]int64) (taken []Offset, err error) {
	m, err := g.Check(id, generation)
	if err != nil {
		return nil, err
	}
	for p, offset := range offsets {
		c, has := m.claim(p)
		switch {
		case offset < 0:
			return nil, errcode.New(errcode.InvalidRequest, "offset %d of %s/%d: must not be negative", offset, p.Topic, p.Number)
		case !has && g.deleted(p.Topic):
		case !has:
			return nil, errcode.New(errcode.IllegalGeneration,
				"member %q is not assigned %s/%d; nothing was committed: resume from the next fetch response", id, p.Topic, p.Number)
		case generation < c.Since:
			return nil, errcode.New(errcode.IllegalGeneration,
				"member %q was reassigned %s/%d in generation %d, but the request has generation %d; nothing was committed: resume from the next fetch response",
				id, p.Topic, p.Number, c.Since, generation)
		case !g.deleted(p.Topic):
			taken = append(taken, Offset{Partition: p, Offset: offset})
		}
	}
	return taken, nil
}

func (g *Group) advance(offsets []Offset) {
	g.keepEpochsOfDetails(offsets)
	for _, o := range offsets {
		if committed, ok := g.offsets.Lookup(o.Partition); !ok || o.Offset > committed || o.Detail != (Detail{}) {
			g.setOffset(o)
		}
	}
}

// Reset sets offsets, whatever they were. Members that read the partitions go on there with their next question, and what
// they commit from before is refused.
func (g *Group) Reset(offsets map[Partition]int64) {
	g.Generation++
	g.dropPending(func(o Offset) bool { _, reset := offsets[o.Partition]; return reset })
	g.topics = maps.Clone(g.topics)
	if g.topics == nil {
		g.topics = map[string]Topic{}
	}
	for p, offset := range offsets {
		g.setOffset(Offset{Partition: p, Offset: offset})
		if _, known := g.topics[p.Topic]; !known {
			g.topics[p.Topic] = Topic{} // who joins later begins here
		}
	}
	g.restartClaims(offsets)
}

// restartClaims invalidates the positions that members hold in some partitions. The generation has just been raised.
func (g *Group) restartClaims(offsets map[Partition]int64) {
	for id, m := range g.members.All() {
		claims := slices.Clone(m.Claims)
		for i := range claims {
			if _, reset := offsets[claims[i].Partition]; reset {
				claims[i].Since = g.Generation
			}
		}
		if !slices.Equal(claims, m.Claims) {
			g.setClaims(id, claims, g.Generation)
		}
	}
}

// Refresh takes over what has become of the group's topics. It is to go before every change: what that says of a topic is meant
// of the one that there is, and would otherwise go with the one before it.
func (g *Group) Refresh(topics Topics) {
	if g.Outdated(topics) {
		g.know(topics)
	}
}

// deleted reports whether a member reads a topic that is not there any more.
func (g *Group) deleted(topic string) bool {
	t, read := g.topics[topic]
	return read && t.ID == 0
}

// know takes over which topics there are. What the group has of a topic goes with it, also when another one has its name.
func (g *Group) know(topics Topics) {
	known := map[string]Topic{} // what members read, and what there is besides
	for names := range g.subscriptions {
		for _, name := range names {
			if _, seen := known[name]; !seen {
				known[name] = g.topics[name].updated(topics.Topic(name))
			}
		}
	}
	for name, old := range g.topics {
		now := old.updated(topics.Topic(name))
		if now.ID != old.ID && old.ID != 0 {
			g.forget(name) // who joins begins there as in any topic that the group has not read
		} else if now.ID != 0 {
			known[name] = now
		}
	}
	if !maps.Equal(g.topics, known) {
		g.topics = known
	}
}

// updated is the topic after another look, which may be one at older metadata: that of a coordinator that has just begun.
func (t Topic) updated(now Topic) Topic {
	if now.AsOf < t.AsOf || now.ID == t.ID && now.Partitions == t.Partitions {
		return t
	}
	return now
}

// forget drops offsets and claims of a topic.
func (g *Group) forget(topic string) {
	g.setEpochs(topic, nil)
	g.dropPending(func(o Offset) bool { return o.Topic == topic })
	for p := range g.offsets.All() {
		if p.Topic == topic {
			g.dropOffset(p)
		}
	}
	for id, m := range g.members.All() {
		if claims := slices.DeleteFunc(slices.Clone(m.Claims), func(c Claim) bool { return c.Topic == topic }); len(claims) < len(m.Claims) {
			g.setClaims(id, claims, m.Changed)
		}
	}
}

// Outdated reports whether topics are not as they were at the last Balance.
func (g *Group) Outdated(topics Topics) bool {
	for name, known := range g.topics {
		if known.updated(topics.Topic(name)) != known {
			return true
		}
	}
	return false
}
