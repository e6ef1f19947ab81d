package shuffle

import (
	"encoding/json"
	"regexp"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
)

// Stage is what Analyze needs to know of a stage.
type Stage struct {
	Plugin    string // the built-in plugin; empty for any other module. A compute that sets keys is "rekey"
	Config    json.RawMessage
	Stateful  bool
	KeepsKeys bool // see metadata.Stage
	KeyValues bool // see builtin.ComparesKeyValues
	// RoutesRows is set if the stage routes to a compacted topic. Only Order needs it.
	RoutesRows bool
}

// Has reports whether a stage is a plugin. The empty name stands for any other module.
func Has(stages []Stage, plugin string) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.Plugin == plugin })
}

// keepKeys are the plugins that never change a key. Any other module may.
var keepKeys = []string{
	"cast", "cel", "compute", "convert", "dedupe", "enrich", "filter", "lookup", "pass", "project", "redact", "rename", "route",
	"sample", "split", "unique", "validate",
}

func (s Stage) setting(name string) any {
	var settings map[string]any
	_ = json.Unmarshal(s.Config, &settings) // the module reports a wrong configuration
	return settings[name]
}

// MayChangeKeys reports whether the stage can give a record another key.
func (s Stage) MayChangeKeys() bool { return !s.keepsKeys() }

func (s Stage) keepsKeys() bool {
	if s.KeepsKeys {
		return true
	}
	if s.Plugin == "pii" || s.Plugin == "unwrap" {
		keys := s.setting("keys")
		return keys == false || keys == nil && s.setting("secret") == nil // pii hashes keys if it has a secret
	}
	return slices.Contains(keepKeys, s.Plugin)
}

var dollarPath = regexp.MustCompile(`^\$(\.[\w-]+)+$`)

// by returns the Shuffle.By that brings the groups of a stateful stage together. Other modules than the built-in ones
// are taken to keep their state by key.
func (s Stage) by() string {
	if s.Plugin != "aggregate" && s.Plugin != "unique" {
		return metadata.GroupByKey
	}
	switch by := s.setting("by"); {
	case by == nil || by == metadata.GroupByKey:
		return metadata.GroupByKey
	case s.Plugin == "unique":
		// Its outputs keep their keys, so the records of a key must stay in order. A tombstone also has to reach the
		// partition of every record with its key.
		return ""
	default:
		text, _ := by.(string) // not a reference to a secret
		if dollarPath.MatchString(text) {
			return "value" + text[1:]
		}
		if _, err := NewSelector(text); err != nil {
			return ""
		}
		return text
	}
}

// ranksGroups reports whether a stage compares its groups, which must then share a partition.
func (s Stage) ranksGroups() bool { return s.Plugin == "aggregate" && s.setting("top_groups") != nil }

// hasWindows reports whether an aggregate's totals end.
func (s Stage) hasWindows() bool {
	return s.setting("size") != nil || s.setting("gap") != nil || s.setting("sliding") != nil
}

// MisreadsTotals reports whether next must not continue the state of s. An aggregate does not record the setting "by" in a
// plain count by key, which stays in the state when other totals are added. Such state may therefore pass only between
// aggregates that group by key and have no windows.
func (s Stage) MisreadsTotals(next Stage) bool {
	countsByKey := func(s Stage) bool { return s.by() == metadata.GroupByKey && !s.hasWindows() }
	return s.Plugin == "aggregate" && countsByKey(s) && !countsByKey(next)
}

