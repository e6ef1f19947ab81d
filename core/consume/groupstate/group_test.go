package groupstate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// groupOf is a group that was joined one by one, and has come to rest.
func groupOf(t *testing.T, in Topics, assignor Assignor, members ...string) *Group {
	t.Helper()
	g := &Group{Assignor: assignor}
	for _, id := range members {
		join(t, g, in, id, "a")
	}
	return g
}

// join takes a member in, whose id may have its rack behind a slash, and lets all ask until they have what is theirs.
func join(t *testing.T, g *Group, in Topics, id string, reads ...string) {
	t.Helper()
	_, rack, _ := strings.Cut(id, "/")
	if err := g.Join(id, Spec{Topics: reads, Rack: rack}, nil); err != nil {
		t.Fatal(err)
	}
	rest(t, g, in)
}

func rest(t *testing.T, g *Group, in Topics) {
	t.Helper()
	g.Balance(in)
	for before := int32(-1); before != g.Generation; {
		before = g.Generation
		for id := range g.members.All() {
			if err := g.Heartbeat(id, g.Generation); err != nil {
				t.Fatal(err)
			}
			g.Balance(in)
		}
	}
}

// shares says who reads what.
func shares(g *Group) map[string]string {
	out := map[string]string{}
	for id, m := range g.members.All() {
		var text []string
		for _, c := range m.Claims {
			text = append(text, fmt.Sprint(c.Topic, c.Number))
		}
		out[id] = strings.Join(text, " ")
	}
	return out
}

func expectShares(t *testing.T, g *Group, want map[string]string) {
	t.Helper()
	if got := shares(g); !maps.Equal(got, want) {
		t.Errorf("the partitions are shared as %v, want %v", got, want)
	}
}

func TestStickyMovesFew(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 6, 0}}}
	g := groupOf(t, in, Sticky, "x")
	expectShares(t, g, map[string]string{"x": "a0 a1 a2 a3 a4 a5"})
	join(t, g, in, "y", "a")
	expectShares(t, g, map[string]string{"x": "a0 a1 a2", "y": "a3 a4 a5"})
	join(t, g, in, "w", "a")
	expectShares(t, g, map[string]string{"x": "a0 a1", "y": "a3 a4", "w": "a2 a5"})
	g.Leave("x", time.Now())
	rest(t, g, in)
	expectShares(t, g, map[string]string{"y": "a1 a3 a4", "w": "a0 a2 a5"})
}

func TestRangeKeepsNumbersTogether(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 5, 0}, "b": {2, 5, 0}}}
	g := &Group{Assignor: Range}
	join(t, g, in, "x", "a", "b")
	join(t, g, in, "y", "a", "b")
	expectShares(t, g, map[string]string{"x": "a0 a1 a2 b0 b1 b2", "y": "a3 a4 b3 b4"})
}

// TestTopicsAreSpread: of several topics with one partition each, no member gets all.
func TestTopicsAreSpread(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 1, 0}, "b": {2, 1, 0}, "c": {3, 1, 0}}}
	g := &Group{Assignor: Sticky}
	for _, id := range []string{"x", "y", "z"} {
		join(t, g, in, id, "a", "b", "c")
	}
	for id, text := range shares(g) {
		if len(text) != 2 {
			t.Errorf("%s reads %q", id, text)
		}
	}
}

func TestRacksAreRespected(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 4, 0}}, racks: map[Partition]string{{"a", 0}: "s", {"a", 1}: "n", {"a", 2}: "s", {"a", 3}: "n"}}
	g := groupOf(t, in, Sticky, "x/n", "y/s")
	expectShares(t, g, map[string]string{"x/n": "a1 a3", "y/s": "a0 a2"})
}

