package shuffle

import (
	"regexp"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// Stage is what Analyze needs to know of a stage.
type Stage struct {
	*builtin.Traits
	Stateful  bool
	KeepsKeys bool // see metadata.Stage
	GetsRows  bool // see metadata.Stage
	KeyValues bool // see builtin.ComparesKeyValues
	// RoutesRows is set if the stage routes to a compacted topic. Only Order needs it.
	RoutesRows bool
}

// Has reports whether a stage has any of some roles.
func Has(stages []Stage, roles builtin.Role) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.Is(roles) })
}

func (s Stage) keepsKeys() bool { return s.KeepsKeys || !s.ChangesKeys }

// computes reports whether the stage may make its results from state.
func (s Stage) computes() bool { return s.Stateful && !s.Is(builtin.Deduplicates) }

var dollarPath = regexp.MustCompile(`^\$(\.[\w-]+)+$`)

// by returns the Shuffle.By that brings the groups of a stateful stage together. Other modules than the built-in ones
// are taken to keep their state by key.
func (s Stage) by() string {
	if dollarPath.MatchString(s.GroupBy) {
		return "value" + s.GroupBy[1:]
	}
	if _, err := NewSelector(s.GroupBy); err != nil {
		return ""
	}
	return s.GroupBy
}

// MisreadsTotals reports whether next must not continue the state of s. An aggregate does not record the setting "by" in a
// plain count by key, which stays in the state when other totals are added. Such state may therefore pass only between
// aggregates that group by key and have no windows.
func (s Stage) MisreadsTotals(next Stage) bool {
	countsByKey := func(s Stage) bool { return s.by() == metadata.GroupByKey && !s.Windows }
	return s.Is(builtin.Aggregates) && countsByKey(s) && !countsByKey(next)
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
			if s.RanksGroups {
				by = ""
			}
			regroups := by != metadata.GroupByKey || !byKey
			certain = certain || by != metadata.GroupByKey || known
			if !g.Stateful {
				if g.Stateful, g.Stage, g.By = true, i, by; s.Is(builtin.Joins) {
					g.By, g.KeyValues = metadata.GroupByInputs, s.KeyValues
				}
			} else if regroups {
				g.By = ""
			}
			g.Regroups, byKey, known = g.Regroups || regroups, true, false
		}
		if s.GetsRows && !KeepKeys(stages[i:]) { // one partition decides between the groups that get the same key
			g.By, g.Regroups, certain = "", true, true
		}
		if !s.Is(builtin.EmitsState) && !s.keepsKeys() { // the key of their outputs is the group
			byKey, known = false, known || s.Is(builtin.SetsKeys)
		}
	}
	return g, certain
}

// Order returns the grouping of stages that pass rows with new keys to a compacted topic, and false for any others.
// compacted describes the output, and merged is metadata.Grouping.Merged.
func Order(stages []Stage, compacted, merged bool) (_ metadata.Grouping, ok bool) {
	keyed := 0 // the first stage that gets the new keys
	for i, s := range stages {
		if s.Is(builtin.SetsKeys) {
			keyed = i + 1
		}
	}
	g := metadata.Grouping{Stage: len(stages), By: metadata.GroupByKey, Orders: true, Merged: merged}
	routes := slices.IndexFunc(stages[keyed:], func(s Stage) bool { return s.RoutesRows })
	if routes >= 0 && (!compacted || KeepKeys(stages[keyed+routes:])) { // the output needs the partitions of its own keys
		g.Stage = keyed + routes
	}
	if unique, _ := Analyze(stages, false); unique.Stateful { // one shuffle must serve its groups and the new keys
		g.Stateful, g.Regroups, g.Stage = true, unique.Regroups, min(g.Stage, unique.Stage)
		if g.By = unique.By; !KeepKeys(stages[g.Stage:]) {
			g.By = ""
		}
	}
	return g, PassesRows(stages) && (keyed > 0 || merged) && (compacted || routes >= 0)
}

// KeepKeys reports whether each result of the stages has the key of their input.
func KeepKeys(stages []Stage) bool {
	return !slices.ContainsFunc(stages, func(s Stage) bool { return !s.keepsKeys() })
}

// PassesRows reports whether no stage makes its results from state. unique only omits records.
func PassesRows(stages []Stage) bool {
	return !slices.ContainsFunc(stages, Stage.computes)
}

// KeepsPlaces reports whether a record whose key the stages leave unchanged keeps its partition number, also if they are
// repartitioned. An update that adds unique would otherwise move the keys that another partitioner has placed.
func KeepsPlaces(stages []Stage) bool { return PassesRows(stages) && !Has(stages, builtin.SetsKeys) }

// UsesTime reports whether the results of a stage may depend on stream time.
func UsesTime(stages []Stage) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.Stateful && (!s.Is(builtin.Aggregates) || s.Windows) })
}

// CountsKeys reports whether the first stateful stage other than unique is an aggregate whose groups are the keys of the source.
func CountsKeys(stages []Stage) bool {
	at := slices.IndexFunc(stages, Stage.computes)
	return at >= 0 && stages[at].Is(builtin.Aggregates) && stages[at].by() == metadata.GroupByKey && KeepKeys(stages[:at])
}

// ComparesKeys reports whether unique gets the keys of the source, and no module of the user keeps state by their bytes.
func ComparesKeys(stages []Stage) bool {
	at := slices.IndexFunc(stages, func(s Stage) bool { return s.Stateful })
	return at >= 0 && stages[at].Is(builtin.Deduplicates) && KeepKeys(stages[:at]) &&
		!slices.ContainsFunc(stages, func(s Stage) bool { return s.Stateful && s.Is(builtin.Unknown) })
}

// GetsSourceKeys reports whether the stage at an index is a unique that gets the keys of the source.
func GetsSourceKeys(stages []Stage, index int) bool {
	return stages[index].Is(builtin.Deduplicates) && KeepKeys(stages[:index])
}
