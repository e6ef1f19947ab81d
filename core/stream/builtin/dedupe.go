package builtin

func dedupe(t *Traits, s settings) {
	t.ReadsKey, t.Sequential = s.byKey(), true
	t.compare(s.by())
}
