package builtin

func cast(t *Traits, s settings) {
	t.Role, t.Output = Casts|Reshapes, sameFields
	t.replace(readingsOf(t.read(s.paths("fields"))))
}
