package builtin

func route(t *Traits, s settings) {
	t.Role = MayRoute | OnlyRoutes
	t.members = testedMembers(t.test(tokens, s))
}
