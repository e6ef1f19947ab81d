package classicgroup

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// client follows the protocol as Kafka's consumers do, but at any speed, and it can lose responses.
type client struct {
	Caller
	protocols []string
	step      string // "join", "joining", "sync", "syncing", "stable" or "fenced"
	joined    *Joined
	minimum   int32 // the first generation that can answer its join
}

func (c *client) join() *Join {
	j := &Join{Member: c.Member, ProtocolType: "consumer", Spec: Spec{Client: Client{Instance: c.Instance}}}
	for _, name := range c.protocols {
		j.Protocols = append(j.Protocols, Protocol{name, []byte(name)})
	}
	return j
}

type world struct {
	rapid.TB
	random      *rand.Rand // uniform: rapid prefers small values, with which few rebalances would complete
	group       Group
	clients     []*client
	ids         int
	generations map[int32]Head // as first told to any client
}

func assignment(member string, generation int32) []byte {
	return fmt.Append(nil, member, "@", generation)
}

// advance lets a client send its next request, or look for the response to the last one.
func (w *world) advance(c *client) {
	before := w.group
	err := w.request(c)
	switch {
	case err == nil:
		return
	case errors.Is(err, FencedInstance):
		c.step = "fenced"
	case errors.Is(err, UnknownMember):
		c.step, c.Member = "join", ""
	default:
		c.step = "join"
	}
	if !reflect.DeepEqual(before, w.group) {
		w.Fatalf("%v changed the group", err)
	}
}

func (w *world) request(c *client) (err error) {
	g := &w.group
	switch c.step {
	case "join":
		j := c.join()
		if c.Member != "" {
			err = g.Rejoin(j)
		} else {
			w.ids++
			j.Member = fmt.Sprint("m", w.ids)
			_, err = g.Add(j)
		}
		if err == nil {
			c.step, c.Member, c.minimum = "joining", j.Member, g.Generation
			if g.State == Preparing {
				c.minimum++
			}
		}
	case "joining":
		if c.joined, err = g.Joined(c.Caller); c.joined != nil {
			c.step, c.Generation = "sync", c.joined.Generation
			w.checkJoined(c)
		}
	case "sync":
		s := &Sync{Caller: c.Caller, Assignments: map[string]Assignment{}}
		for _, m := range c.joined.Members {
			s.Assignments[m.Member] = Assignment{Data: assignment(m.Instance+m.Member, c.Generation)}
		}
		c.step, err = "syncing", g.Assign(s)
	case "syncing":
		var got *Synced
		if got, err = g.Synced(&Sync{Caller: c.Caller}); got != nil {
			c.step = "stable"
			w.checkSynced(c, string(got.Assignment))
		}
	case "stable":
		err = g.Heartbeat(c.Caller)
	}
	return err
}

func (w *world) checkJoined(c *client) {
	if c.Generation < c.minimum {
		w.Fatalf("%s passed the barrier before generation %d", c.Member, c.minimum)
	}
	first, seen := w.generations[c.Generation]
	if !seen {
		w.generations[c.Generation] = c.joined.Head
	} else if first.Protocol != c.joined.Protocol {
		w.Fatalf("generation %d has the protocols %s and %s", c.Generation, first.Protocol, c.joined.Protocol)
	}
	if c.joined.State != Preparing && !slices.Contains(c.protocols, c.joined.Protocol) {
		w.Fatalf("%s does not support %s", c.Member, c.joined.Protocol)
	}
}

// checkSynced requires the assignment of this generation for this member, or for its instance under a former id.
func (w *world) checkSynced(c *client, got string) {
	_, generation, _ := strings.Cut(got, "@")
	if got != string(assignment(c.Instance+c.Member, c.Generation)) &&
		(c.Instance == "" || !strings.HasPrefix(got, c.Instance) || generation != fmt.Sprint(c.Generation)) {
		w.Fatalf("%+v got the assignment %q", c.Caller, got)
	}
}