// TestOnlyMovedPartitionsPause: while a partition is on its way, its holder is told, its next reader waits, and all else stays.
func TestOnlyMovedPartitionsPause(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 4, 0}}}
	g := groupOf(t, in, Sticky, "x")
	before := g.Generation
	if err := g.Join("y", Spec{Topics: []string{"a"}}, nil); err != nil {
		t.Fatal(err)
	}
	g.Balance(in)
	x, y := g.Member("x"), g.Member("y")
	if len(x.Claims) != 4 || len(y.Claims) != 0 || !x.Owes() || x.Changed != g.Generation {
		t.Fatalf("%+v, %+v", x, y)
	}
	if err := g.Heartbeat("x", before); err != nil || len(g.Member("x").Claims) != 4 {
		t.Errorf("a member gave up what it had not been told of: %v", err)
	}
	if err := g.Commit("x", before, map[Partition]int64{{"a", 3}: 7}); err != nil {
		t.Errorf("what is to be given up cannot be committed: %v", err)
	}
	if err := g.Heartbeat("x", g.Generation); err != nil {
		t.Fatal(err)
	}
	g.Balance(in)
	expectShares(t, g, map[string]string{"x": "a0 a1", "y": "a2 a3"})
	if got := g.Committed().Get(Partition{"a", 3}); got != 7 {
		t.Errorf("a3 goes on at %d", got)
	}
}

func TestRefusals(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 2, 0}}}
	g := groupOf(t, in, Sticky, "x", "y")
	now := g.Generation
	at := func(number int32, offset int64) map[Partition]int64 {
		return map[Partition]int64{{"a", number}: offset}
	}
	if err := g.Commit("x", now, at(0, 5)); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		id         string
		generation int32
		offsets    map[Partition]int64
		want       errcode.Code
	}{
		"nobody":               {"z", now, at(0, 6), errcode.UnknownMemberID},
		"a foreign partition":  {"x", now, at(1, 6), errcode.IllegalGeneration},
		"no such partition":    {"x", now, at(9, 6), errcode.IllegalGeneration},
		"before it joined":     {"y", g.Member("y").Joined - 1, at(1, 6), errcode.IllegalGeneration},
		"a later generation":   {"x", now + 1, at(0, 6), errcode.IllegalGeneration},
		"a negative offset":    {"x", now, at(0, -1), errcode.InvalidRequest},
		"one of two is not it": {"x", now, map[Partition]int64{{"a", 0}: 9, {"a", 1}: 9}, errcode.IllegalGeneration},
	} {
		if err := g.Commit(c.id, c.generation, c.offsets); !errcode.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
	if err := g.Commit("x", now, at(0, 3)); err != nil || g.Committed().Get(Partition{"a", 0}) != 5 || g.Committed().Len() != 1 {
		t.Errorf("%v, and committed is %v", err, maps.Collect(g.Committed().All()))
	}
}

// TestTakenPlace: a member that joins anew goes on with its partitions, and the process that it was before is refused.
func TestTakenPlace(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 2, 0}}}
	g := groupOf(t, in, Sticky, "x", "y")
	before, zombie := shares(g), g.Generation
	join(t, g, in, "x", "a")
	if !maps.Equal(shares(g), before) {
		t.Errorf("%v became %v", before, shares(g))
	}
	if err := g.Commit("x", zombie, map[Partition]int64{{"a", 0}: 1}); !errcode.Is(err, errcode.IllegalGeneration) {
		t.Errorf("the process before: %v", err)
	}
}

// TestPartitionThatWasAway: what was done of a partition before others had it is not committed after that.
func TestPartitionThatWasAway(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 1, 0}}}
	g := groupOf(t, in, Sticky, "x")
	zombie := g.Generation
	g.Reset(map[Partition]int64{{"a", 0}: 100})
	if err := g.Commit("x", zombie, map[Partition]int64{{"a", 0}: 500}); !errcode.Is(err, errcode.IllegalGeneration) {
		t.Errorf("a commit of before the reset: %v", err)
	}
	if err := g.Commit("x", g.Generation, map[Partition]int64{{"a", 0}: 101}); err != nil || g.Committed().Get(Partition{"a", 0}) != 101 {
		t.Error(err)
	}
}

