package builtin

func pass(t *Traits, _ settings) { t.Role = Passes }
