package builtin

func route(t *Traits, s settings) {
	t.Role = MayRoute | OnlyRoutes
	all := t.test(tokens, s)
	t.members = testedMembers(all, operandMembers(all))
}
