package builtin

func rekey(t *Traits, s settings) {
	t.Role, t.ChangesKeys, t.KeyFromRow = SetsKeys, true, true
	t.KeyPaths = t.compare(s.paths("fields"))
	t.Copies = []Copy{{From: readingsOf(t.KeyPaths), ToOutside: true}}
}

// KeepsTombstones reports whether a module with a SHA-256 is the rekey of release 0.4.0 or earlier, whose default for the
// setting "tombstones" is "keep".
func KeepsTombstones(hash string) bool {
	return hash == "57044e01fbdb1e030197cb19a3e962da73660d4d75f22bb7cb470816ddce714f" ||
		hash == "bd1c65909ffc91ea8598ac38bd60c72bf3334d7faf0e0fa8bca188948015c9a0"
}
