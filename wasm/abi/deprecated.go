package abi

// OrDefault is the former name of WithDefaults.
//
// Deprecated: Use WithDefaults.
func (l Limits) OrDefault() Limits { return l.WithDefaults() }

// ValidTopic reports whether name is a valid topic name.
//
// Deprecated: Use NameFault.
func ValidTopic(name []byte) bool { return NameFault(name) == "" }
