package builtin

func dedupe(t *Traits, s settings) {
	t.ReadsKey = s.byKey()
	t.compare(s.by())
}
