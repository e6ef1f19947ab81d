package builtin

import (
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/schema"
)

func rename(t *Traits, s settings) {
	t.Role, t.Value.Moves = Reshapes|AddsFields, append(t.Value.Moves, renamed(s.object("fields"))...)
	t.read(s.paths("fields"))
}

// renamed returns the moves of rename, whose paths all refer to the input.
func renamed(fields map[string]any) (moves []schema.Move) {
	type renaming struct {
		keys []string
		name string
	}
	var all []renaming
	for _, text := range slices.Sorted(maps.Keys(fields)) {
		path, _ := schema.ParsePath(text)
		name, _ := fields[text].(string)
		for _, keys := range path.Readings {
			all = append(all, renaming{keys, name})
		}
	}
	nameOf := func(keys []string) (string, bool) {
		if at := slices.IndexFunc(all, func(r renaming) bool { return slices.Equal(r.keys, keys) }); at >= 0 {
			return all[at].name, true
		}
		return keys[len(keys)-1], false
	}
	for _, r := range all {
		last := len(r.keys) - 1
		parent := make([]string, last)
		for i := range parent {
			parent[i], _ = nameOf(r.keys[:i+1])
		}
		to := slices.Concat(parent, []string{r.name})
		moves = append(moves, schema.Move{To: to, From: [][]string{r.keys}}, schema.Move{To: slices.Concat(parent, r.keys[last:])})
		// A value that lacks the field may have another of the new name.
		sibling := slices.Concat(r.keys[:last], []string{r.name})
		if _, moved := nameOf(sibling); !moved {
			moves = append(moves, schema.Move{To: to, From: [][]string{sibling}})
		}
	}
	return moves
}
