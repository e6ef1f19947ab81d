package builtin

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
)

// settings are a decoded configuration.
type settings map[string]any

func (s settings) object(name string) settings {
	object, _ := s[name].(map[string]any)
	return object
}

func (s settings) text(name string) string {
	text, _ := s[name].(string)
	return text
}

func (s settings) has(name string) bool {
	_, found := s[name]
	return found
}

func (s settings) by() []schema.Path { return rootedPaths(texts(s["by"], false)...) }

func (s settings) byKey() bool { return s["by"] == nil || s["by"] == "key" }

// hasOnly reports whether all settings are among some names.
func (s settings) hasOnly(names ...string) bool { return string(s.without(names...)) == "{}" }

// without returns the configuration without some settings.
func (s settings) without(names ...string) []byte {
	rest := settings{}
	maps.Copy(rest, s)
	maps.DeleteFunc(rest, func(name string, _ any) bool { return slices.Contains(names, name) })
	config, _ := json.Marshal(rest) // it has been read as JSON
	return config
}

// valuesOf returns a text that is equal for equal values of some settings.
func (s settings) valuesOf(names ...string) (text string) {
	for _, name := range names {
		text += fmt.Sprintln(s[name])
	}
	return text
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

// paths returns the fields that a setting names.
func (s settings) paths(name string) []schema.Path { return parsePaths(texts(s[name], false)) }

func parsePaths(texts []string) (all []schema.Path) {
	for _, text := range texts {
		if path, err := schema.ParsePath(text); err == nil {
			all = append(all, path)
		}
	}
	return all
}

// rootedPaths returns the fields in a setting that can also name the key, the whole value or a header.
func rootedPaths(texts ...string) []schema.Path {
	all := parsePaths(slices.DeleteFunc(texts, namesRecordPart))
	for i, path := range all {
		if len(path.Readings) == 2 && path.Readings[0][0] == "value" { // the root is mandatory
			all[i].Readings = slices.CompactFunc([][]string{path.Readings[0][1:], path.Readings[1]}, slices.Equal)
		}
	}
	return all
}

func namesRecordPart(text string) bool {
	return text == "key" || text == "value" || strings.HasPrefix(text, "headers.") || strings.HasPrefix(text, "headers[")
}

func readingsOf(paths []schema.Path) (all [][]string) {
	for _, path := range paths {
		all = append(all, path.Readings...)
	}
	return all
}

var unitMilliseconds = map[string]int64{"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}

// Milliseconds reads a duration of a built-in plugin. It returns 0 for any other text.
func Milliseconds(text string) int64 {
	number := strings.TrimRight(text, "mshd")
	n, _ := strconv.ParseInt(number, 10, 64)
	return n * unitMilliseconds[text[len(number):]]
}

// read notes fields that the stage reads, and returns them.
func (t *Traits) read(paths []schema.Path) []schema.Path {
	for i := range paths {
		paths[i].Use = schema.Read
	}
	t.Paths, t.Fields = append(t.Paths, paths...), append(t.Fields, paths...)
	return paths
}

// compare is read for fields whose unit matters; see schema.Path.Compares.
func (t *Traits) compare(paths []schema.Path) []schema.Path {
	for i := range paths {
		paths[i].Compares = true
	}
	return t.read(paths)
}

// mask notes fields that the stage hides, in the manner of how.
func (t *Traits) mask(paths []schema.Path, how Mask) {
	for _, how.Path = range paths {
		t.Masks = append(t.Masks, how)
	}
	t.Paths, t.Fields = append(t.Paths, paths...), append(t.Fields, paths...)
}

// replace notes that fields keep their places, but get other values.
func (t *Traits) replace(paths [][]string) {
	for _, keys := range paths {
		t.Value.Moves = append(t.Value.Moves, schema.Move{To: keys, From: [][]string{keys}, Replaces: true})
	}
}

// take notes that a part of the value becomes the whole output. With orKeeps, a value without that part stays as it is.
func (t *Traits) take(part [][]string, orKeeps bool) {
	if t.Value.Moves = []schema.Move{{From: part}}; orKeeps {
		t.Value.Moves = append(t.Value.Moves, schema.Stay)
	}
}

// withUnknownFields is the Output of a plugin that can add fields to those that it moves.
func (t *Traits) withUnknownFields(in, _ *schema.FieldTree) *schema.FieldTree {
	return in.Moved(t.Value).Union(schema.UnknownFields())
}

// sameFields is the Output of a plugin that creates no field.
func sameFields(in, _ *schema.FieldTree) *schema.FieldTree { return in }

// selects notes the settings that list fields.
func (t *Traits) selects(s settings, names ...string) {
	t.rest = string(s.without(names...))
	for _, name := range names {
		for _, entry := range texts(s[name], false) {
			t.selection = append(t.selection, fmt.Sprintf("%s %q %v", name, entry, s.object(name)[entry]))
		}
	}
}

// routesTo notes the destinations that some settings name.
func (t *Traits) routesTo(s settings, names ...string) {
	for _, name := range names {
		if topic := s.text(name); topic != "" {
			t.Destinations = append(t.Destinations, topic)
		}
	}
}

// defaultGrace covers the disorder that batching, retries and the clocks of producers cause.
const defaultGrace = "10s"

// emitsState notes what the plugins with a role in EmitsState have in common. It follows the assignment of Role and Windows.
func (t *Traits) emitsState(s settings) {
	t.ChangesKeys, t.Tombstones, t.Grace, t.LateUnset = true, TombstonesDrop, s.text("grace"), (t.Waits() || t.KeepsWindows) && !s.has("late")
	t.StateConfig = s.without("grace", "max_lag", "max_ahead", "max_matches", "late", "late_topic", "on_invalid", "on_missing")
	t.routesTo(s, "late_topic")
	if lag := s.text("max_lag"); t.Waits() && !s.has("grace") {
		if t.SuggestedGrace = defaultGrace; lag != "" && Milliseconds(lag) < Milliseconds(defaultGrace) {
			t.SuggestedGrace = lag
		}
	}
}
