package builtin

func unique(t *Traits, s settings) {
	t.Role, t.UsesWholeValue = Deduplicates, s["by"] == "value"
	t.IgnoresValues = len(t.compare(s.by())) == 0 && !t.UsesWholeValue
	// Its outputs keep their keys, so the records of a key must stay in order. A tombstone also has to reach the partition of
	// every record with its key.
	if !s.byKey() {
		t.GroupBy = ""
	}
}
