package builtin

func unwrap(t *Traits, s settings) {
	t.Role, t.Output, t.ChangesKeys = Reshapes, t.withUnknownFields, s["keys"] != nil && s["keys"] != false
	t.Envelopes, t.Value.Interprets = [][]string{{"payload", "after"}, {"payload"}, {"after"}}, s["logical_types"] == "convert"
	content := [][]string{{"after"}, {"payload", "after"}}
	if t.UnwrapsChanges = s["envelope"] != "connect"; !t.UnwrapsChanges {
		content = [][]string{{"payload"}, {}} // the broker adds the envelope of an Avro value
	}
	t.take(content, t.KeepsInvalid)
	if s["deletes"] == "drop" {
		t.Tombstones = TombstonesDrop
	}
}
