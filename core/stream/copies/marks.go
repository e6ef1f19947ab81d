package copies

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/schema"
)

// Beyond these limits, the field counts as anywhere in the value. They end the search in a cycle that nests the field.
const maxPaths, maxDepth = 64, 32

// anywhere is the path of the whole value.
var anywhere = [][]string{{}}

// marks says where a set of records can have the field. It is immutable. The zero value means nowhere.
type marks struct {
	paths    [][]string        // in the value, sorted; each includes all that is within it
	outside  bool              // in the key, a header or the timestamp
	certain  bool              // known stages alone have brought it here
	warnings []api.CopyWarning // why tombstones may not follow the records; sorted
}

func (m marks) empty() bool { return len(m.paths) == 0 && !m.outside }

func (m marks) equal(other marks) bool {
	return m.outside == other.outside && m.certain == other.certain && slices.Equal(m.warnings, other.warnings) &&
		slices.EqualFunc(m.paths, other.paths, slices.Equal)
}

// at returns the marks with other paths.
func (m marks) at(paths [][]string) marks {
	m.paths = nil
	for _, path := range slices.SortedFunc(slices.Values(paths), slices.Compare) {
		if len(m.paths) == 0 || !within(path, m.paths[len(m.paths)-1]) {
			m.paths = append(m.paths, path)
		}
	}
	if len(m.paths) > maxPaths || slices.ContainsFunc(m.paths, func(p []string) bool { return len(p) > maxDepth }) {
		m.paths = anywhere
	}
	if m.empty() {
		return marks{}
	}
	return m
}

func (m marks) union(other marks) marks {
	m.outside, m.certain = m.outside || other.outside, m.certain || other.certain
	return m.at(slices.Concat(m.paths, other.paths)).warn(other.warnings...)
}

// possible returns the marks for records that may never exist.
func (m marks) possible() marks {
	m.certain = false
	return m
}

// scattered returns the marks after something unknown has happened to the records.
func (m marks) scattered() marks {
	if m.empty() {
		return m
	}
	return marks{paths: anywhere, outside: true, warnings: m.warnings}
}

func (m marks) warn(more ...api.CopyWarning) marks {
	if !m.empty() {
		m.warnings = distinct(slices.Concat(m.warnings, more))
	}
	return m
}

func warning(code, format string, args ...any) api.CopyWarning {
	return api.CopyWarning{Code: code, Detail: fmt.Sprintf(format, args...)}
}

func distinct(warnings []api.CopyWarning) []api.CopyWarning {
	slices.SortFunc(warnings, func(a, b api.CopyWarning) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Detail, b.Detail))
	})
	return slices.Compact(warnings)
}

func within(path, parent []string) bool {
	return len(parent) <= len(path) && slices.Equal(path[:len(parent)], parent)
}

// overlaps reports whether any of some paths leads to the field, to a part of it, or to an object that contains it.
func (m marks) overlaps(paths [][]string) bool {
	return slices.ContainsFunc(paths, func(a []string) bool {
		return slices.ContainsFunc(m.paths, func(b []string) bool { return within(a, b) || within(b, a) })
	})
}

// moved returns the marks in the output of a mapping.
func (m marks) moved(by schema.Mapping) marks {
	if by.Separator != "" && len(m.paths) > 0 { // the members of a marked object get unrelated names
		return m.at(anywhere)
	}
	var targets [][]string
	for _, path := range m.paths {
		for _, move := range by.Moves {
			for _, from := range move.From {
				if within(path, from) {
					targets = append(targets, slices.Concat(move.To, path[len(from):]))
				} else if within(from, path) {
					targets = append(targets, move.To)
				}
			}
		}
	}
	return m.at(slices.DeleteFunc(targets, func(target []string) bool { // a longer move can override the one that led here
		origins, _ := by.Origins([][]string{target})
		return !m.overlaps(origins)
	}))
}
