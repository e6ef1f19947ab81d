package copies

import (
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// walk carries marks along the edges of the flow until nothing changes.
type walk struct {
	*search
	earlier bool      // assume that the earlier versions of a resource have copied the field
	barred  flow.Node // gets no marks

	seeds  map[flow.Node]marks
	got    map[flow.Node]marks // by a topic, or as the input of another resource; rows of tables do not count
	passed map[passage]marks
	from   map[flow.Node][]flow.Node
	queue  []flow.Node
}

// passage is an edge, with only the name of its origin.
type passage struct {
	from string
	to   flow.Node
	kind flow.EdgeKind
}

// run spreads the marks of some nodes.
func (w *walk) run(seeds map[flow.Node]marks) *walk {
	w.seeds, w.got, w.passed, w.from = seeds, maps.Clone(seeds), map[passage]marks{}, map[flow.Node][]flow.Node{}
	for n := range seeds {
		w.queue = append(w.queue, n)
	}
	for ; len(w.queue) > 0; w.queue = w.queue[1:] {
		for _, e := range w.Graph.From(w.queue[0]) {
			if m := w.carried(e); !m.empty() && e.To != w.barred && w.follows(e) {
				w.deliver(e, m)
			}
		}
	}
	return w
}

func (w *walk) deliver(e flow.Edge, m marks) {
	if !slices.Contains(w.from[e.To], e.From) {
		w.from[e.To] = append(w.from[e.To], e.From)
	}
	if e.Kind != flow.Lookup {
		w.got[e.To] = w.got[e.To].union(m)
	}
	p := passage{e.From.Name, e.To, e.Kind}
	old := w.passed[p]
	w.passed[p] = old.union(m)
	if !w.passed[p].equal(old) {
		w.queue = append(w.queue, e.To)
	}
}

// carried returns the marks of the records that pass an edge.
func (w *walk) carried(e flow.Edge) marks {
	m := w.got[e.From]
	if r := w.resource(e.From); r != nil {
		m = w.output(e, r)
	}
	switch {
	case e.Kind == flow.DeadLetter:
		return m.possible().warn(warning(api.CopyDeadLetter, "tombstones do not follow the dead letters of %s", e.From))
	case e.Kind == flow.Reply:
		return m.scattered().warn(warning(api.CopyExternal, "the replies to %s can repeat what it has sent", e.From))
	case e.Possible:
		return m.possible()
	}
	return m
}

// output is carried for an edge that leaves a resource with stages.
func (w *walk) output(e flow.Edge, r *resource) (out marks) {
	for _, stages := range r.alternatives {
		at, routes := w.positions(e.From, stages), false
		for i, s := range stages {
			routes = routes || s.Is(builtin.MayRoute) && flow.Stage{Routes: s.Routes}.MayRoute(e.To.Name)
			switch {
			case e.Kind == flow.Route && routes:
				out = out.union(at[i].warn(s.tombstoneWarnings()...)).union(at[i+1])
			case e.Kind == flow.DeadLetter && (s.DeadLetterTopic == e.To.Name || r.hidden):
				out = out.union(at[i])
				if s.Is(builtin.Unknown | builtin.Aggregates) { // an error can quote a row, and a result can fail
					out = out.union(at[i+1])
				}
			}
		}
		if e.Kind == flow.Records || e.Kind == flow.Read || e.Kind == flow.Route && !routes {
			out = out.union(at[len(stages)])
		}
	}
	if w.earlier && r.changed {
		out = out.union(w.inputs(e.From).scattered())
	}
	return out.warn(r.warnings...)
}

// positions returns the marks before each stage, and after the last. It follows each input by itself, because a join
// puts their values in different places.
func (w *walk) positions(n flow.Node, stages []stage) []marks {
	at := make([]marks, len(stages)+1)
	follow := func(in metadata.Input, m marks) {
		at[0] = at[0].union(m)
		for i, s := range stages {
			m = s.forInput(in).apply(m, w.rowsOf(n, s))
			at[i+1] = at[i+1].union(m)
		}
	}
	inputs := w.resource(n).inputs
	if len(inputs) == 0 {
		follow(metadata.Input{}, w.got[n])
	}
	for _, in := range inputs {
		follow(in, w.seeds[n].union(w.passed[passage{in.Topic, n, flow.Read}]))
	}
	return at
}

func (w *walk) rowsOf(n flow.Node, s stage) (rows marks) {
	for _, table := range s.Tables {
		rows = rows.union(w.passed[passage{table, n, flow.Lookup}])
	}
	return rows
}

// inputs returns the marks of all records and rows that a resource reads.
func (w *walk) inputs(n flow.Node) marks {
	m := w.got[n]
	for _, e := range w.Graph.Into(n) {
		m = m.union(w.passed[passage{e.From.Name, n, e.Kind}])
	}
	return m
}

// internal returns the marks of a derivation's state and internal topics.
func (w *walk) internal(n flow.Node, d *metadata.Derivation) (m marks) {
	r, stateful := w.resource(n), d.KeepsState(w.Image)
	kept := warning(api.CopyState, "the state of %s keeps it until a stage deletes it", n)
	stages := r.alternatives[0]
	at := w.positions(n, stages)
	for i, s := range stages {
		rows := w.rowsOf(n, s)
		m = m.union(rows) // in the answer log
		if keys := at[i].possible(); len(s.Tables) > 0 && s.reads(keys) {
			keys.warnings = nil // the answer log has them only while it has the rows
			m = m.union(keys)
		}
		switch {
		case !stateful, s.onRows:
		case s.Is(builtin.Unknown):
			m = m.union(at[i].union(rows).scattered().warn(kept))
		case s.stores(at[i]):
			m = m.union(at[i].warn(kept))
		}
	}
	if d.OnRows() { // it remembers rows and their results until their tombstones
		m = m.union(w.inputs(n).possible())
	}
	if d.Shuffle != nil {
		repartitioned := w.inputs(n).possible()
		if !r.hidden {
			repartitioned = at[d.Shuffle.Stage]
		}
		repartitioned.warnings = nil // its records are deleted when they are processed
		m = m.union(repartitioned)
	}
	if w.earlier && r.changed && (stateful || len(d.Removed) > 0) {
		m = m.union(w.inputs(n).scattered().warn(kept))
	}
	return m.warn(r.warnings...)
}
