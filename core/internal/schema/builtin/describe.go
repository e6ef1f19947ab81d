package builtin

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/internal/schema"
)

// Plugin describes what a module does with fields, given its configuration.
type Plugin struct {
	// Paths are the fields of the value that the configuration names, and RowPaths those of a table's row.
	Paths, RowPaths []schema.Path
	// Value and Row say where the parts of the value and of a row are in the output.
	Value, Row schema.Mapping
	// SetsKeys is set for rekey, and for a compute that replaces keys. KeyPaths are the fields that a key is made from.
	SetsKeys bool
	KeyPaths []schema.Path
	// KeyFromRow says that a new key depends on more than the old one, so the key of a tombstone can be unknown.
	KeyFromRow bool
	// SetsTimestamps is set if the timestamps of the outputs are unrelated to those of the input.
	SetsTimestamps bool
}

// Redactors are the plugins that hide known fields. Concealers may hide any field; "" stands for every module that is not built in.
var Redactors, Concealers = []string{"redact", "pii"}, []string{"", "project", "compute"}

// MayConceal reports whether a plugin, or any other module if name is "", can be used to hide a part of a value.
func MayConceal(name string) bool {
	return slices.Contains(Redactors, name) || slices.Contains(Concealers, name)
}

// Describe returns the description of a built-in plugin, or what is assumed about any other module if name is "". It
// applies to every release of the plugin. It skips invalid settings, which the plugin refuses.
func Describe(name string, config []byte) Plugin {
	p := Plugin{Value: schema.Mapping{Moves: []schema.Move{schema.Stay}}}
	if name == "" {
		p.Value.Guessed, p.Row.Guessed = true, true
		return p
	}
	var s settings
	_ = json.Unmarshal(config, &s)
	if name == "compute" {
		p.compute(s)
		return p
	}
	fields, use := Fields(name, config), schema.Read
	if slices.Contains(Redactors, name) {
		use = schema.Hidden
	}
	for _, f := range fields {
		f.Compares = f.Setting == "by" || name == "rekey" || name == "lookup" || name == "aggregate"
		p.Paths = append(p.Paths, f.Path)
	}
	p.Paths = append(p.Paths, conditionPaths(name, config)...)
	switch name {
	case "redact", "cast":
		p.replace(p.Paths...)
	case "rekey":
		p.SetsKeys, p.KeyPaths, p.KeyFromRow = true, p.Paths, true
	case "enrich":
		if field, ok := s["field"].(string); ok {
			p.replace(schema.Path{Readings: [][]string{{field}}})
		}
	case "validate":
		p.Paths = propertyPaths(nil, s["schema"])
	case "rename":
		p.Value.Moves = append(p.Value.Moves, renamed(s.object("fields"))...)
	case "project":
		if p.Value.Separator, _ = s["flatten"].(string); s["fields"] != nil {
			p.Value.Moves = chosen(nil, s["fields"])
		}
	case "split":
		if len(fields) > 0 && s["keep_parent"] != true {
			p.take(fields[0].Readings, s["on_invalid"] == "keep" || s["on_missing"] == "keep")
		}
	case "unwrap":
		content := [][]string{{"after"}, {"payload", "after"}}
		if s["envelope"] == "connect" {
			content = [][]string{{"payload"}, {}} // the broker adds the envelope of an Avro value
		}
		p.take(content, s["on_invalid"] == "keep")
		p.Value.Interprets = s["logical_types"] == "convert"
	case "lookup":
		p.join(s)
	case "aggregate":
		p.Value.Moves = aggregated(s)
	case "convert":
		p.Value.Moves = nil
	}
	for i := range p.Paths {
		p.Paths[i].Use = use
	}
	return p
}

type settings map[string]any

func (s settings) object(name string) map[string]any {
	object, _ := s[name].(map[string]any)
	return object
}

// replace notes that fields keep their places, but get other values.
func (p *Plugin) replace(paths ...schema.Path) {
	for _, path := range paths {
		for _, keys := range path.Readings {
			p.Value.Moves = append(p.Value.Moves, schema.Move{To: keys, From: [][]string{keys}, Replaces: true})
		}
	}
}

// take notes that a part of the value becomes the whole output. With orKeeps, a value without that part stays as it is.
func (p *Plugin) take(part [][]string, orKeeps bool) {
	if p.Value.Moves = []schema.Move{{From: part}}; orKeeps {
		p.Value.Moves = append(p.Value.Moves, schema.Stay)
	}
}

// aggregated returns the moves of the values that aggregate copies into its results.
func aggregated(s settings) (moves []schema.Move) {
	if s["top_records"] != nil {
		moves = append(moves, schema.Move{To: []string{"top"}, From: schema.Stay.From})
	}
	for _, setting := range []string{"first", "last"} {
		for _, text := range texts(s[setting], false) {
			move := schema.Move{To: []string{setting, text}, From: schema.Stay.From}
			if path, err := schema.ParsePath(text); err == nil && text != "value" {
				move.From = path.Readings
			}
			moves = append(moves, move)
		}
	}
	return moves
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

// chosen returns the moves into the object at a path for "fields": a map of names to paths, or a list of paths that
// are named by their last keys.
func chosen(object []string, setting any) (moves []schema.Move) {
	names, named := setting.(map[string]any)
	keys := slices.Sorted(maps.Keys(names))
	if !named {
		keys = texts(setting, false)
	}
	for _, name := range keys {
		text := name
		if named {
			text, _ = names[name].(string)
		}
		path, err := schema.ParsePath(text)
		if err != nil {
			continue
		}
		if !named {
			usual := path.Readings[len(path.Readings)-1]
			name = usual[len(usual)-1]
		}
		moves = append(moves, schema.Move{To: slices.Concat(object, []string{name}), From: path.Readings})
	}
	return moves
}

// join describes the members that lookup adds. They replace those of the value.
func (p *Plugin) join(s settings) {
	var into []string
	if text, ok := s["into"].(string); ok {
		if path, err := schema.ParsePath(text); err == nil {
			into = path.Readings[len(path.Readings)-1]
		}
	}
	if p.Row.Moves = chosen(into, s["fields"]); p.Row.Moves == nil && into != nil {
		p.Row.Moves = []schema.Move{{To: into, From: schema.Stay.From}}
	}
	for _, move := range p.Row.Moves {
		p.Value.Moves = append(p.Value.Moves, schema.Move{To: move.To[:1]})
		if len(move.From[0]) > 0 {
			p.RowPaths = append(p.RowPaths, schema.Path{Readings: move.From, Use: schema.Read})
		}
	}
}

// propertyPaths returns the properties that a JSON Schema lists within the object at a path, without following $ref.
func propertyPaths(object []string, subschema any) (paths []schema.Path) {
	s, ok := subschema.(map[string]any)
	if !ok {
		return nil
	}
	properties := settings(s).object("properties")
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		keys := slices.Concat(object, []string{name})
		paths = append(append(paths, schema.Path{Readings: [][]string{keys}}), propertyPaths(keys, properties[name])...)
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
