package deploy

import (
	"context"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// A switch only starts a rebuild. It is compared with the flow in which that rebuild has finished, and the rebuilt derivation
// counts as a step that starts in the past.

// preview applies a command, and finishes the rebuild that it starts. It omits the further rebuilds, which change no stages.
func preview(image *metadata.Image, c metadata.Command) (*metadata.Image, metadata.Result, error) {
	begin, rebuilds := c.(metadata.BeginRebuild)
	if rebuilds {
		begin.Others, begin.Backfills = nil, false
		c = begin
	}
	image, result, err := metadata.Apply(image, metadata.Entry{At: time.Now(), Command: c})
	if rebuilds && result.Changed {
		image = image.Rebuilt(begin.Put.Name)
	}
	return image, result, err
}

// CompleteRebuilds replaces each command that starts a rebuild.
func (d *Draft) CompleteRebuilds(complete func(metadata.BeginRebuild) (metadata.BeginRebuild, error)) (err error) {
	for i, e := range d.entries {
		if c, rebuilds := e.command.(metadata.BeginRebuild); rebuilds && e.result.Changed {
			if d.entries[i].command, err = complete(c); err != nil {
				return errcode.From(err).With("change", e.change)
			}
		}
	}
	return nil
}

// recomputes reports whether the state of an unchanged derivation is replaced, because the rebuild of another one includes it.
func (d *Draft) recomputes(derivation flow.Node) bool {
	return slices.ContainsFunc(d.entries, func(e entry) bool {
		c, _ := e.command.(metadata.BeginRebuild)
		return slices.ContainsFunc(c.Others, func(other metadata.BeginRebuild) bool { return other.Put.Name == derivation.Name })
	})
}

// replacesRowsOf reports whether a reader uses no old record of the writer: it publishes only after the writer's rebuild, and
// only the last version of each row. The topics between them must be the writer's own outputs.
func (w *rewrite) replacesRowsOf(reader flow.Node) bool {
	indirect := func(t *metadata.Topic) bool {
		return !slices.ContainsFunc(w.after.graph.From(w.step), func(e flow.Edge) bool {
			return e.To.Name == t.Name && e.Kind != flow.DeadLetter && !e.Possible
		})
	}
	return w.changes[w.step].rebuilt && w.changes[reader].rebuilt && w.after.Derivation(reader.Name).OnRows() &&
		!w.viaTables[reader] && !slices.ContainsFunc(w.topicsAbove(reader), indirect)
}

// freezeRebuilds stops the old version of a rebuilt derivation at the switch if a connected step changes too. Its records would
// otherwise pass a part of each flow, and could miss a mask that moves into it or out of it.
func (w *switchover) freezeRebuilds(set *changeset) {
	for i, e := range w.Draft.entries {
		c, rebuilds := e.command.(metadata.BeginRebuild)
		if !rebuilds {
			continue
		}
		own := flow.Derivation.Named(c.Put.Name)
		var connected []flow.Node
		for _, graph := range []*flow.Graph{set.before.graph, set.after.graph} {
			connected = slices.Concat(connected, graph.Upstream(flow.Any, own), graph.Downstream(flow.Any, own))
		}
		c.Frozen = slices.ContainsFunc(set.changedAmong(connected), func(n flow.Node) bool {
			other := set.changes[n]
			return n != own && other != change{grown: true}
		})
		w.Draft.entries[i].command = c
	}
}

// checkRebuilds refuses a switch that must drain or hold a derivation with an earlier rebuild, which writes results of old
// records at any time. It also refuses to freeze an old version that may have to finish its events.
func (w *switchover) checkRebuilds(ctx context.Context) error {
	for _, e := range w.Draft.entries {
		if c, rebuilds := e.command.(metadata.BeginRebuild); rebuilds && c.Frozen && c.Follows {
			return w.blocked(ctx, flow.Derivation.Named(c.Put.Name), "writes events, so it must keep running during its rebuild, and a "+
				"step upstream or downstream changes too: change them one at a time", "")
		}
	}
	for _, r := range w.set.schedule() {
		for _, n := range slices.Concat(r.drain, r.hold) {
			d := w.set.after.Derivation(n.Name)
			if n.Kind == flow.Derivation && d != nil && d.Rebuild != nil && !w.allowed(n) {
				return w.blocked(ctx, n, "is being rebuilt: wait until that has finished, or cancel it", "")
			}
		}
	}
	return nil
}
