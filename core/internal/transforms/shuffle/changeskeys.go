package shuffle

// MayChangeKeys reports whether a stage can give a record another key.
func MayChangeKeys(s Stage) bool { return !s.keepsKeys() }
