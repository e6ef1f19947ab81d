package builtin

func split(t *Traits, s settings) {
	t.Role, t.Output = Splits|Reshapes, t.withUnknownFields
	if fields := t.read(s.paths("field")); len(fields) > 0 && s["keep_parent"] != true {
		t.take(fields[0].Readings, t.KeepsInvalid || s["on_missing"] == "keep")
	}
}
