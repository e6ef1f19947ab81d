package builtin

import (
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/schema"
)

func validate(t *Traits, s settings) { t.Role, t.Paths = Filters, propertyPaths(nil, s["schema"]) }

// propertyPaths returns the properties that a JSON Schema lists within the object at a path, without following $ref.
func propertyPaths(object []string, subschema any) (paths []schema.Path) {
	s, ok := subschema.(map[string]any)
	if !ok {
		return nil
	}
	properties := settings(s).object("properties")
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		keys := slices.Concat(object, []string{name})
		paths = append(append(paths, schema.Path{Readings: [][]string{keys}, Use: schema.Read}), propertyPaths(keys, properties[name])...)
	}
	parts := []any{s["items"], s["if"], s["then"], s["else"], s["not"]}
	for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
		list, _ := s[keyword].([]any)
		parts = append(parts, list...)
	}
	for _, part := range parts {
		paths = append(paths, propertyPaths(object, part)...)
	}
	return paths
}
