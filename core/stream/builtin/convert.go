package builtin

import "github.com/wasmill/wasmill/core/schema"

func convert(t *Traits, s settings) {
	t.Role, t.Value.Moves = Converts|Reshapes, nil
	t.Output = func(_, _ *schema.FieldTree) *schema.FieldTree { return schema.UnknownFields() }
	if s["to"] == "csv" {
		t.read(s.paths("columns"))
	}
}
