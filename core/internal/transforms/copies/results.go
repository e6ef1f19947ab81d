package copies

import (
	"slices"

	"github.com/wasmill/wasmill/core/internal/schema/builtin"
)

// understood has the settings that this file accounts for. A stage with another one has an unknown effect, so that a new
// setting cannot hide a copy.
var understood = map[string][]string{
	"compute": {"set", "remove", "value", "key", "headers", "timestamp", "max_ahead", "tombstones", "on_missing", "on_invalid"},
	"join": {
		"type", "within", "before", "after", "grace", "max_lag", "unique", "late", "late_topic", "max_matches", "on_missing", "on_invalid",
	},
	"aggregate": {
		"by", "fields", "distinct", "first", "last", "top_records", "top_groups", "rank_by", "ties", "threshold", "threshold_of",
		"size", "advance", "gap", "max_length", "sliding", "grace", "emit", "late", "late_topic", "on_invalid", "subtotals",
	},
}

func knowsSettings(plugin string, settings map[string]any) bool {
	for name := range settings {
		if names, listed := understood[plugin]; listed && !slices.Contains(names, name) {
			return false
		}
	}
	return true
}

// computed returns the marks in the output of compute. The result of an expression counts as a copy of all its operands.
func (s stage) computed(in marks) marks {
	paths := slices.Clone(in.moved(s.Value).paths)
	assign := func(to []string, expression any) {
		if o := builtin.OperandsOf(expression); o.Outside && in.outside || !o.Copied && in.overlaps(o.Fields) {
			paths = append(paths, to)
		}
	}
	for _, setting := range []string{"set", "value"} {
		members, isObject := s.settings[setting].(map[string]any)
		if !isObject {
			assign(nil, s.settings[setting])
		}
		for name, expression := range members {
			assign([]string{name}, expression)
		}
	}
	for _, setting := range []string{"key", "headers", "timestamp"} {
		in.outside = in.outside || in.overlaps(builtin.OperandsOf(s.settings[setting]).Fields)
	}
	return in.at(paths)
}

// aggregated returns the marks in the results of aggregate. A sum or an extreme counts as a copy; a count or a rank does not.
func (s stage) aggregated(in marks) marks {
	paths := slices.Clone(in.moved(s.Value).paths) // first, last and top_records
	if in.outside {                                // the bounds of a window can be timestamps
		paths = append(paths, []string{"start"}, []string{"end"})
	}
	in.outside = in.outside || s.settings["by"] == "value" && !in.empty()
	for _, f := range builtin.Fields(s.plugin, s.Config) {
		switch {
		case !in.overlaps(f.Readings):
		case f.Setting == "by":
			in.outside = true
		case f.Setting == "fields":
			paths = append(paths, []string{"fields", f.Text})
		case f.Setting == "subtotals.by", f.Setting == "subtotals.fields": // the counts show which values the records have
			paths = append(paths, []string{"subtotals"})
		}
	}
	return in.at(paths)
}

// countsDistinctValues reports whether aggregate stores whole values to count them.
func (s stage) countsDistinctValues() bool {
	list, _ := s.settings["distinct"].([]any)
	return s.settings["distinct"] == "value" || slices.Contains(list, "value")
}
