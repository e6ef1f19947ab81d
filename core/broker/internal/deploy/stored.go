package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// Views, tables and steps that start in the past use records long after they were written, so no drain separates
// the two flows there. Data that both flows hide is exposed if the writer begins to hide it while the reader ceases to. A
// switch is refused if one of the two changes what it hides, and the other changes at all. Any module that is not built in
// may hide anything.

// exposure is a step that may reveal something in the records that the old version of another step has stored.
type exposure struct {
	reader, writer flow.Node
	risk           string // what the reader would do with them
	evident        bool   // the reader loses a rule or a whole module, not only a version or a configuration
	// topics are those between the two steps. Nothing is exposed while they are empty.
	topics []*metadata.Topic
}

// findExposures also has their writers held, so that an empty topic stays empty. assumed means that the flows have
// assumed routes, which lead nearly everywhere. Only a reader that evidently ceases to hide something then counts.
func (s *changeset) findExposures(assumed bool) {
	for _, n := range sorted(s.changes) {
		w := s.rewriteOf(n)
		if w == nil {
			continue
		}
		for _, reader := range w.readers() {
			if e := w.exposureAt(reader); e.risk != "" && (!assumed || e.evident) && !w.replacesRowsOf(reader) {
				e.reader, e.writer, e.topics = reader, n, w.topicsAbove(reader)
				c := s.changes[n]
				c.exposed = true
				s.exposures, s.changes[n] = append(s.exposures, e), c
			}
		}
	}
}

// rewrite is a step whose new version writes other records than the old one.
type rewrite struct {
	*changeset
	step     flow.Node
	old, now effects
	// The steps that have its old records: directly, and through a table of the new flow.
	written, viaTables map[flow.Node]bool
}

// rewriteOf returns nil for a step that writes the same records as before.
func (s *changeset) rewriteOf(n flow.Node) *rewrite {
	if !s.changes[n].existed || n.Kind == flow.View {
		return nil
	}
	w := &rewrite{changeset: s, step: n, old: s.before.effects(n), now: s.after.effects(n)}
	w.written = s.before.reached(n)
	if n.Kind == flow.Topic && s.extendsToAllWrites(n) {
		w.old = nil // some stored records have not passed the pipeline
	}
	if s.deletes(n) {
		for _, other := range w.successors() {
			w.now = append(w.now, s.after.effects(other)...)
		}
	}
	if w.old.equal(w.now) {
		return nil
	}
	w.viaTables = s.after.behindTables(w.written)
	return w
}

// successors returns the new derivations that take the place of the deleted w.step.
func (w *rewrite) successors() []flow.Node {
	above := w.after.graph.Upstream(flow.Carries, nodesOf(sorted(w.written)...)...)
	return slices.DeleteFunc(w.changedAmong(above), func(n flow.Node) bool {
		return n.Kind != flow.Derivation || w.changes[n].existed || w.replacesAnother(n)
	})
}

// replacesAnother reports whether a new derivation has the source and output of a deleted one, but not those of w.step. It is
// then compared with that one.
func (w *rewrite) replacesAnother(added flow.Node) bool {
	d := w.after.Derivation(added.Name)
	replaces := func(n flow.Node) bool {
		old := w.before.Derivation(n.Name)
		return n.Kind == flow.Derivation && w.deletes(n) && slices.Equal(old.Sources(), d.Sources()) && old.Output == d.Output
	}
	return !replaces(w.step) && slices.ContainsFunc(w.before.graph.Writers(d.Output), func(e flow.Edge) bool { return replaces(e.From) })
}

// readers returns the changed steps that may use the old records in the new flow.
func (w *rewrite) readers() []flow.Node {
	direct := w.after.graph.Downstream(isRead, sorted(w.written)...)
	return w.changedAmong(slices.AppendSeq(direct, maps.Keys(w.viaTables)))
}

// extendsToAllWrites reports whether a topic's pipeline begins to apply to all writes.
func (s *changeset) extendsToAllWrites(topic flow.Node) bool {
	return !s.before.guardsAll(topic) && s.after.guardsAll(topic)
}

// guardsAll reports whether a topic's pipeline applies to all writes.
func (v version) guardsAll(topic flow.Node) bool {
	p := v.Pipeline(topic.Name)
	return p != nil && p.AllWrites
}

