package builtin

import "github.com/wasmill/wasmill/core/schema"

// joinHotKey is the code with which join rejects a record that has too many partners.
const joinHotKey = 5

func join(t *Traits, s settings) {
	t.Role, t.UsesWholeValue, t.PauseCode = Joins|Reshapes|MayRoute, true, joinHotKey
	t.Span = 2*Milliseconds(s.text("within")) + Milliseconds(s.text("before")) + Milliseconds(s.text("after"))
	t.TimeRule, t.Indivisible = s.valuesOf("within", "before", "after"), s.has("type") && s.text("type") != "inner"
	t.Undescribed = !s.hasOnly(
		"type", "within", "before", "after", "grace", "max_lag", "unique", "late", "late_topic", "max_matches", "on_missing", "on_invalid")
	t.emitsState(s)
}

// ForInput returns the traits for the records of one input of a derivation. key is empty for the record's key.
func (t *Traits) ForInput(topic, key string) *Traits {
	if !t.Is(Joins) {
		return t
	}
	one := *t
	one.Paths, one.Fields, one.Value.Moves = nil, nil, []schema.Move{{To: []string{topic}, From: schema.Stay.From}}
	one.KeyPaths = one.compare(rootedPaths(key))
	one.Copies = []Copy{{From: readingsOf(one.KeyPaths), ToOutside: true}}
	one.Output = func(in, _ *schema.FieldTree) *schema.FieldTree { return in.Moved(one.Value) }
	return &one
}
