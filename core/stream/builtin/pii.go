package builtin

// AnyPattern stands in Traits.Detects for the default patterns. The guards of topics store it.
const AnyPattern = "personal data"

func pii(t *Traits, s settings) {
	t.Role, t.Detects, t.SearchesKeys = Redacts|Searches, []string{AnyPattern}, s["keys"] == nil
	t.HashesKeys = s["keys"] == true || s["keys"] == nil && s["secret"] != nil // without a secret, it rejects such keys
	t.ChangesKeys, t.SecretSetting = t.HashesKeys, "secret"
	t.mask(s.paths("fields"), Mask{})
	if list, ok := s["detect"].([]any); ok {
		t.Detects = texts(list, false)
	}
}