func TestTopicsChange(t *testing.T) {
	g := groupOf(t, topics{all: map[string]Topic{"a": {5, 1, 10}}}, Sticky, "x")
	if err := g.Commit("x", g.Generation, map[Partition]int64{{"a", 0}: 9}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		now              Topic
		outdated         bool
		offsets, claimed int
	}{
		"the same":                           {Topic{5, 1, 20}, false, 1, 1},
		"more partitions":                    {Topic{5, 3, 20}, true, 1, 3},
		"not yet known to a new coordinator": {Topic{0, 0, 9}, false, 1, 1},
		"as it was before":                   {Topic{4, 9, 9}, false, 1, 1},
		"another one":                        {Topic{6, 2, 20}, true, 0, 2},
		"a view of another one":              {Topic{3, 2, 20}, true, 0, 2},
		"deleted":                            {Topic{0, 0, 20}, true, 0, 0},
	} {
		next := *g
		in := topics{all: map[string]Topic{"a": c.now}}
		if got := next.Outdated(in); got != c.outdated {
			t.Errorf("%s: outdated is %v", name, got)
		}
		if next.Balance(in); next.Committed().Len() != c.offsets || len(next.Member("x").Claims) != c.claimed {
			t.Errorf("%s: %d offsets, %v", name, next.Committed().Len(), shares(&next))
		}
		if next.Outdated(in) {
			t.Errorf("%s: it stays outdated", name)
		}
	}
}

// TestBeginning: a group begins where its first member says, in topics that it has not read.
func TestBeginning(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 1, 0}, "b": {2, 1, 0}}}
	g := groupOf(t, in, Sticky, "x")
	begin := map[Partition]int64{{"a", 0}: 50, {"b", 0}: 60}
	if err := g.Join("y", Spec{Topics: []string{"a", "b"}}, begin); err != nil {
		t.Fatal(err)
	}
	if got := maps.Collect(g.Committed().All()); !maps.Equal(got, map[Partition]int64{{"b", 0}: 60}) {
		t.Errorf("committed is %v", got)
	}
}

// goldenRecords are those of a group, as they are for good.
const goldenRecords = `["group","g"] {"generation":4,"assignor":"sticky","topics":{"a":{"id":1,"partitions":2,"as_of":0}}}
["member","g","x"] {"topics":["a"],"session_timeout":45000000000,"rebalance_timeout":1000,"joined":1,"changed":4,"claims":[{"topic":"a","partition":0,"since":2},{"topic":"a","partition":1,"since":2,"until":4}]}
["member","g","y"] {"topics":["a"],"rack":"r","session_timeout":0,"rebalance_timeout":0,"joined":3,"changed":3,"claims":null}
["offset","g","a",1] {"offset":7}`

func TestRecordsGolden(t *testing.T) {
	in := topics{all: map[string]Topic{"a": {1, 2, 0}}}
	g := &Group{Assignor: Sticky}
	if err := g.Join("x", Spec{Topics: []string{"a"}, SessionTimeout: 45 * time.Second, RebalanceTimeout: 1000}, nil); err != nil {
		t.Fatal(err)
	}
	g.Balance(in)
	if err := g.Commit("x", g.Generation, map[Partition]int64{{"a", 1}: 7}); err != nil {
		t.Fatal(err)
	}
	if err := g.Join("y", Spec{Topics: []string{"a"}, Rack: "r"}, nil); err != nil {
		t.Fatal(err)
	}
	g.Balance(in)
	var lines []string
	for _, r := range Changes("g", nil, g) {
		lines = append(lines, string(r.Key)+" "+string(r.Value))
	}
	if got := strings.Join(lines, "\n"); got != goldenRecords {
		t.Errorf("the records are now\n%s", got)
	}
	ended := Changes("g", g, nil)
	if !slices.EqualFunc(ended, lines, func(r Record, line string) bool { return r.Value == nil && strings.HasPrefix(line, string(r.Key)) }) {
		t.Errorf("a group ends with %s", ended)
	}
}

// FuzzRestore: no record makes the machine panic, and what is understood is written alike.
func FuzzRestore(f *testing.F) {
	for line := range strings.Lines(goldenRecords) {
		key, value, _ := strings.Cut(line, " ")
		f.Add([]byte(key), []byte(value))
	}
	f.Add([]byte(`["member","g"]`), []byte(nil))
	f.Fuzz(func(t *testing.T, key, value []byte) {
		groups := map[string]*Group{}
		if Restore(groups, Record{key, value}) != nil {
			return
		}
		for name, g := range groups {
			g.Balance(topics{all: map[string]Topic{"a": {1, 2, 0}}})
			again := map[string]*Group{}
			for _, r := range Changes(name, nil, g) {
				if err := Restore(again, r); err != nil {
					t.Fatal(err)
				}
			}
			if more := Changes(name, g, again[name]); len(more) > 0 && g.members.Len() == 0 {
				t.Errorf("%s is read otherwise than it was written: %s", name, more)
			}
		}
	})
}
