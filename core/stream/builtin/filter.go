package builtin

// Matcher is the plugin that searches run.
const Matcher = "filter"

func filter(t *Traits, s settings) {
	t.Role = Filters | OnlyFilters
	t.members = testedMembers(t.test(tokens, s))
}
