package schema

import (
	"slices"
	"strings"
)

// Mapping says which part of a stage's input each part of its output comes from. The zero value describes an output
// that has nothing of the input.
type Mapping struct {
	// Moves apply to the paths that begin with their To. Of those that match a path, only the longest count.
	Moves []Move
	// Separator, if set, joins the keys of nested input objects into one key of the output.
	Separator string
	// Guessed is set for a module whose behavior is unknown. Its fields are assumed to stay in place.
	Guessed bool
	// Interprets is set if the module converts dates, times and decimals according to their types.
	Interprets bool
}

// Move places a part of the input in the output. No keys stand for the whole value.
type Move struct {
	To []string
	// From has the readings of the input's path. It is empty if the output at To does not come from the input.
	From [][]string
	// Replaces is set if the field gets another value, to which its type does not apply.
	Replaces bool
}

// Stay is the Move of a value that stays in place.
var Stay = Move{From: [][]string{{}}}

func hasPrefix(keys, prefix []string) bool {
	return len(prefix) <= len(keys) && slices.Equal(prefix, keys[:len(prefix)])
}

// origins returns the moves that lead to a path of the output, each with the whole path in From.
func (m *Mapping) origins(keys []string) (found []Move) {
	if m.Separator != "" && len(keys) > 0 {
		flat := Move{To: keys}
		for _, nested := range unflatten(keys[0], m.Separator) {
			flat.From = append(flat.From, append(nested, keys[1:]...))
		}
		return []Move{flat}
	}
	longest := 0
	for _, move := range m.Moves {
		if !hasPrefix(keys, move.To) || len(move.To) < longest {
			continue
		}
		if len(move.To) > longest {
			longest, found = len(move.To), nil
		}
		whole := Move{To: keys, Replaces: move.Replaces}
		for _, from := range move.From {
			whole.From = append(whole.From, slices.Concat(from, keys[longest:]))
		}
		found = append(found, whole)
	}
	return found
}

// Origins returns the paths of the input from which some paths of the output can come, and whether a value is replaced.
func (m *Mapping) Origins(paths [][]string) (from [][]string, replaced bool) {
	for _, keys := range paths {
		for _, move := range m.origins(keys) {
			from, replaced = append(from, move.From...), replaced || move.Replaces
		}
	}
	return distinct(from), replaced
}

// unflatten returns the sequences of keys that a separator joins into a name. The keys can contain the separator too.
func unflatten(name, separator string) (all [][]string) {
	const maxChoices = 10 // any further separator divides
	parts := strings.Split(name, separator)
	for joined := range 1 << min(len(parts)-1, maxChoices) {
		keys := []string{parts[0]}
		for i, part := range parts[1:] {
			if joined>>i&1 == 1 {
				keys[len(keys)-1] += separator + part
			} else {
				keys = append(keys, part)
			}
		}
		all = append(all, keys)
	}
	return all
}

// divides reports whether the members of the output at a path can have unrelated origins.
func (m *Mapping) divides(keys []string) bool {
	return m.Separator != "" && len(keys) == 0 ||
		slices.ContainsFunc(m.Moves, func(move Move) bool { return len(move.To) > len(keys) && hasPrefix(move.To, keys) })
}

// Sources returns the paths of the input that paths of the output come from.
func (m *Mapping) Sources(paths []Path) (sources []Path) {
	for _, p := range paths {
		if m.Guessed && p.Use == Read { // the module's code may need the field under its own name
			continue
		}
		p.Unplaced, p.Compares = p.Unplaced || m.Guessed, p.Compares && !m.Interprets
		// Only one reading of a path has to be in a schema, but a redaction must cover every origin.
		var origins [][][]string
		for _, keys := range p.Readings {
			for i, move := range m.origins(keys) {
				if p.Use != Hidden {
					i = 0
				}
				if i == len(origins) {
					origins = append(origins, nil)
				}
				origins[i] = append(origins[i], move.From...)
			}
		}
		for _, readings := range origins {
			source := p
			source.Readings = slices.DeleteFunc(distinct(readings), func(keys []string) bool { return len(keys) == 0 })
			if len(source.Readings) > 0 {
				sources = append(sources, source)
			}
		}
	}
	return sources
}

// RowSources is Sources for the mapping of a table's row. If an unknown module can have put the row anywhere, each end of
// a redacted path counts.
func (m *Mapping) RowSources(paths []Path) []Path {
	sources := m.Sources(paths)
	for _, p := range paths {
		if p.Use != Hidden || !m.Guessed && (!p.Unplaced || m.Moves == nil) {
			continue
		}
		for _, keys := range p.Readings {
			for from := range keys {
				end := p
				end.Readings = [][]string{keys[from:]}
				sources = append(sources, end)
			}
		}
	}
	return sources
}

func distinct(paths [][]string) [][]string {
	slices.SortFunc(paths, slices.Compare)
	return slices.CompactFunc(paths, slices.Equal)
}

// Route is the mappings of successive stages.
type Route []Mapping

// Sources returns the paths in the input of the first stage that paths in the output of the last come from.
func (r Route) Sources(paths []Path) []Path {
	for _, m := range slices.Backward(r) {
		paths = m.Sources(paths)
	}
	return paths
}

// trace returns the paths of the input whose values arrive unchanged at a path of the output. divided is set if that
// does not hold for the members of those values.
func (r Route) trace(keys []string) (sources [][]string, divided bool) {
	sources = [][]string{keys}
	for _, m := range slices.Backward(r) {
		var earlier [][]string
		for _, keys := range sources {
			divided = divided || m.divides(keys)
			for _, move := range m.origins(keys) {
				if !move.Replaces {
					earlier = append(earlier, move.From...)
				}
			}
		}
		sources = distinct(earlier)
	}
	return sources, divided
}

// targets returns the paths of the output at which paths of the input can arrive.
func (r Route) targets(paths [][]string) [][]string {
	for _, m := range r {
		var later [][]string
		for _, keys := range paths {
			for nested := 1; m.Separator != "" && nested <= len(keys); nested++ { // flattening ends at an array
				later = append(later, append([]string{strings.Join(keys[:nested], m.Separator)}, keys[nested:]...))
			}
			for _, move := range m.Moves {
				for _, from := range move.From {
					if hasPrefix(keys, from) {
						later = append(later, slices.Concat(move.To, keys[len(from):]))
					}
				}
			}
		}
		paths = distinct(later)
	}
	return paths
}

// Relocates reports whether a part of the input changes its place.
func (m *Mapping) Relocates() bool {
	return m.Separator != "" || slices.ContainsFunc(m.Moves, func(move Move) bool {
		return slices.ContainsFunc(move.From, func(from []string) bool { return !slices.Equal(from, move.To) })
	})
}
