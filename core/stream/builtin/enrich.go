package builtin

func enrich(t *Traits, s settings) {
	t.Role, t.ReadsKey = AddsFields, s.byKey()
	t.compare(s.by())
	if field, ok := s["field"].(string); ok {
		t.replace([][]string{{field}})
	}
}
