package builtin

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// With a larger configuration or replacement, a record could approach a default limit, and the result would depend on
// how much of the record the module gets.
const maxConfigBytes, maxReplacementBytes = 4 << 10, 64

// Members returns the top-level members of an object to which a module confines itself with a configuration; see
// pipeline.StageSpec.Members. It returns nil unless the module is the filter, redact or route of release 0.4.0 or later, and the
// configuration is understood.
func Members(hash string, config []byte) []string {
	var settings map[string]any
	module := builds()[hash]
	if !module.confined || len(config) > maxConfigBytes || json.Unmarshal(config, &settings) != nil {
		return nil
	}
	var names []string
	switch module.name {
	case "filter":
		names = testedMembers(texts(settings["keep"], false))
	case "route":
		var conditions []string
		routes, _ := settings["routes"].([]any)
		for _, route := range routes {
			route, _ := route.(map[string]any)
			conditions = append(conditions, texts(route["when"], false)...)
		}
		names = testedMembers(conditions)
	case "redact":
		names = redactedMembers(settings, config)
	}
	if slices.ContainsFunc(names, func(name string) bool { return strings.ContainsRune(name, utf8.RuneError) }) {
		return nil // the plugin may decode it differently
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func redactedMembers(settings map[string]any, config []byte) (names []string) {
	if replacement, err := json.Marshal(settings["replacement"]); err != nil || len(replacement) > maxReplacementBytes {
		return nil
	}
	fields, paths := Fields("redact", config), 0
	for _, setting := range pathSettings["redact"] {
		paths += len(texts(settings[setting], false))
	}
	if len(fields) != paths {
		return nil
	}
	for _, f := range fields {
		for _, keys := range f.Readings {
			if f.Setting == "remove" && len(keys) == 1 { // it also changes the text between the members
				return nil
			}
			names = append(names, keys[0])
		}
	}
	return names
}

// testedMembers returns nil if a condition may depend on the whole value, or has a regular expression or a replacement,
// whose cost has no useful bound.
func testedMembers(conditions []string) (names []string) {
	for _, condition := range conditions {
		for _, t := range tokens(condition) {
			if slices.Contains([]string{"matches", "extract", "replace", "replaceRegex"}, t) {
				return nil
			}
			if !isValueOperand(t) {
				continue
			}
			found := firstMember.FindStringSubmatch(t)
			if found == nil {
				return nil
			}
			names = append(names, found[1]+found[2]+found[3])
		}
	}
	return names
}

// firstMember matches an operand whose first key is plain ASCII, or is in quotes and has no escapes.
var firstMember = regexp.MustCompile(`^(?:value|\$)(?:\.([\w$@-]+)|\['([^'\\]*)'\]|\["([^"\\]*)"\])(?:$|[.\[])`)
