// Package builtin recognizes the built-in plugins under any module name, and describes what they do with fields.
package builtin

import (
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/plugins"
)

//go:embed released.txt
var released string

// build is a module of a built-in plugin.
type build struct {
	name string
	// confined says that the module reads no more than Members returns. Builds before release 0.4.0 are not known to.
	confined bool
	// keyValues says that the module compares keys by value. Builds up to release 0.5.0 compare their spellings.
	keyValues bool
	current   bool // this program carries the module
}

// builds has the modules of this and earlier releases by their hashes.
var builds = sync.OnceValue(func() map[string]build {
	byHash, confined, keyValues := map[string]build{}, false, false
	for line := range strings.Lines(released) {
		confined = confined || strings.HasPrefix(line, "# Shared parsing")
		keyValues = keyValues || strings.HasPrefix(line, "# Keys match by value")
		if fields := strings.Fields(line); len(fields) == 2 {
			byHash[fields[0]] = build{fields[1], confined, keyValues, false}
		}
	}
	for _, name := range plugins.Names() {
		if module, err := plugins.Module(name); err == nil {
			byHash[fmt.Sprintf("%x", sha256.Sum256(module))] = build{name, true, true, true}
		}
	}
	return byHash
})

// Name returns the built-in plugin, of this or an earlier release, whose module has a SHA-256. It returns "" for any
// other module.
func Name(hash string) string { return builds()[hash].name }

// Outdated reports whether a module is an earlier, unsigned build of the built-in plugin of its name. versions has the
// SHA-256 of each version, oldest first. An earlier build that was uploaded after the current one is a choice, and not outdated.
func Outdated(name string, versions []string) bool {
	current := func(hash string) bool { return builds()[hash].current && Name(hash) == name }
	return len(versions) > 0 && Name(versions[len(versions)-1]) == name && !slices.ContainsFunc(versions, current)
}

// Field is a path in a configuration.
type Field struct {
	Setting string
	schema.Path
}

// pathSettings lists the settings that name fields of the input value. A dot leads into an object.
var pathSettings = map[string][]string{
	"redact": {"remove", "mask", "hash"}, "pii": {"fields"}, "project": {"fields"}, "rename": {"fields"},
	"cast": {"fields"}, "split": {"field"}, "rekey": {"fields"}, "enrich": {"by"}, "sample": {"by"}, "dedupe": {"by"},
	"unique": {"by"}, "convert": {"columns"}, "lookup": {"key"}, "compute": {"remove"},
	"aggregate": {"by", "fields", "distinct", "first", "last", "rank_by", "subtotals.by", "subtotals.fields", "subtotals.distinct"},
}

// Fields returns the fields of the value that a plugin reads with a configuration, except those in conditions and
// expressions. It skips invalid settings, which the plugin refuses.
func Fields(name string, config []byte) (all []Field) {
	var settings map[string]any
	if json.Unmarshal(config, &settings) != nil || name == "convert" && settings["to"] != "csv" {
		return nil
	}
	if list, ok := settings["key"].([]any); ok && name == "lookup" {
		for _, expression := range texts(list, false) {
			for _, path := range operandPaths("compute", expression) {
				all = append(all, Field{"key", path})
			}
		}
		return all
	}
	for _, setting := range pathSettings[name] {
		rooted := setting == "by" || setting == "rank_by" || name == "lookup" // it can also name the key, the whole value or a header
		for _, text := range texts(settingAt(settings, setting), name == "project" || name == "lookup") {
			if name == "aggregate" {
				text = aggregatedField(setting, text)
			}
			if text == "" || rooted && namesRecordPart(text) {
				continue
			}
			path, err := schema.ParsePath(text)
			if err != nil {
				continue
			}
			if rooted && len(path.Readings) == 2 && path.Readings[0][0] == "value" { // the root is mandatory
				path.Readings[0] = path.Readings[0][1:]
				path.Readings = slices.CompactFunc(path.Readings, slices.Equal)
			}
			all = append(all, Field{setting, path})
		}
	}
	return all
}

func settingAt(settings map[string]any, name string) any {
	if outer, inner, nested := strings.Cut(name, "."); nested {
		settings, _ = settings[outer].(map[string]any)
		name = inner
	}
	return settings[name]
}

// aggregatedField returns the path in a setting of aggregate, or "" if it names the whole value, the timestamp or a total.
func aggregatedField(setting, text string) string {
	switch {
	case setting == "rank_by" && (strings.HasPrefix(text, "value") || strings.HasPrefix(text, "$")):
		if path, found := strings.CutSuffix(text, " asc"); found {
			return path
		}
		return strings.TrimSuffix(text, " desc")
	case setting == "rank_by", text == "value" && slices.Contains([]string{"distinct", "first", "last"}, setting):
		return ""
	}
	return text
}

func namesRecordPart(text string) bool {
	return text == "key" || text == "value" || strings.HasPrefix(text, "headers.") || strings.HasPrefix(text, "headers[")
}

// IgnoresValues reports whether a lookup, with a configuration, gets values only to recognize tombstones.
func IgnoresValues(name string, config []byte) bool {
	var settings map[string]any
	return name == "lookup" && json.Unmarshal(config, &settings) == nil && len(Fields(name, config)) == 0 &&
		len(OperandsOf(settings["key"]).Fields) == 0 && settings["into"] == nil && settings["fields"] == nil
}

// ExpectsRows reports whether a plugin is a lookup that keeps the records with a row. For a deny list, no row is the usual result.
func ExpectsRows(name string, config []byte) bool {
	var s settings
	return name == "lookup" && json.Unmarshal(config, &s) == nil && (s["found"] == nil || s["found"] == "keep")
}

// texts returns a string, the strings of a list, or the keys or values of an object.
func texts(setting any, values bool) (all []string) {
	switch v := setting.(type) {
	case string:
		return []string{v}
	case []any:
		for _, element := range v {
			all = append(all, texts(element, false)...)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if values {
				all = append(all, texts(v[key], false)...)
			} else {
				all = append(all, key)
			}
		}
	}
	return all
}

// HashesKeys reports whether a plugin may replace keys that have personal data with a hash. Without a secret, pii rejects them.
func HashesKeys(name string, config []byte) bool {
	var s settings
	return name == "pii" && json.Unmarshal(config, &s) == nil && (s["keys"] == true || s["keys"] == nil && s["secret"] != nil)
}

// SearchesTextKeys reports whether a plugin searches keys that are text or can be decoded, and passes any others.
func SearchesTextKeys(name string, config []byte) bool {
	var s settings
	_ = json.Unmarshal(config, &s) // the configuration can be absent
	return name == "pii" && s["keys"] == nil
}

// Tombstones returns the setting of that name in a configuration of rekey or compute, or "".
func Tombstones(name string, config []byte) string {
	var settings struct{ Tombstones string }
	if name == "rekey" || name == "compute" {
		_ = json.Unmarshal(config, &settings) // the plugin refuses a wrong configuration
	}
	return settings.Tombstones
}

// KeepsTombstones reports whether a module with a SHA-256 is the rekey of release 0.4.0 or earlier, whose default for the
// setting "tombstones" is "keep".
func KeepsTombstones(hash string) bool {
	return hash == "57044e01fbdb1e030197cb19a3e962da73660d4d75f22bb7cb470816ddce714f" ||
		hash == "bd1c65909ffc91ea8598ac38bd60c72bf3334d7faf0e0fa8bca188948015c9a0"
}
