package builtin

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/internal/schema"
)

// computeExpressions returns the expressions of the plugin compute. Constants that are not strings read nothing.
func computeExpressions(s settings) (all []string) {
	for _, setting := range []string{"set", "value", "key", "headers", "timestamp"} {
		all = append(all, texts(s[setting], true)...)
	}
	return all
}

// editedMembers returns the top-level members that a setting of compute names.
func editedMembers(setting any) (paths []schema.Path) {
	for _, name := range texts(setting, false) {
		paths = append(paths, schema.Path{Text: name, Readings: [][]string{{name}}, Use: schema.Hidden})
	}
	return paths
}

// EditsValues reports whether compute, with a configuration, changes members of the value.
func EditsValues(name string, config []byte) bool {
	var s settings
	return name == "compute" && json.Unmarshal(config, &s) == nil && len(editedMembers(s["set"]))+len(editedMembers(s["remove"])) > 0
}

// compute describes the plugin of that name.
func (p *Plugin) compute(s settings) {
	key := texts(s["key"], false)
	p.SetsKeys, p.SetsTimestamps = s["key"] != nil, s["timestamp"] != nil
	for _, text := range key {
		p.KeyPaths = append(p.KeyPaths, operandPaths("compute", text)...)
		p.KeyFromRow = p.KeyFromRow || slices.ContainsFunc(tokens(text), func(o string) bool {
			return isValueOperand(o) || namesRecordPart(o) && o != "key" || o == "timestamp" || o == "partition"
		})
	}
	for _, text := range slices.Concat(key, texts(s["headers"], true), texts(s["timestamp"], false)) {
		p.Paths = append(p.Paths, operandPaths("compute", text)...)
	}
	members := s.object("set")
	switch value := s["value"].(type) {
	case nil:
	case map[string]any:
		p.Value.Moves, members = nil, value
	default:
		p.Value.Moves = nil
		p.place(nil, value)
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		p.place([]string{name}, members[name])
	}
	for i := range p.Paths {
		p.Paths[i].Use = schema.Read
	}
	// The old content of these members must not survive under another name.
	removed := editedMembers(s["remove"])
	p.Paths = slices.Concat(p.Paths, editedMembers(s["set"]), removed)
	for _, path := range removed {
		p.Value.Moves = append(p.Value.Moves, schema.Move{To: path.Readings[0]})
	}
}

// place notes that the output has the result of an expression at a path.
func (p *Plugin) place(to []string, expression any) {
	text, _ := expression.(string)
	all, paths := slices.DeleteFunc(tokens(text), func(t string) bool { return t == "(" || t == ")" }), operandPaths("compute", text)
	move := schema.Move{To: to}
	switch {
	case len(all) == 1 && len(paths) == 1:
		move.From, paths[0].Compares = paths[0].Readings, false
	case len(all) == 2 && all[0] == "json" && isWholeValue(all[1]):
		move.From = schema.Stay.From
	default: // the result can have the content of any operand, even a whole object
		for _, path := range paths {
			p.Value.Moves = append(p.Value.Moves, schema.Move{To: to, From: path.Readings, Replaces: true})
		}
		if slices.ContainsFunc(all, isWholeValue) {
			move.From, move.Replaces = schema.Stay.From, true
		}
	}
	p.Paths, p.Value.Moves = append(p.Paths, paths...), append(p.Value.Moves, move)
}
