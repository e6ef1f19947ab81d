package schema

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
)

// Version is a schema in a subject.
type Version struct {
	*Schema
	// Registered and Deleted are in Unix milliseconds. Registered is 0 if it is unknown, and Deleted for a version that is
	// not deleted.
	Registered, Deleted int64
}

func schemasOf(versions []Version) []*Schema {
	all := make([]*Schema, len(versions))
	for i, v := range versions {
		all[i] = v.Schema
	}
	return all
}

// HistoryOf returns the history around the version at an index. A negative index stands for a schema after all versions.
func HistoryOf(versions []Version, at int) History {
	all := schemasOf(versions)
	if at < 0 {
		return History{Before: all}
	}
	return History{Before: all[:at], After: all[at+1:], Versions: versions}
}

// referenceOf returns the index of the version that a stage was written for: the latest one at the time of its
// configuration, or else the first after that. It returns -1 if there is none. Later changes do not affect the result.
func referenceOf(versions []Version, since int64) int {
	if since == 0 {
		since = math.MaxInt64
	}
	found := -1
	for i, v := range versions {
		if (v.Deleted == 0 || v.Deleted > since) && (found < 0 || v.Registered <= since) {
			found = i
		}
	}
	return found
}

// possibleVersions returns the indexes of the versions that plain JSON can have been made from, for a stage that was
// configured at a time. If the age of its version is unknown, it omits the earlier ones, for which the stage has never been checked.
func possibleVersions(versions []Version, since int64) (indexes []int) {
	reference := referenceOf(versions, since)
	for i, v := range versions {
		// The stage may still wait at the records of a newer version, for example when its whole subject is deleted.
		counts := v.Deleted == 0 || i > reference && since != 0 && v.Deleted > since
		if i == reference || counts && (i > reference || v.Registered != 0 || versions[reference].Registered != 0) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// findIn returns the matches of paths in the version at an index.
func findIn(versions []Version, at int, paths []Path) ([]match, error) {
	r := Renames{schema: versions[at].Schema}
	found := r.find(paths, []History{HistoryOf(versions, at)})
	return found, r.err
}

// unitsOf returns the sorted avroType.timeType of the fields of matches.
func unitsOf(matches ...match) (units []string) {
	for _, m := range matches {
		for _, t := range m.field.scalarTypes() {
			if t.isNumber && t.name != "" {
				units = append(units, t.name)
			}
		}
	}
	slices.Sort(units)
	return slices.Compact(units)
}

func (m *match) comparesTime() bool { return m.path.Compares && unitsOf(*m) != nil }

// unitChange says what becomes of a time whose unit a stage does not expect.
type unitChange struct {
	expected []string
	from     string // the field's only unit, if its times are converted to expected[0]
	err      error  // otherwise
}

// compareUnits sets the unitChange of each match whose field has another unit in the version that its stage was written for.
func (r *Renames) compareUnits(matches []match, histories []History) {
	at := slices.IndexFunc(histories, func(h History) bool { return h.Versions != nil })
	if at < 0 {
		return
	}
	versions, own := histories[at].Versions, len(histories[at].Before)
	for i := range matches {
		m := &matches[i]
		reference := referenceOf(versions, m.path.Since)
		if !m.comparesTime() || reference < 0 || reference == own {
			continue
		}
		theirs, err := findIn(versions, reference, []Path{*m.path})
		if err != nil {
			r.err = err
		}
		expected, units := unitsOf(theirs...), unitsOf(*m)
		if expected == nil || !slices.ContainsFunc(units, func(u string) bool { return !slices.Contains(expected, u) }) {
			continue
		}
		m.unit = &unitChange{expected: expected}
		problem := fmt.Sprintf("field %.200q is %s, but was %s when the stage that compares it was configured",
			pathText(m.names()), strings.Join(units, " or "), strings.Join(expected, " or "))
		switch {
		case m.path.Since != 0 && versions[own].Registered > m.path.Since:
			m.unit.err = &RenameError{problem + "; change the stage's configuration, which adopts the new unit"}
		case m.path.Later:
			m.unit.err = &RenameError{problem + "; compare it in a stage with decode=true, before it becomes plain JSON"}
		case len(expected) > 1 || !m.field.isOneNumber() || isTimeOfDay(expected[0]) != isTimeOfDay(units[0]):
			m.unit.err = &RenameError{problem + "; it cannot be converted, so put the stage pass,encode=json in an earlier derivation"}
		default:
			m.unit.from = units[0]
		}
	}
}

func isTimeOfDay(unit string) bool { return strings.HasPrefix(unit, "time-") }

// isOneNumber reports whether a field of a record holds one number of one type, or null.
func (m *member) isOneNumber() bool {
	isArray := func(t *avroType) bool { return t.kind == avroArray }
	return !m.anyKey && len(m.scalarTypes()) == 1 && !isArray(m.avro) && !slices.ContainsFunc(m.avro.branches, isArray)
}

// appendTime appends a time of a unit as the stage expects it.
func (u *unitChange) appendTime(dst []byte, n int64, unit string) ([]byte, error) {
	if u.err != nil && n != 0 && !slices.Contains(u.expected, unit) {
		return dst, u.err
	}
	if u.from == "" {
		return fmt.Append(dst, n), nil
	}
	// A fraction of a day has no exact decimal form. These places keep it apart from any other.
	const places = 18
	text := rescaled(big.NewRat(n, 1), unit, u.expected[0]).FloatString(places)
	return append(dst, strings.TrimSuffix(strings.TrimRight(text, "0"), ".")...), nil
}

func rescaled(n *big.Rat, from, to string) *big.Rat {
	return n.Mul(n, big.NewRat(int64(timeUnits[from]), int64(timeUnits[to])))
}

// restoreTime appends the number at the start of text in the unit that it was converted from, and returns the rest.
func restoreTime(dst, text []byte, shown, own string) (_, rest []byte, err error) {
	const maxBytes = 64
	rest = bytes.TrimLeft(text, "-.0123456789")
	number := text[:len(text)-len(rest)]
	if len(number) == 0 {
		return dst, text, nil
	}
	n, ok := new(big.Rat).SetString(string(number[:min(len(number), maxBytes)]))
	if !ok || len(number) > maxBytes || bytes.IndexAny(rest, "eE") == 0 {
		return nil, nil, errors.New("the stage wrote an invalid time")
	}
	return append(dst, rescaled(n, shown, own).FloatString(0)...), rest, nil
}

// FieldUnits has the time units of a field in one Version. It is an alias, so that the metadata can have an identical type.
type FieldUnits = struct {
	Units      []string `json:"units,omitempty"`
	Registered int64    `json:"registered_ms,omitempty"`
	Deleted    int64    `json:"deleted_ms,omitempty"`
}

// unitHistory returns the units that the compared ones among some paths have in each version, or nil if they never differ.
func unitHistory(versions []Version, sources []Path) ([]FieldUnits, error) {
	sources = slices.DeleteFunc(slices.Clone(sources), func(source Path) bool { return !source.Compares })
	history := make([]FieldUnits, len(versions))
	for at, v := range versions {
		found, err := findIn(versions, at, sources)
		if err != nil {
			return nil, err
		}
		history[at] = FieldUnits{unitsOf(found...), v.Registered, v.Deleted}
	}
	if _, other := differingUnits(history); other == nil {
		return nil, nil
	}
	return history, nil
}

// differingUnits returns the first units in a history, and the first that differ from them, if any.
func differingUnits(history []FieldUnits) (first, other []string) {
	for _, v := range history {
		if first == nil {
			first = v.Units
		} else if v.Units != nil && !slices.Equal(v.Units, first) {
			return first, v.Units
		}
	}
	return first, nil
}

// The remedies for a changed time unit in plain JSON, and in a copy of it.
const (
	deleteVersion = "compare it before it becomes plain JSON, or delete the version whose records are gone and change the stage's configuration"
	takeAsIs      = "once the records with the old unit are gone from this copy, put the stage pass,encode=json before the one that compares it"
)

// plainUnitChange returns the unitChange of a path in plain JSON, which does not show its version, or nil if all possible
// versions agree on the unit.
func plainUnitChange(p *Path, history []FieldUnits, remedy string) *unitChange {
	versions := make([]Version, len(history))
	for i, v := range history {
		versions[i] = Version{Registered: v.Registered, Deleted: v.Deleted}
	}
	var possible []FieldUnits
	for _, at := range possibleVersions(versions, p.Since) {
		possible = append(possible, history[at])
	}
	first, other := differingUnits(possible)
	if other == nil {
		return nil
	}
	return &unitChange{err: &RenameError{fmt.Sprintf("field %.200q is %s in one version and %s in another; %s",
		p.Text, strings.Join(first, " or "), strings.Join(other, " or "), remedy)}}
}

func comparedPath(keys []string) Path {
	return Path{Text: pathText(keys), Readings: [][]string{keys}, Compares: true}
}
