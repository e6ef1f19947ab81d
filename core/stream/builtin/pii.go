package builtin

// AnyPattern stands in Traits.Detects for the default patterns. The guards of topics store it.
const AnyPattern = "personal data"

// GeneratedSecret names the secret that a cluster generates for the stages of which NeedsSecret is true. They share it, so that a
// key has the same hash in all topics. TestSecret is its value in dry runs and tests.
const GeneratedSecret, TestSecret = "__pii", "the secret of dry runs and tests"

// NeedsSecret reports whether the module with a SHA-256 hashes keys, and lacks its SecretSetting in a configuration. Builds up to
// release 0.5.0 need none.
func NeedsSecret(hash string, config []byte) bool {
	return buildOf(hash).keyValues && Describe(Name(hash), config).lacksSecret
}

// WithSecret returns the traits of a stage that NeedsSecret, once it has one.
func (t Traits) WithSecret() *Traits {
	t.HashesKeys, t.ChangesKeys = true, true
	return &t
}

func pii(t *Traits, s settings) {
	t.Role, t.Detects, t.SearchesKeys = Redacts|Searches, []string{AnyPattern}, s["keys"] == nil
	t.HashesKeys = s["keys"] == true || s["keys"] == nil && s["secret"] != nil
	t.lacksSecret = !s.has("secret") && s["keys"] != false && (s["on_found"] == nil || s["on_found"] == "mask")
	t.ChangesKeys, t.SecretSetting = t.HashesKeys, "secret"
	t.mask(s.paths("fields"), Mask{})
	if list, ok := s["detect"].([]any); ok {
		t.Detects = texts(list, false)
	}
}
