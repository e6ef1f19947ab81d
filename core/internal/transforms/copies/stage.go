package copies

import (
	"encoding/json"
	"regexp"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/internal/schema/builtin"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// described lists the built-in plugins whose effect on the field is known here. Any other module may copy it anywhere.
var described = []string{
	"aggregate", "cast", "cel", "compute", "convert", "dedupe", "enrich", "filter", "join", "lookup", "pass", "pii", "project",
	"redact", "rekey", "rename", "route", "sample", "split", "unique", "unwrap", "validate",
}

// stage is a stage of the resource owner.
type stage struct {
	metadata.Stage
	builtin.Plugin
	owner    flow.Node
	plugin   string // empty unless it is in described
	settings map[string]any
}

func newStage(owner flow.Node, definition metadata.Stage, plugin string) stage {
	s := stage{Stage: definition, owner: owner}
	_ = json.Unmarshal(s.Config, &s.settings) // the plugin refuses a wrong configuration
	known := slices.Contains(described, plugin) && (len(s.Secrets) == 0 || plugin == "redact" || plugin == "pii")
	if known && knowsSettings(plugin, s.settings) {
		s.plugin, s.Plugin = plugin, builtin.Describe(plugin, s.Config)
	}
	return s
}

// forInput returns the stage as the records of one input of a derivation pass it.
func (s stage) forInput(in metadata.Input) stage {
	if s.plugin == "join" {
		s.Plugin = builtin.DescribeJoin(in.Topic, in.Key)
	}
	return s
}

// apply returns the marks of the stage's output. rows are those of its tables.
func (s stage) apply(in, rows marks) marks {
	out := s.transform(in).warn(s.tombstoneWarnings()...).union(s.lookedUp(rows))
	if s.SchemaID != 0 && len(out.paths) > 0 { // an alias in the schema can rename the field
		out = out.at(anywhere)
	}
	if s.OnError == abi.OnErrorSkip || s.settings["on_invalid"] == "keep" {
		out = out.union(in.possible())
	}
	return out
}

func (s stage) transform(in marks) marks {
	switch s.plugin {
	case "":
		return in.scattered()
	case "project", "rename", "split", "unwrap":
		return in.moved(s.Value)
	case "redact":
		return in.at(slices.DeleteFunc(slices.Clone(in.paths), s.redacts))
	case "rekey":
		in.outside = in.outside || s.reads(in)
	case "join": // the join key becomes the record's key
		in.outside = in.outside || s.reads(in)
		return in.moved(s.Value)
	case "compute":
		return s.computed(in)
	case "aggregate":
		return s.aggregated(in)
	case "convert":
		if len(in.paths) > 0 {
			return in.at(anywhere).possible()
		}
	}
	return in
}

// redacts reports whether redact leaves nothing of a path. A hash and the last characters still identify a person.
func (s stage) redacts(path []string) bool {
	return slices.ContainsFunc(builtin.Fields(s.plugin, s.Config), func(f builtin.Field) bool {
		erases := f.Setting == "remove" || f.Setting == "mask" && s.settings["keep_last"] == nil
		return erases && slices.ContainsFunc(f.Readings, func(keys []string) bool { return within(path, keys) })
	})
}

// reads reports whether the settings of rekey, unique, lookup, join or aggregate select the field.
func (s stage) reads(in marks) bool {
	if in.outside || s.plugin == "" || s.settings["by"] == "value" || s.settings["key"] == "value" {
		return !in.empty()
	}
	for _, p := range s.Paths {
		if in.overlaps(p.Readings) {
			return true
		}
	}
	return false
}

// stores reports whether the state of a built-in plugin can have the field.
func (s stage) stores(in marks) bool {
	switch s.plugin {
	case "join":
		return true
	case "unique":
		return s.reads(in)
	case "aggregate":
		return s.reads(in) || s.countsDistinctValues() || !s.aggregated(in).empty()
	}
	return false
}

// lookedUp returns the marks that the rows of tables add to the output.
func (s stage) lookedUp(rows marks) marks {
	if s.plugin == "" {
		rows = rows.scattered()
	} else {
		rows.outside = false // lookup copies only values
		if s.settings["rows"] == "text" && len(rows.paths) > 0 {
			rows.paths = anywhere
		}
		rows = rows.moved(s.Row)
	}
	return rows.warn(warning(api.CopyLookedUp, "%s copies rows into other records, which a tombstone does not change", s.owner))
}

// copiesRows reports whether the output can have parts of the rows of tables.
func (s stage) copiesRows() bool { return s.plugin == "" || len(s.Row.Moves) > 0 }

// mayRoute reports whether the stage can send records to other topics.
func (s stage) mayRoute() bool {
	return slices.Contains([]string{"", "route", "cel", "aggregate", "join"}, s.plugin)
}

// testsTombstones matches a condition that can be false for the tombstone of a row that has passed.
var testsTombstones = regexp.MustCompile(`\b(exists|null|headers|timestamp|partition)\b`)

// tombstoneWarnings says why a tombstone may not follow its row through the stage.
func (s stage) tombstoneWarnings() []api.CopyWarning {
	var w api.CopyWarning
	switch {
	case s.plugin == "":
		w = warning(api.CopyUnknownStage, "%s has a stage with an unknown effect, which may change keys or drop tombstones", s.owner)
	case s.plugin == "aggregate", s.plugin == "join", s.settings["tombstones"] == "drop", s.settings["deletes"] == "drop":
		w = warning(api.CopyTombstonesDropped, "%s drops tombstones in %s", s.owner, s.plugin)
	case s.SetsTimestamps && s.settings["tombstones"] == nil:
		w = warning(api.CopyTombstonesDropped, "%s rejects tombstones in %s, which sets timestamps", s.owner, s.plugin)
	case s.KeyFromRow, s.SetsKeys && s.settings["tombstones"] == "keep":
		w = warning(api.CopyKeyChanged, "%s changes keys, so a tombstone may miss its row or the row's earlier keys", s.owner)
	case s.settings["tombstones"] == "evaluate", slices.Contains([]string{"filter", "route", "cel"}, s.plugin) && testsTombstones.Match(s.Config):
		w = warning(api.CopyTombstonesDropped, "%s may drop tombstones in %s", s.owner, s.plugin)
	default:
		return nil
	}
	return []api.CopyWarning{w}
}