func (w *world) checkGroup(before Group) {
	g := &w.group
	if g.Generation < before.Generation || (g.Members.Len() == 0) != (g.State == Empty || g.State == "") {
		w.Fatalf("%+v with %d members follows %+v", g.Head, g.Members.Len(), before.Head)
	}
	running := g.State == Completing || g.State == Stable
	if running && g.Members.Get(g.Leader) == nil {
		w.Fatalf("%+v has no leader", g.Head)
	}
	for id, m := range g.Members.All() {
		if _, supported := m.Metadata(g.Protocol); running && (m.Joining || !supported) {
			w.Fatalf("%+v has the member %+v", g.Head, m)
		}
		if m.Instance != "" && g.Static(m.Instance) != id {
			w.Fatalf("the instance %s has two members", m.Instance)
		}
	}
}

func (w *world) act() {
	protocols := [][]string{{"a"}, {"b"}, {"a", "b"}, {"b", "a"}}[w.random.IntN(4)]
	action := w.random.IntN(30)
	if action < 2 && len(w.clients) < 5 || len(w.clients) == 0 {
		instance := []string{"", "", "s1-", "s2-"}[w.random.IntN(4)]
		c := &client{Caller: Caller{Instance: instance}, protocols: protocols, step: "join"}
		w.clients = append(w.clients, c)
		return
	}
	i := w.random.IntN(len(w.clients))
	switch c := w.clients[i]; action {
	case 2: // it crashes
		w.clients = slices.Delete(w.clients, i, i+1)
	case 3: // its session ends
		w.group.Leave(c.Member)
	case 4:
		w.group.TimeOut()
	case 5: // it loses a response, or changes its subscription
		if c.step != "fenced" {
			c.step, c.protocols = "join", protocols
		}
	default:
		w.advance(c)
	}
}

// settle ends the sessions of dead clients and requires that the others become stable without any timeout.
// A client whose protocols are refused sends no heartbeats, so its session ends too.
func (w *world) settle() {
	for range 12 * (len(w.clients) + 1) {
		alive := map[string]bool{}
		for _, c := range w.clients {
			w.advance(c)
			alive[c.Member] = c.step != "fenced" && (c.step != "join" || w.group.Accepts(c.join()) == nil)
		}
		for id := range w.group.Members.All() {
			if !alive[id] {
				w.group.Leave(id)
			}
		}
	}
	for _, c := range w.clients {
		refused := c.step == "fenced" || w.group.Accepts(c.join()) != nil
		if !refused && (c.step != "stable" || w.group.State != Stable || c.Generation != w.group.Generation) {
			w.Fatalf("%+v is stuck in %+v", c, w.group.Head)
		}
	}
}

func checkHistory(t rapid.TB, seed uint64) {
	w := &world{TB: t, generations: map[int32]Head{}, random: rand.New(rand.NewPCG(seed, 0))}
	for range 1000 {
		before, members := w.group, maps.Collect(w.group.Members.All())
		w.act()
		w.checkGroup(before)
		if !maps.Equal(members, maps.Collect(before.Members.All())) {
			t.Fatal("a snapshot has changed")
		}
	}
	w.clients = slices.DeleteFunc(w.clients, func(c *client) bool { return !slices.Contains(c.protocols, "a") })
	w.settle()
}

func TestRandomHistoriesAreSafeAndSettle(t *testing.T) {
	checkHistory(t, 0x375492) // two members change their protocol at once, so each is refused because of the other
	rapid.Check(t, func(t *rapid.T) { checkHistory(t, rapid.Uint64().Draw(t, "seed")) })
}

func TestMostMembersDecideTheProtocol(t *testing.T) {
	var g Group
	clients := []*client{
		{protocols: []string{"a", "b"}},
		{protocols: []string{"c", "b", "a"}},
		{protocols: []string{"b", "a"}},
	}
	for i, c := range clients {
		c.Member = fmt.Sprint(i)
		if _, err := g.Add(c.join()); err != nil {
			t.Fatal(err)
		}
	}
	if err := g.Rejoin(clients[0].join()); err != nil || g.State != Completing || g.Protocol != "b" || g.Leader != "0" {
		t.Errorf("%+v, %v", g.Head, err)
	}
	for _, j := range []*Join{(&client{protocols: []string{"c"}}).join(), (&client{}).join(), {Spec: clients[0].join().Spec, ProtocolType: "connect"}} {
		if _, err := g.Add(j); !errors.Is(err, InconsistentProtocol) {
			t.Errorf("%+v: %v", j, err)
		}
	}
}
