package builtin

import (
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/schema"
)

func compute(t *Traits, s settings) {
	t.Role, t.SetsTimestamps, t.IgnoresValues = Conceals|AddsFields, s["timestamp"] != nil, true
	t.TimeRule = s.valuesOf("timestamp")
	t.Undescribed = !s.hasOnly("set", "remove", "value", "key", "headers", "timestamp", "max_ahead", "tombstones", "on_missing", "on_invalid")
	if t.passesMembers = s["value"] == nil; !t.Undescribed {
		t.needs = operandMembers(tokensOf(s, "key", "headers", "timestamp", "set", "value"))
	}
	t.Fields = s.paths("remove")
	if t.ChangesKeys = s["key"] != nil; t.ChangesKeys {
		t.Role |= SetsKeys
	}
	for _, setting := range []string{"key", "headers", "timestamp"} {
		for _, text := range texts(s[setting], true) {
			t.evaluate(tokens, text)
		}
		operands := operandsOf(s[setting])
		t.Copies = append(t.Copies, Copy{From: operands.From, ToOutside: true})
		if setting == "key" {
			t.KeyPaths, t.KeyFromRow = t.Paths, slices.ContainsFunc(texts(s["key"], false), readsMoreThanKey)
		}
	}
	members := s.object("set")
	switch value := s["value"].(type) {
	case nil:
	case map[string]any:
		t.Value.Moves, members = nil, value
	default:
		t.Value.Moves = nil
		t.place(nil, s.text("value"))
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		t.place([]string{name}, members.text(name)) // a constant that is no string reads nothing
	}
	removed, moves := texts(s["remove"], false), []schema.Move{}
	// The old content of these members must not survive under another name.
	for _, name := range append(texts(s["set"], false), removed...) {
		t.Paths, t.IgnoresValues = append(t.Paths, schema.Path{Text: name, Readings: [][]string{{name}}, Use: schema.Hidden}), false
	}
	for _, name := range removed {
		t.Value.Moves = append(t.Value.Moves, schema.Move{To: []string{name}})
	}
	for _, move := range t.Value.Moves {
		move.Replaces = move.Replaces || move.From == nil && (len(move.To) != 1 || !slices.Contains(removed, move.To[0]))
		moves = append(moves, move)
	}
	t.Output = func(in, _ *schema.FieldTree) *schema.FieldTree { return in.Moved(schema.Mapping{Moves: moves}) }
}

func readsMoreThanKey(expression string) bool {
	return slices.ContainsFunc(tokens(expression), func(t string) bool { return isValueOperand(t) || isOutside(t) && t != "key" })
}

// place notes that the output has the result of an expression at a path.
func (t *Traits) place(to []string, expression string) {
	all, paths := t.evaluate(tokens, expression)
	move, copied := schema.Move{To: to}, operandsOf(expression)
	switch bare := slices.DeleteFunc(slices.Clone(all), func(token string) bool { return token == "(" || token == ")" }); {
	case len(bare) == 1 && len(paths) == 1:
		move.From, paths[0].Compares = paths[0].Readings, false
	case len(bare) == 2 && bare[0] == "json" && isWholeValue(bare[1]):
		move.From = schema.Stay.From
	default: // the result can have the content of any operand, even a whole object
		for _, path := range paths {
			t.Value.Moves = append(t.Value.Moves, schema.Move{To: to, From: path.Readings, Replaces: true})
		}
		if slices.ContainsFunc(bare, isWholeValue) {
			move.From, move.Replaces = schema.Stay.From, true
		}
	}
	if len(all) == 1 && len(copied.From) == 1 && copied.From[0] != nil || slices.Equal(all, []string{"json", "(", "value", ")"}) {
		copied.From = nil // the move describes it exactly
	}
	copied.To = to
	t.Value.Moves, t.Copies = append(t.Value.Moves, move), append(t.Copies, copied)
}

// operandsOf returns the origin of a Copy for an expression, or for a list or map of them.
func operandsOf(setting any) (c Copy) {
	for _, expression := range texts(setting, true) {
		for _, t := range tokens(expression) {
			if !isValueOperand(t) {
				c.FromOutside = c.FromOutside || isOutside(t)
			} else if path, err := schema.ParsePath(t); isWholeValue(t) || err != nil || path.OnlyLiteral != nil {
				c.From = append(c.From, nil)
			} else {
				c.From = append(c.From, path.Readings[len(path.Readings)-1])
			}
		}
	}
	return c
}

func isOutside(token string) bool {
	return namesRecordPart(token) || token == "timestamp" || token == "partition"
}
