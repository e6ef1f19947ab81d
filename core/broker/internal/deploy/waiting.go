package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
)

// No drain reaches the records in the state of a stage, so they would pass a part of each flow. The state must therefore be empty or
// reset:
//
//   - In a join or window, before any stage changes that its records have passed or will pass.
//   - In a running total, before its own stage or a mask changes. A stateful module that is not built in counts as a total, but may
//     itself change.

// keptState is a stateful stage that continues across a change which requires its state to be empty.
type keptState struct {
	derivation flow.Node
	stage      metadata.Stage
	waits      bool      // it is a join or a window
	cause      flow.Node // the changed step
	renamed    bool      // it has a new id
	returns    bool      // an earlier version has removed it
	allowed    bool      // the request accepts the mixture
}

// findKeptStates must precede assumeRoutes, because assumed routes lead nearly everywhere.
func (s *changeset) findKeptStates() {
	for _, d := range s.after.Derivations() {
		n := flow.Derivation.Named(d.Name)
		if old := s.before.Derivation(d.Name); old == nil || old.ID != d.ID || d.OnRows() { // totals of rows follow their source
			continue
		}
		was := s.before.identifiedStages(n)
		for now, stage := range s.after.identifiedStages(n) {
			old := slices.IndexFunc(was, func(other metadata.Stage) bool { return other.StateName == stage.StateName })
			traits := s.after.traits(stage)
			if stage.StateName == "" || traits.Is(builtin.Deduplicates) { // it writes nothing from its state
				continue
			}
			if old < 0 {
				s.noteReturn(n, stage)
				continue
			}
			kept := keptState{derivation: n, stage: was[old], renamed: stage.ID != was[old].ID}
			kept.waits = builtin.Describe(traits.Plugin, was[old].Config).Waits() && was[old].DefaultKeep == ""
			if kept.cause = s.surroundings(n, old, now).cause(kept.waits); kept.cause != (flow.Node{}) {
				s.kept = append(s.kept, kept)
			}
		}
	}
}

// mustBeEmpty reports whether the switch checks the state of a step, which it then holds.
func (s *changeset) mustBeEmpty(n flow.Node) bool {
	return slices.ContainsFunc(s.kept, func(k keptState) bool { return k.derivation == n && !k.allowed })
}

// identifiedStages returns the stages of a derivation. A join or aggregate that predates stage ids gets the name of its state.
func (v version) identifiedStages(n flow.Node) []metadata.Stage {
	var c metadata.PutDerivation
	for _, s := range v.stages(n) {
		if v.traits(s).Is(builtin.EmitsState) {
			c.Stateful = append(c.Stateful, metadata.ModuleRef(s.Module, s.Version))
		}
	}
	return c.Identified(v.stages(n))
}

// revision is the two versions of some stages of a step.
type revision struct {
	step     flow.Node
	old, now effects
}

// surroundings are the changes on the way of a stateful stage's records.
type surroundings struct {
	own            revision
	earlier, later []revision
}

// surroundings takes the index of the stateful stage in each version of its derivation.
func (s *changeset) surroundings(n flow.Node, old, now int) surroundings {
	was, is := s.before.outputEffects(n), s.after.outputEffects(n)
	around := surroundings{
		own:     revision{n, was[old : old+1], is[now : now+1]},
		earlier: []revision{{n, was[:old], is[:now]}},
		later:   []revision{{n, was[old+1:], is[now+1:]}},
	}
	above := slices.Concat(s.before.graph.Upstream(flow.Carries, n), s.after.graph.Upstream(flow.Carries, n))
	wasBelow, isBelow := s.before.graph.Downstream(flow.Carries, n), s.after.graph.Downstream(flow.Carries, n)
	for _, step := range s.changedAmong(slices.Concat(above, wasBelow, isBelow)) {
		if step.Kind == flow.Topic {
			step.Kind = flow.Pipeline
		} else if step == n || !s.changes[step].existed || s.deletes(step) && !s.replaces(step) {
			continue
		}
		r := revision{step, s.before.outputEffects(step), s.after.outputEffects(step)}
		if step.Kind == flow.Pipeline && s.extendsToAllWrites(step) && r.old.equal(r.now) {
			continue // the records miss no stage of either flow
		}
		if slices.Contains(above, step) {
			around.earlier = append(around.earlier, r)
		}
		if before, after := slices.Contains(wasBelow, step), slices.Contains(isBelow, step); before || after {
			around.later = append(around.later, r.onlyIf(before, after))
		}
	}
	return around
}