// exposureAt says what a changed step may reveal. Its field risk is empty if that is nothing.
func (w *rewrite) exposureAt(reader flow.Node) exposure {
	c, source := w.changes[reader], w.after.topicOf(reader)
	if reader == w.step || source == nil && reader.Kind != flow.Topic {
		return exposure{}
	}
	// A sink on a view gets no more than the view shows.
	written := slices.ContainsFunc(w.after.topicsOf(reader), func(t *metadata.Topic) bool { return w.written[flow.Topic.Named(t.Name)] })
	direct := written && (reader.Kind == flow.View || c.fromPast && !w.after.readsView(reader))
	if !direct && !w.viaTables[reader] {
		return exposure{}
	}
	old, now := w.before.effects(reader), w.after.effects(reader)
	hiders, relevant := builtin.Conceals, func(e effect) bool { return len(e.tables) > 0 }
	if direct {
		hiders, relevant = builtin.Conceals|builtin.Filters, func(e effect) bool { return !e.Is(builtin.Redacts) }
	}
	// A reader that selects further fields shows only what the writer has left in them.
	similar := func(a, b effect) bool { return a.selectsWithin(b) || b.selectsWithin(a) }
	sameModule := func(a, b effect) bool { return a.module == b.module }
	replaced, replacing := old, now
	if direct && !c.existed {
		replaced, replacing = w.replacedBy(reader)
	}
	lost, evident := replaced.hiddenBeyond(replacing, hiders, similar), replaced.hiddenBeyond(replacing, hiders, sameModule) != ""
	if w.now.onlyReveals(w.old) { // the reader shows no more of the old records than of the new ones
		lost = ""
	}
	moved := w.movedTo(old, now)
	gained := w.now.hiddenBeyond(w.old, builtin.Conceals, effect.selectsWithin)
	switch {
	case lost != "":
		return exposure{risk: exposing(lost), evident: evident}
	case direct && moved != "":
		return exposure{risk: "would repeat the stage " + moved}
	case !c.existed || !old.those(relevant).equal(now.those(relevant)) || reader.Kind == flow.View && w.before.topicOf(reader).ID != source.ID:
		if direct { // the reader may hide the same
			gained = w.now.hiddenBeyond(slices.Concat(w.old, now), builtin.Conceals, effect.selectsWithin)
		}
		return exposure{risk: exposing(gained)}
	}
	return exposure{}
}

func exposing(hidden string) string {
	if hidden == "" {
		return ""
	}
	return "could expose " + hidden
}

// movedTo returns the module of a stage that moves from the writer to a reader, and that may give another result if it runs
// twice. It returns "" if there is none. old and now are the reader's stages.
func (w *rewrite) movedTo(old, now effects) string {
	for _, e := range w.old {
		repeats := func(other effect) bool {
			return other.Plugin == e.Plugin && other.hash == e.hash && (e.Is(builtin.Unknown) || slices.ContainsFunc(e.Masks, other.hashesAgain))
		}
		if slices.ContainsFunc(now, repeats) && !slices.ContainsFunc(old, repeats) && !slices.ContainsFunc(w.now, repeats) {
			return e.module
		}
	}
	return ""
}

// hashesAgain reports whether the stage would hash the hash that a mask has left.
func (e effect) hashesAgain(m builtin.Mask) bool {
	return m.Hashes && slices.ContainsFunc(e.Masks, func(own builtin.Mask) bool { return own.Hashes && own.Text == m.Text })
}

// replacedBy returns the stages of the deleted steps at or below the source of a new reader, and those of the reader and
// of the new steps below it.
func (w *rewrite) replacedBy(reader flow.Node) (replaced, replacing effects) {
	var sources []flow.Node
	for _, t := range w.after.topicsOf(reader) {
		sources = append(sources, flow.Topic.Named(t.Name))
	}
	for _, n := range w.before.graph.Downstream(flow.Carries, sources...) {
		if (n.Kind == flow.View) == (reader.Kind == flow.View) && w.before.topicOf(n) != nil && w.after.topicOf(n) == nil {
			replaced = append(replaced, w.before.effects(n)...)
		}
	}
	for _, n := range slices.Concat([]flow.Node{reader}, w.after.graph.Downstream(flow.Carries, reader)) {
		if w.before.topicOf(n) == nil && w.after.topicOf(n) != nil {
			replacing = append(replacing, w.after.effects(n)...)
		}
	}
	return replaced, replacing
}

func (v version) readsView(n flow.Node) bool {
	return slices.ContainsFunc(v.graph.Into(n), func(e flow.Edge) bool { return e.From.Kind == flow.View })
}

// topicsAbove returns the topics that may have the old records, and from which they may reach a reader.
func (w *rewrite) topicsAbove(reader flow.Node) (topics []*metadata.Topic) {
	for _, n := range w.after.graph.Upstream(flow.Any, nodesOf(reader)...) {
		if n.Kind == flow.Topic && w.written[n] && !w.drainedFor(reader, n) {
			topics = append(topics, w.before.Topic(n.Name))
		}
	}
	return topics
}

// drainedFor reports whether the records of a topic reach a view only through derivations that the switch drains.
func (w *rewrite) drainedFor(view, topic flow.Node) bool {
	if view.Kind != flow.View || !w.changes[view].existed || w.before.topicOf(view).ID != w.after.topicOf(view).ID {
		return false
	}
	above := w.after.graph.Upstream(flow.Any, view)
	return !slices.ContainsFunc(w.after.graph.From(topic), func(e flow.Edge) bool {
		drained := e.Kind == flow.Read && e.To.Kind == flow.Derivation && w.before.reached(e.To)[view]
		return e.To == view || slices.Contains(above, e.To) && !drained
	})
}

// checkStored refuses the exposures of stored records.
func (w *switchover) checkStored(ctx context.Context) error {
	for _, e := range w.set.exposures {
		if w.allowed(e.reader) || !slices.ContainsFunc(e.topics, func(t *metadata.Topic) bool { return !w.empty(ctx, t) }) {
			continue
		}
		writer := e.writer
		if writer.Kind == flow.Topic {
			writer.Kind = flow.Pipeline
		}
		remedy := fmt.Sprintf("change %s first, and this step when they are gone", writer)
		if w.set.changes[e.reader].fromPast {
			remedy += ", unless it can start from latest and reads no table that has them"
		}
		return w.blocked(ctx, e.reader, fmt.Sprintf("%s in the stored records that the old version of %s wrote: %s", e.risk, writer, remedy), "")
	}
	return cmp.Or(w.checkNewDerivations(ctx), w.checkRebuilds(ctx))
}
