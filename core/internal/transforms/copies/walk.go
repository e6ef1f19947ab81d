package copies

import (
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/metadata"
)

// walk carries marks along the edges of the flow until nothing changes.
type walk struct {
	*search
	earlier bool      // assume that the earlier versions of a resource have copied the field
	barred  flow.Node // gets no marks

	got   map[flow.Node]marks            // by a topic, or as the input of another resource
	rows  map[flow.Node]map[string]marks // of the tables that a resource reads, by name
	from  map[flow.Node][]flow.Node
	queue []flow.Node
}

// run spreads the marks of some nodes.
func (w *walk) run(seeds map[flow.Node]marks) *walk {
	w.got, w.rows, w.from = seeds, map[flow.Node]map[string]marks{}, map[flow.Node][]flow.Node{}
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
	var old marks
	if e.Kind == flow.Lookup {
		if w.rows[e.To] == nil {
			w.rows[e.To] = map[string]marks{}
		}
		old = w.rows[e.To][e.From.Name]
		w.rows[e.To][e.From.Name] = old.union(m)
	} else {
		old = w.got[e.To]
		w.got[e.To] = old.union(m)
	}
	if !old.union(m).equal(old) {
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
			routes = routes || s.mayRoute() && flow.Stage{Routes: s.Routes}.MayRoute(e.To.Name)
			switch {
			case e.Kind == flow.Route && routes:
				out = out.union(at[i].warn(s.tombstoneWarnings()...)).union(at[i+1])
			case e.Kind == flow.DeadLetter && (s.DeadLetterTopic == e.To.Name || r.hidden):
				out = out.union(at[i])
				if s.plugin == "" { // its error can quote a row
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

// positions returns the marks before each stage, and after the last.
func (w *walk) positions(n flow.Node, stages []stage) []marks {
	at := []marks{w.got[n]}
	for i, s := range stages {
		at = append(at, s.apply(at[i], w.rowsOf(n, s)))
	}
	return at
}

func (w *walk) rowsOf(n flow.Node, s stage) (rows marks) {
	for _, table := range s.Tables {
		rows = rows.union(w.rows[n][table])
	}
	return rows
}

// inputs returns the marks of all records and rows that a resource reads.
func (w *walk) inputs(n flow.Node) marks {
	m := w.got[n]
	for _, rows := range w.rows[n] {
		m = m.union(rows)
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
		switch {
		case !stateful:
		case s.plugin == "":
			m = m.union(at[i].union(rows).scattered().warn(kept))
		case (s.plugin == "unique" || s.plugin == "aggregate") && s.reads(at[i]):
			m = m.union(at[i].warn(kept))
		}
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