// onlyIf omits the stages of a version that the records bypass.
func (r revision) onlyIf(old, now bool) revision {
	if !old {
		r.old = nil
	}
	if !now {
		r.now = nil
	}
	return r
}

// replaces reports whether a new derivation writes to the output of a deleted one.
func (s *changeset) replaces(deleted flow.Node) bool {
	old := s.before.Derivation(deleted.Name)
	return deleted.Kind == flow.Derivation && slices.ContainsFunc(s.after.graph.Writers(old.Output), func(e flow.Edge) bool {
		return e.Kind == flow.Records && e.From.Kind == flow.Derivation && s.before.Derivation(e.From.Name) == nil
	})
}

// outputEffects is effects without a shadow, and without the settings that alter no accepted record.
func (v version) outputEffects(n flow.Node) effects {
	all := v.effects(n)
	if p := v.Pipeline(n.Name); n.Kind == flow.Pipeline && p != nil && !p.Candidate.TakesRecords() {
		all = all[:len(p.Stages)]
	}
	for i := range all {
		e := &all[i]
		if e.onError != abi.OnErrorSkip {
			e.onError = ""
		}
		if e.Is(builtin.EmitsState) {
			e.onError, e.config = "", e.StateConfig // even skip alters no record in the state, and it can end a pause
		}
	}
	return all
}

// cause returns a step whose change requires the state to be empty, or the zero Node.
func (s surroundings) cause(waits bool) flow.Node {
	if !s.own.old[0].Is(builtin.Unknown) && !s.own.old.equal(s.own.now) {
		return s.own.step
	}
	counted := func(es effects) effects {
		return es.those(func(e effect) bool { return waits || e.Is(builtin.Redacts) })
	}
	for _, r := range slices.Concat(s.earlier, s.later) {
		if r.step.Kind != flow.View && !counted(r.old).equal(counted(r.now)) { // a view shows stored records, whenever they were written
			return r.step
		}
	}
	// Any stage that can hide a field counts as a mask if it may have moved before the state.
	if slices.ContainsFunc(s.earlier, func(r revision) bool { return !r.old.equal(r.now) }) {
		for _, r := range s.later {
			if r.old.hiddenBeyond(r.now, builtin.Conceals, effect.selectsWithin) != "" {
				return r.step
			}
		}
	}
	return flow.Node{}
}

// restartRenamed resets the states whose stage has a new id, and reports whether there are any. A stage that had a default id would
// otherwise keep its state.
func (w *switchover) restartRenamed(kept []keptState) (found bool) {
	for _, k := range kept {
		for i, e := range w.Draft.entries {
			c, puts := e.command.(metadata.PutDerivation)
			if puts && c.Name == k.derivation.Name && k.renamed && !k.allowed && !slices.Contains(c.Restart, k.stage.StateName) {
				c.Restart = append(slices.Clip(c.Restart), k.stage.StateName)
				w.Draft.entries[i].command, found = c, true
			}
		}
	}
	return found
}

// checkKeptStates refuses the switch while one of the states has records. It is exact once their derivations are held.
func (w *switchover) checkKeptStates(ctx context.Context) error {
	for _, k := range w.set.kept {
		if k.allowed {
			continue
		}
		if k.returns {
			return w.refuseReturn(ctx, k)
		}
		usage, err := w.States.Usage(ctx, w.set.before.Derivation(k.derivation.Name), k.stage)
		cause := "another step"
		if w.Caller.Describes(ctx, k.cause) {
			cause = k.cause.String()
		}
		const reset = "discard them by giving that stage a new id in the same change"
		switch {
		case err != nil:
			return w.blocked(ctx, k.derivation, fmt.Sprintf("may have records in a stateful stage that the change of %s affects, "+
				"and its state cannot be read: retry, or %s", cause, reset), errcode.From(err).Detail)
		case k.waits && usage.Timers:
			return w.blocked(ctx, k.derivation, fmt.Sprintf("has records that wait in a join or window, and a stage on their way "+
				"changes in %s: rebuild it with the new stages, or stop the producers and let the windows close, or %s", cause, reset), "")
		case !k.waits && usage.Values:
			return w.blocked(ctx, k.derivation, fmt.Sprintf("has running totals, and their stage or a mask changes in %s: %s, "+
				"and replay the derivation to compute them again, or rebuild it with the new stages", cause, reset), "")
		}
	}
	return nil
}
