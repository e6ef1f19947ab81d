//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// schema is a JSON Schema object. Its subschemas are schemas or booleans, and its other values are JSON texts.
type schema = map[string]any

// Texts near the boundaries of the keywords and of the JSON grammar.
var (
	propertyNames = []string{"a", "b", "é", "", "a/b", "~0", "%41", "a b", `q"`, "$ref", "long-name-1", "long-name-2"}
	validNumbers  = strings.Fields(`0 -0 1 2 3 -1 1.0 2.5 0.1 0.3 1e0 25e-1 1E+2 1e-400 0.30000000000000004
		2.0000000000000001 9007199254740992 9007199254740993 18446744073709551615 18446744073709551616
		-9223372036854775809 1.7976931348623157e308`)
	validStrings = []string{
		`""`, `"a"`, `"\u0061"`, `"ab"`, `"abc"`, `"é"`, `"\u00E9"`, `"éé"`, `"😀"`, `"\ud83d\ude00"`, `"\n"`, `"\\n"`,
		`"\/\"\b"`, `"1"`, `"2026-01-31"`, "\"\x7f\"", `"` + strings.Repeat("x", 70) + `é\t"`,
	}
	validPrimitives = slices.Concat(validNumbers, validStrings, []string{"true", "false", "null"})
	oddPrimitives   = append(strings.Fields(`01 -01 - 1. .5 1.e1 1e 1e+ +1 1e309 -1e999 1.5.5 0x1 tru nul True NaN
		"\ud83d" "\ude00" "\ud83d\u0061" "\ud83dx" "\ude00\ud83d" "\u12" "\u+123" "\x" "\`),
		"\"\xff\"", "\"\xc3\"", "\"\xc0\x80\"", "\"\xed\xa0\x80\"", "\"é\\n\x80\"", "\"\xf4\x90\x80\x80\"", "\"\x1f\"",
		"\"é\n\"", "\f1", "\ufeff1", strings.Repeat("9", 300), strings.Repeat("9", 309), "0."+strings.Repeat("3", 400))
)

// generator makes random schemas, and values that nearly satisfy them.
type generator struct {
	*rand.Rand
	definitions schema
}

func oneOf[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

func (g generator) subschema(depth int) any {
	switch g.IntN(16) {
	case 0:
		return g.IntN(3) > 0
	case 1:
		return schema{"$ref": "#/$defs/" + oneOf(g, "a", "b")}
	}
	s := schema{}
	for range 1 + g.IntN(3) {
		g.addConstraint(s)
	}
	if depth < 3 {
		g.addSubschemas(s, depth+1)
	}
	return s
}

func (g generator) addConstraint(s schema) {
	raw := func(from []string) json.RawMessage { return json.RawMessage(oneOf(g, from...)) }
	types := []string{"null", "boolean", "integer", "number", "string", "array", "object"}
	switch g.IntN(12) {
	case 0:
		s["type"] = oneOf[any](g, oneOf(g, types...), types[g.IntN(3):3+g.IntN(5)])
	case 1, 2:
		s[oneOf(g, "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum")] = raw(validNumbers)
	case 3, 4:
		s[oneOf(g, "minLength", "maxLength", "minItems", "maxItems")] = g.IntN(4)
	case 5:
		s["enum"] = []any{raw(validNumbers), raw(validStrings), raw([]string{"null", "true", "[]"})}
	case 6:
		s["const"] = raw(validPrimitives)
	case 7, 8:
		first := g.IntN(len(propertyNames) - 1)
		s["required"] = propertyNames[first : first+1+g.IntN(2)]
	case 9:
		maps.Copy(s, oneOf(g, schema{"pattern": "^a"}, schema{"format": "date"}, schema{"multipleOf": 0.1},
			schema{"uniqueItems": true}, schema{"maxProperties": 1}, schema{"$ref": "#/$defs/a"},
			schema{"patternProperties": schema{"^a": false}}, schema{"unevaluatedProperties": false}))
	default:
		s[oneOf(g, "title", "x-note")] = "text"
	}
}

func (g generator) addSubschemas(s schema, depth int) {
	switch g.IntN(8) {
	case 0, 1, 2:
		properties := schema{}
		for range oneOf(g, 1, 2, 3, 24/depth/depth) {
			properties[oneOf(g, propertyNames...)] = g.subschema(depth)
		}
		s["properties"] = properties
		if g.IntN(2) == 0 {
			s["additionalProperties"] = oneOf(g, false, g.subschema(depth))
		}
	case 3, 4:
		s["items"] = g.subschema(depth)
	case 5:
		s[oneOf(g, "anyOf", "oneOf", "allOf", "prefixItems")] = []any{g.subschema(depth), g.subschema(depth)}
	}
}

func (g generator) space() string { return oneOf(g, "", "", "", "", " ", "\r\n\t") }

func (g generator) value(subschema any, depth int) string {
	s, _ := subschema.(schema)
	if target, ok := s["$ref"].(string); ok {
		s, _ = g.definitions[strings.TrimPrefix(target, "#/$defs/")].(schema)
	}
	var items []string
	switch n := g.IntN(40); {
	case n == 0:
		return oneOf(g, oddPrimitives...)
	case depth < 5 && (n < 4 || n < 32 && (s["properties"] != nil || s["required"] != nil)):
		return "{" + strings.Join(g.members(s, depth+1), ",") + g.space() + "}"
	case depth < 5 && (n < 8 || n < 32 && s["items"] != nil):
		for range g.IntN(4) {
			items = append(items, g.space()+g.value(s["items"], depth+1)+g.space())
		}
		return "[" + strings.Join(items, ",") + g.space() + "]"
	}
	for _, keyword := range []string{"const", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"} {
		if text, ok := s[keyword].(json.RawMessage); ok && g.IntN(3) == 0 {
			return string(text)
		}
	}
	return oneOf(g, validPrimitives...)
}

// members may repeat a name, and may spell it with escapes.
func (g generator) members(s schema, depth int) (members []string) {
	properties, _ := s["properties"].(schema)
	required, _ := s["required"].([]string)
	names := slices.Clone(required)
	for range g.IntN(3) {
		names = append(names, oneOf(g, append(slices.Sorted(maps.Keys(properties)), oneOf(g, propertyNames...))...))
	}
	for _, name := range names {
		subschema, ok := properties[name]
		if !ok {
			subschema = s["additionalProperties"]
		}
		key := quoted(name)
		if g.IntN(5) == 0 {
			key = strings.NewReplacer("a", `\u0061`, "é", `\u00e9`).Replace(key)
		}
		if g.IntN(12) > 0 {
			members = append(members, fmt.Sprint(g.space(), key, g.space(), ":", g.space(), g.value(subschema, depth)))
		}
	}
	return members
}

// damage replaces, inserts or removes a byte.
func (g generator) damage(text string) string {
	at := g.IntN(len(text) + 1)
	rest := text[min(at+g.IntN(2), len(text)):]
	return text[:at] + oneOf(g, "", "", `"`, `\`, "{", "}", "[", "]", ":", ",", "0", ".", "e", " ", "\x00", "\x80") + rest
}
