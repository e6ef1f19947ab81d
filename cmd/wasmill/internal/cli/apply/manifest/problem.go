package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Position is a place in a file. Line is 0 for the whole file.
type Position struct {
	File string `json:"file"`
	Line int    `json:"line,omitempty"`
}

func (p Position) String() string {
	if p.Line == 0 {
		return p.File
	}
	return fmt.Sprintf("%s:%d", p.File, p.Line)
}

// Problem is a fault in a manifest.
type Problem struct {
	Position
	Message string `json:"message"`
}

func (p Problem) String() string { return strings.TrimPrefix(p.Position.String()+": "+p.Message, ": ") }

// Problems collects faults, so that one run reports all of them.
type Problems []Problem

// Add appends a problem.
func (p *Problems) Add(at Position, format string, args ...any) {
	*p = append(*p, Problem{at, fmt.Sprintf(format, args...)})
}

// Sorted returns the distinct problems by file and line.
func (p Problems) Sorted() Problems {
	return slices.Compact(slices.SortedFunc(slices.Values(p), func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Message, b.Message))
	}))
}

// Suggest returns "; did you mean X?" for the candidate that is most similar to a name, or "" if none is similar.
func Suggest(name string, candidates []string) string {
	const maxNameBytes = 255
	if len(name) > maxNameBytes {
		return ""
	}
	best, limit := "", 2+len(name)/4
	for _, c := range candidates {
		if max(len(c)-len(name), len(name)-len(c)) >= limit {
			continue
		}
		if d := editDistance(strings.ToLower(name), strings.ToLower(c)); d < limit && d < len(c) {
			best, limit = c, d
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf("; did you mean %q?", best)
}

// editDistance is the Levenshtein distance.
func editDistance(a, b string) int {
	previous, row := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range previous {
		previous[j] = j
	}
	for i := range len(a) {
		row[0] = i + 1
		for j := range len(b) {
			row[j+1] = min(row[j], previous[j+1], previous[j]) + 1
			if a[i] == b[j] {
				row[j+1] = previous[j]
			}
		}
		previous, row = row, previous
	}
	return previous[len(b)]
}
