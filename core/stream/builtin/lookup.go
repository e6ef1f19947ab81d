package builtin

import "github.com/wasmill/wasmill/core/schema"

func lookup(t *Traits, s settings) {
	t.Role, t.UsesWholeValue, t.TextRows = LooksUp|Filters|AddsFields, s["key"] == "value", s["rows"] == "text"
	t.ExpectsRows = s["found"] == nil || s["found"] == "keep"
	t.Output = func(in, rows *schema.FieldTree) *schema.FieldTree { return in.Union(rows.Moved(t.Row)) }
	t.selects(s, "fields")
	if list, ok := s["key"].([]any); ok {
		for _, expression := range texts(list, false) {
			_, paths := t.evaluate(tokens, expression)
			for i := range paths {
				paths[i].Compares = true
			}
		}
		t.Fields, t.needs = t.Paths, operandMembers(tokensOf(s, "key"))
	} else if paths := t.compare(rootedPaths(texts(s["key"], true)...)); !t.UsesWholeValue { // the table decodes a whole key
		t.needs = firstKeys(readingsOf(paths))
	}
	t.passesMembers = true
	t.IgnoresValues = len(t.Paths) == 0 && len(operandsOf(s["key"]).From) == 0 && s["into"] == nil && s["fields"] == nil

	var into []string
	if path, err := schema.ParsePath(s.text("into")); err == nil {
		into = path.Readings[len(path.Readings)-1]
	}
	if t.Row.Moves = chosen(into, s); t.Row.Moves == nil && into != nil {
		t.Row.Moves = []schema.Move{{To: into, From: schema.Stay.From}}
	}
	var copied [][]string
	for _, move := range t.Row.Moves { // the added members replace those of the value
		copied = append(copied, move.From...)
		t.Value.Moves = append(t.Value.Moves, schema.Move{To: move.To[:1]})
		if len(move.From[0]) > 0 {
			t.RowPaths = append(t.RowPaths, schema.Path{Readings: move.From, Use: schema.Read})
		}
	}
	if s["fields"] != nil && len(copied) > 0 || s["fields"] == nil && s["into"] == nil {
		t.rowNeeds = firstKeys(copied)
	}
}
