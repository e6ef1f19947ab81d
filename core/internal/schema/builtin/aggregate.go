package builtin

import (
	"encoding/json"
	"slices"
)

// AggregateTooManyTies is the code with which aggregate rejects a record whose tie does not fit in the list of top records.
const AggregateTooManyTies = 5

var plainAggregate = []string{"by", "fields", "size", "advance", "grace", "emit", "late", "late_topic", "on_invalid"}

// IsPlainAggregate reports whether a configuration of aggregate keeps only counts and the totals of "fields", in tumbling,
// hopping or no windows. Each result is then small, and holds no part of a record but its numbers.
func IsPlainAggregate(config []byte) bool {
	var settings map[string]json.RawMessage
	_ = json.Unmarshal(config, &settings) // the plugin refuses a wrong configuration
	for name := range settings {
		if !slices.Contains(plainAggregate, name) {
			return false
		}
	}
	return true
}
