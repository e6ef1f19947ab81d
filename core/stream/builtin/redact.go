package builtin

import "encoding/json"

// maxReplacementBytes is to a replacement what maxConfigBytes is to a configuration.
const maxReplacementBytes = 64

func redact(t *Traits, s settings) {
	t.Role, t.Detects, t.Output, t.SecretSetting = Redacts, []string{""}, sameFields, "key"
	t.mask(s.paths("remove"), Mask{Removes: true, Erases: true})
	t.mask(s.paths("mask"), Mask{Erases: s["keep_last"] == nil})
	t.mask(s.paths("hash"), Mask{Hashes: true})
	t.replace(readingsOf(t.Paths))
	t.selects(s, "remove", "mask", "hash")
	if replacement, _ := json.Marshal(s["replacement"]); len(replacement) <= maxReplacementBytes && len(t.Masks) == len(t.selection) {
		t.members = maskedMembers(t.Masks)
	}
}

func maskedMembers(masks []Mask) (names []string) {
	for _, m := range masks {
		for _, keys := range m.Readings {
			if m.Removes && len(keys) == 1 { // it also changes the text between the members
				return nil
			}
			names = append(names, keys[0])
		}
	}
	return names
}
