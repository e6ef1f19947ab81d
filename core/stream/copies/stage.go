package copies

import (
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
)

// stage is a stage of the resource owner. One with the role Unknown may copy the field anywhere.
type stage struct {
	metadata.Stage
	*builtin.Traits
	owner  flow.Node
	onRows bool // its derivation removes the results of a deleted row, and of one that has looked it up
}

func newStage(owner flow.Node, definition metadata.Stage, plugin string) stage {
	traits := builtin.Describe(plugin, definition.Config)
	if traits.Undescribed || len(definition.Secrets) > 0 && !traits.Is(builtin.Redacts) {
		traits = builtin.Describe("", definition.Config)
	}
	return stage{Stage: definition, Traits: traits, owner: owner}
}

// forInput returns the stage as the records of one input of a derivation pass it.
func (s stage) forInput(in metadata.Input) stage {
	s.Traits = s.ForInput(in.Topic, in.Key)
	return s
}

// apply returns the marks of the stage's output. rows are those of its tables.
func (s stage) apply(in, rows marks) marks {
	out := s.transform(in).warn(s.tombstoneWarnings()...).union(s.lookedUp(rows))
	if s.SchemaID != 0 && len(out.paths) > 0 { // an alias in the schema can rename the field
		out = out.at(anywhere)
	}
	if s.OnError == abi.OnErrorSkip || s.KeepsInvalid {
		out = out.union(in.possible())
	}
	return out
}

func (s stage) transform(in marks) marks {
	switch {
	case s.Is(builtin.Unknown):
		return in.scattered()
	case s.Is(builtin.Converts) && len(in.paths) > 0:
		return in.at(anywhere).possible()
	case s.Is(builtin.LooksUp): // without a row, it replaces no member
		return in
	}
	out, paths := in, slices.DeleteFunc(in.moved(s.Value).paths, s.erases)
	for _, c := range s.Copies {
		switch {
		case !in.overlaps(c.From) && !(c.FromOutside && in.outside):
		case c.ToOutside:
			out.outside = true
		default:
			paths = append(paths, c.To)
		}
	}
	return out.at(paths)
}

// erases reports whether the stage leaves nothing of a path.
func (s stage) erases(path []string) bool {
	return slices.ContainsFunc(s.Masks, func(m builtin.Mask) bool {
		return m.Erases && slices.ContainsFunc(m.Readings, func(keys []string) bool { return within(path, keys) })
	})
}

// reads reports whether the stage can use the field in the key of a lookup, or in its state.
func (s stage) reads(in marks) bool {
	if in.outside || s.Is(builtin.Unknown) || s.UsesWholeValue {
		return !in.empty()
	}
	return slices.ContainsFunc(s.Paths, func(p schema.Path) bool { return in.overlaps(p.Readings) })
}

// stores reports whether the state of a built-in plugin can have the field.
func (s stage) stores(in marks) bool {
	return s.Is(builtin.Deduplicates|builtin.EmitsState) && s.reads(in)
}

// lookedUp returns the marks that the rows of tables add to the output.
func (s stage) lookedUp(rows marks) marks {
	if s.Is(builtin.Unknown) {
		rows = rows.scattered()
	} else {
		rows.outside = false // lookup copies only values
		if s.TextRows && len(rows.paths) > 0 {
			rows.paths = anywhere
		}
		rows = rows.moved(s.Row)
	}
	if s.onRows {
		return rows
	}
	return rows.warn(warning(api.CopyLookedUp, "%s copies rows into other records, which a tombstone does not change", s.owner))
}

// copiesRows reports whether the output can have parts of the rows of tables.
func (s stage) copiesRows() bool { return s.Is(builtin.Unknown) || len(s.Row.Moves) > 0 }

// tombstoneWarnings says why a tombstone may not follow its row through the stage.
func (s stage) tombstoneWarnings() []api.CopyWarning {
	var w api.CopyWarning
	switch {
	case s.onRows:
		return nil
	case s.Is(builtin.Unknown):
		w = warning(api.CopyUnknownStage, "%s has a stage with an unknown effect, which may change keys or drop tombstones", s.owner)
	case s.Tombstones == builtin.TombstonesDrop:
		w = warning(api.CopyTombstonesDropped, "%s drops tombstones in %s", s.owner, s.Plugin)
	case s.SetsTimestamps && s.Tombstones == "":
		w = warning(api.CopyTombstonesDropped, "%s rejects tombstones in %s, which sets timestamps", s.owner, s.Plugin)
	case s.KeyFromRow, s.Is(builtin.SetsKeys) && s.Tombstones == builtin.TombstonesKeep:
		w = warning(api.CopyKeyChanged, "%s changes keys, so a tombstone may miss its row or the row's earlier keys", s.owner)
	case s.Tombstones == builtin.TombstonesEvaluate:
		w = warning(api.CopyTombstonesDropped, "%s may drop tombstones in %s", s.owner, s.Plugin)
	default:
		return nil
	}
	return []api.CopyWarning{w}
}
