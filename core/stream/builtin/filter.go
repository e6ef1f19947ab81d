package builtin

// Matcher is the plugin that searches run.
const Matcher = "filter"

func filter(t *Traits, s settings) {
	t.Role = Filters | OnlyFilters
	all := t.test(tokens, s)
	t.needs, t.passesMembers = operandMembers(all), true
	t.members = testedMembers(all, t.needs)
}