// Analyze returns the grouping of a derivation's stages. rekeyed says that the source has records outside the partitions
// of their keys. certain is false if Regroups only follows from a module that may change keys.
//
// There is one shuffle, before the first stateful stage. If later stages need other groups, it has a single partition.
func Analyze(stages []Stage, rekeyed bool) (g metadata.Grouping, certain bool) {
	g.By = metadata.GroupByKey
	byKey, known := !rekeyed, rekeyed // the records of a key are in one partition; they are known not to be
	for i, s := range stages {
		if s.Stateful {
			by := s.by()
			if s.ranksGroups() {
				by = ""
			}
			regroups := by != metadata.GroupByKey || !byKey
			certain = certain || by != metadata.GroupByKey || known
			if !g.Stateful {
				if g.Stateful, g.Stage, g.By = true, i, by; s.Plugin == "join" {
					g.By, g.KeyValues = metadata.GroupByInputs, s.KeyValues
				}
			} else if regroups {
				g.By = ""
			}
			g.Regroups, byKey, known = g.Regroups || regroups, true, false
		}
		if s.Plugin != "aggregate" && s.Plugin != "join" && !s.keepsKeys() { // the key of their outputs is the group
			byKey, known = false, known || s.Plugin == "rekey"
		}
	}
	return g, certain
}

// Order returns the grouping of stages that pass rows with new keys to a compacted topic, and false for any others.
// compacted describes the output, and merged is metadata.Grouping.Merged.
func Order(stages []Stage, compacted, merged bool) (_ metadata.Grouping, ok bool) {
	keyed := 0 // the first stage that gets the new keys
	for i, s := range stages {
		if s.Plugin == "rekey" {
			keyed = i + 1
		}
	}
	g := metadata.Grouping{Stage: len(stages), By: metadata.GroupByKey, Orders: true, Merged: merged}
	routes := slices.IndexFunc(stages[keyed:], func(s Stage) bool { return s.RoutesRows })
	if routes >= 0 && (!compacted || keepAllKeys(stages[keyed+routes:])) { // the output needs the partitions of its own keys
		g.Stage = keyed + routes
	}
	if unique, _ := Analyze(stages, false); unique.Stateful { // one shuffle must serve its groups and the new keys
		g.Stateful, g.Regroups, g.Stage = true, unique.Regroups, min(g.Stage, unique.Stage)
		if g.By = unique.By; !keepAllKeys(stages[g.Stage:]) {
			g.By = ""
		}
	}
	return g, PassesRows(stages) && (keyed > 0 || merged) && (compacted || routes >= 0)
}

func keepAllKeys(stages []Stage) bool {
	return !slices.ContainsFunc(stages, func(s Stage) bool { return !s.keepsKeys() })
}

// PassesRows reports whether no stage makes its results from state. unique only omits records.
func PassesRows(stages []Stage) bool {
	return !slices.ContainsFunc(stages, func(s Stage) bool { return s.Stateful && s.Plugin != "unique" })
}

// KeepsPlaces reports whether a record whose key the stages leave unchanged keeps its partition number, also if they are
// repartitioned. An update that adds unique would otherwise move the keys that another partitioner has placed.
func KeepsPlaces(stages []Stage) bool { return PassesRows(stages) && !Has(stages, "rekey") }

// UsesTime reports whether the results of a stage may depend on stream time.
func UsesTime(stages []Stage) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.Stateful && (s.Plugin != "aggregate" || s.hasWindows()) })
}

// CountsKeys reports whether the first stateful stage other than unique is an aggregate whose groups are the keys of the source.
func CountsKeys(stages []Stage) bool {
	at := slices.IndexFunc(stages, func(s Stage) bool { return s.Stateful && s.Plugin != "unique" })
	return at >= 0 && stages[at].Plugin == "aggregate" && stages[at].by() == metadata.GroupByKey && keepAllKeys(stages[:at])
}

// ComparesKeys reports whether unique gets the keys of the source, and no module of the user keeps state by their bytes.
func ComparesKeys(stages []Stage) bool {
	at := slices.IndexFunc(stages, func(s Stage) bool { return s.Stateful })
	return at >= 0 && stages[at].Plugin == "unique" && keepAllKeys(stages[:at]) &&
		!slices.ContainsFunc(stages, func(s Stage) bool { return s.Stateful && s.Plugin == "" })
}

// GetsSourceKeys reports whether the stage at an index is a unique that gets the keys of the source.
func GetsSourceKeys(stages []Stage, index int) bool {
	return stages[index].Plugin == "unique" && keepAllKeys(stages[:index])
}
