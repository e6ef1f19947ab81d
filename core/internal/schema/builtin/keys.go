package builtin

import (
	"encoding/json"
	"regexp"
	"slices"
)

// ComparesKeyValues reports whether the module with a SHA-256 is a build that takes keys by their values; see package keyvalue.
func ComparesKeyValues(hash string) bool { return builds()[hash].keyValues }

var keyOperand = regexp.MustCompile(`\bkey\b`)

// ReadsKey reports whether a stateless plugin may use the value of a record's key with a configuration. It then needs keys with a
// schema as JSON.
func ReadsKey(name string, config []byte) bool {
	var s settings
	_ = json.Unmarshal(config, &s) // the plugin refuses a wrong configuration
	var expressions []string
	switch name {
	case "enrich", "sample", "dedupe":
		return s["by"] == nil || s["by"] == "key"
	case "lookup":
		list, _ := s["key"].([]any) // the table decodes a whole key
		expressions = texts(list, false)
	default:
		expressions = Conditions(name, config)
	}
	return slices.ContainsFunc(expressions, keyOperand.MatchString)
}
