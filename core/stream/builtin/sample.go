package builtin

func sample(t *Traits, s settings) {
	t.Role, t.ReadsKey = Filters|OnlyFilters, s.byKey()
	t.compare(s.by())
}
