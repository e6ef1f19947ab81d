package builtin

import (
	"slices"

	"github.com/wasmill/wasmill/core/schema"
)

func project(t *Traits, s settings) {
	t.Role, t.Value.Separator = Conceals|AddsFields, s.text("flatten")
	t.read(parsePaths(texts(s["fields"], true)))
	t.selects(s, "fields")
	if s["fields"] != nil {
		t.Value.Moves = chosen(nil, s)
	}
}

// chosen returns the moves into the object at a path for "fields": a map of names to paths, or a list of paths that
// are named by their last keys.
func chosen(object []string, s settings) (moves []schema.Move) {
	names := s.object("fields")
	for _, name := range texts(s["fields"], false) {
		text := name
		if names != nil {
			text = names.text(name)
		}
		path, err := schema.ParsePath(text)
		if err != nil {
			continue
		}
		if names == nil {
			usual := path.Readings[len(path.Readings)-1]
			name = usual[len(usual)-1]
		}
		moves = append(moves, schema.Move{To: slices.Concat(object, []string{name}), From: path.Readings})
	}
	return moves
}
