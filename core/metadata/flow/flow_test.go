package flow_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata/flow"
)

func withTopics(names string) *flow.Builder {
	b := new(flow.Builder)
	for _, name := range strings.Fields(names) {
		b.Topic(name)
	}
	return b
}

func lookup(table string) []flow.Stage {
	return []flow.Stage{{Config: json.RawMessage(`{"table":"` + table + `"}`), Tables: []string{table}}}
}

func TestEveryResourceHasItsEdges(t *testing.T) {
	b := withTopics("orders customers large eu-1 eu-2 dead joined replies seen")
	b.Sink("billing", "masked", "orders", "replies")
	b.Queue("jobs", "masked", "dead")
	b.View("masked", "joined", append(lookup("customers"), flow.Stage{Config: json.RawMessage(`{"x":"large"}`)}))
	b.Derivation("join", "orders", "joined", append(lookup("customers"), flow.Stage{DeadLetterTopic: "dead"}), "seen", "joined", "deleted")
	b.Pipeline("orders", []flow.Stage{
		{Config: json.RawMessage(`{"routes":[{"to":"large"},{"to":"seen"},{"to":"eu-1"}]}`), Routes: []string{"eu-*", "large"}},
	}, false)
	b.Pipeline("replies", nil, false)
	b.Pipeline("dead", nil, true)
	b.Derivation("split", "seen", "large", []flow.Stage{
		{Module: "route", Builtin: true, Config: json.RawMessage(`{"otherwise":"eu-1","x":"dead"}`)},
		{Module: "route", Config: json.RawMessage(`{"otherwise":"eu-2"}`)}, // a user's module
	})
	b.Link("crm", "customers")
	b.Source("shop", "orders")
	var got []string
	for _, e := range b.Graph().Edges() {
		got = append(got, fmt.Sprintf("%s -%s-> %s%s", e.From, e.Kind, e.To, map[bool]string{true: "?"}[e.Possible]))
	}
	want := []string{
		"derivation join -dead_letter-> pipeline dead", "derivation join -records-> topic joined", "derivation join -route-> topic seen",
		"derivation split -route-> topic eu-1", "derivation split -route-> topic eu-2?", "derivation split -records-> topic large",
		"link crm -records-> topic customers",
		"pipeline dead -records-> topic dead",
		"pipeline orders -route-> topic eu-1?", "pipeline orders -route-> topic eu-2?", "pipeline orders -route-> topic large",
		"pipeline orders -records-> topic orders",
		"pipeline replies -records-> topic replies",
		"queue jobs -dead_letter-> pipeline dead",
		"sink billing -dead_letter-> pipeline orders", "sink billing -reply-> pipeline replies",
		"source shop -records-> pipeline orders",
		"topic customers -lookup-> derivation join", "topic customers -lookup-> view masked",
		"topic joined -read-> view masked", "topic orders -read-> derivation join", "topic seen -read-> derivation split",
		"view masked -read-> sink billing", "view masked -read-> queue jobs",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the edges are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestFillers(t *testing.T) {
	b := withTopics("raw clean table orders joined a b ta tb replies requests guarded list")
	b.Link("crm", "raw")
	b.Derivation("z-unwrap", "raw", "clean", nil)
	b.Derivation("a-mask", "clean", "table", nil)
	b.Derivation("join", "orders", "joined", lookup("table"))
	b.Derivation("feedback", "joined", "table", nil)
	b.Derivation("left", "a", "tb", lookup("ta"))
	b.Derivation("right", "b", "ta", lookup("tb"))
	b.Derivation("ask", "orders", "requests", nil)
	b.Sink("api", "requests", "", "replies")
	b.Pipeline("guarded", lookup("list"), true)
	b.Derivation("into", "a", "guarded", nil)
	b.Derivation("block", "guarded", "list", nil)
	g := b.Graph()
	for _, c := range []struct {
		table  string
		reader flow.Node
		want   string
	}{
		{"table", flow.Derivation.Named("join"), "[link crm derivation z-unwrap derivation a-mask derivation feedback]"},
		{"table", flow.View.Named("v"), "[link crm derivation z-unwrap derivation a-mask derivation join derivation feedback]"},
		{"ta", flow.Derivation.Named("left"), "[]"},
		{"ta", flow.View.Named("v"), "[derivation right]"},
		{"replies", flow.View.Named("v"), "[]"},
		{"list", flow.Pipeline.Named("guarded"), "[derivation block]"},
	} {
		if got := fmt.Sprint(g.Fillers(c.table, c.reader)); got != c.want {
			t.Errorf("%s waits for %s to read %s, want %s", c.reader, got, c.table, c.want)
		}
	}
}

// The searches are compared with the transitive closure of random graphs.
func TestSearchesAgreeWithTheClosure(t *testing.T) {
	for seed := range uint64(300) {
		random, b := rand.New(rand.NewPCG(seed, 0)), withTopics("0 1 2 3 4 5 6")
		topic := func() string { return fmt.Sprint(random.IntN(7)) }
		for n := range random.IntN(8) {
			b.Derivation(fmt.Sprint(n), topic(), topic(), lookup(topic()))
		}
		g := b.Graph()
		reaches := map[[2]flow.Node]bool{}
		for _, e := range g.Edges() {
			reaches[[2]flow.Node{e.From, e.To}] = reaches[[2]flow.Node{e.From, e.To}] || flow.Carries(e)
		}
		for _, via := range g.Nodes() {
			for _, from := range g.Nodes() {
				for _, to := range g.Nodes() {
					if reaches[[2]flow.Node{from, via}] && reaches[[2]flow.Node{via, to}] {
						reaches[[2]flow.Node{from, to}] = true
					}
				}
			}
		}
		for _, from := range g.Nodes() {
			for _, to := range g.Nodes() {
				want, path := reaches[[2]flow.Node{from, to}], g.Path(flow.Carries, from, to)
				up, down := g.Upstream(flow.Carries, to), g.Downstream(flow.Carries, from)
				if slices.Contains(up, from) != want || slices.Contains(down, to) != want || (path != nil) != want {
					t.Fatalf("seed %d: %s reaches %s: %v, but found %v, %v and %v", seed, from, to, want, up, down, path)
				}
				at := from
				for _, e := range path {
					if e.From != at {
						t.Fatalf("seed %d: the path %v is not connected", seed, path)
					}
					at = e.To
				}
				if want && at != to {
					t.Fatalf("seed %d: the path %v does not end at %s", seed, path, to)
				}
			}
		}
	}
}

func TestUndeclaredFillersDoNotWaitForEachOther(t *testing.T) {
	b := withTopics("a b c d out first second filled")
	b.Derivation("one", "a", "out", lookup("first"))
	b.Derivation("two", "b", "out", lookup("second"))
	b.Derivation("custom", "c", "filled", []flow.Stage{{}})
	b.Derivation("known", "d", "out", []flow.Stage{{Module: "filter", Builtin: true}, {Routes: []string{"a"}}})
	g := b.Graph()
	origins, widened := g.Undeclared("first")
	if !slices.Equal(origins, []string{"first"}) {
		t.Fatalf("origins %v", origins)
	}
	// "known" counts only because it feeds "one", which could route to the table.
	if got := fmt.Sprint(widened.Fillers("second", flow.Derivation.Named("two"))); got != "[derivation custom derivation known]" {
		t.Errorf("fillers %s", got)
	}
	if origins, widened := g.Undeclared("filled"); !slices.Equal(origins, []string{"c"}) || widened == nil {
		t.Errorf("the origins of a table with a writer are %v", origins)
	}
}

func TestComputedRoutes(t *testing.T) {
	b := withTopics("in noted guarded table out other")
	b.Pipeline("in", []flow.Stage{{}}, false, "noted")
	b.Pipeline("guarded", []flow.Stage{{Routes: []string{}}}, true)
	b.Derivation("custom", "in", "out", lookup("table"))
	g, in := b.Graph(), flow.Pipeline.Named("in")
	if got := fmt.Sprint(g.Computing()); got != "[pipeline in derivation custom]" {
		t.Errorf("computing: %s", got)
	}
	assumed := g.Assuming(func(n flow.Node) bool { return n == in }, []string{"in", "guarded"})
	if got := fmt.Sprint(assumed.From(in)); got != "[{pipeline in pipeline guarded route true} {pipeline in topic in records false} {pipeline in topic noted route false}]" {
		t.Errorf("edges: %s", got)
	}
	_, first := g.Undeclared("table")
	if _, second := g.Undeclared("table"); first == nil || first != second {
		t.Error("the widened graph is not shared")
	}
	if found := g.Connected(flow.Topic.Named("noted")); !found[flow.Topic.Named("table")] || found[flow.Topic.Named("other")] {
		t.Errorf("connected: %v", found)
	}
}
