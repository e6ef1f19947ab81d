//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// validate accepts most values by single-pass rules and leaves the others to the boon library. These tests compare it
// with boon alone.

// libraryOnly returns an equivalent schema for which validate compiles no rules.
func libraryOnly(s schema) schema {
	s = maps.Clone(s)
	s["$dynamicAnchor"] = "unused"
	return s
}

func validateConfig(t *testing.T, s schema, formats bool) string {
	t.Helper()
	config, err := json.Marshal(schema{"schema": s, "formats": formats})
	if err != nil {
		t.Fatal(err)
	}
	return string(config)
}

func valueRecords(values []string) []record.Record {
	records := make([]record.Record, len(values))
	for i, value := range values {
		records[i].Value = []byte(value)
	}
	return records
}

// verdicts says for each value whether it is kept, or with which code it is rejected.
func verdicts(t *testing.T, config string, values []string) []string {
	t.Helper()
	all := fates(load(t, "validate", config).Run(valueRecords(values)...))
	for i := range all {
		all[i], _, _ = strings.Cut(all[i], ":")
	}
	return all
}

// randomCase combines many schemas as the properties of one, because starting an instance is slow.
func randomCase(seed uint64) (root schema, values []string) {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 25))}
	g.definitions = schema{"a": schema{"items": g.subschema(1)}, "b": schema{"properties": schema{"a": g.subschema(1)}}}
	properties := schema{}
	for i := range 80 {
		name, s := fmt.Sprint("s", i), g.subschema(0)
		properties[name] = s
		for range 60 {
			value := fmt.Sprintf(`%s{%q:%s}%s`, g.space(), name, g.value(s, 0), g.space())
			if g.IntN(6) == 0 {
				value = g.damage(value)
			}
			values = append(values, value)
		}
	}
	draft := []string{
		"https://json-schema.org/draft/2020-12/schema", "http://json-schema.org/draft-07/schema#",
		"https://json-schema.org/draft/2019-09/schema",
	}[seed%3]
	return schema{"$schema": draft, "properties": properties, "$defs": g.definitions}, values
}

func TestValidateAgreesWithLibrary(t *testing.T) {
	seeds, counts := uint64(12), map[string]int{}
	if testing.Short() {
		seeds = 2
	}
	for seed := range seeds {
		s, values := randomCase(seed)
		want := verdicts(t, validateConfig(t, libraryOnly(s), seed%2 == 1), values)
		for i, got := range verdicts(t, validateConfig(t, s, seed%2 == 1), values) {
			if got != want[i] {
				t.Fatalf("seed %d: %q is %s, want %s", seed, values[i], got, want[i])
			}
			counts[got]++
		}
	}
	for _, verdict := range []string{"kept", "rejected 1", "rejected 2"} {
		if counts[verdict] < 400*int(seeds) {
			t.Errorf("too few values are %s: %v", verdict, counts)
		}
	}
}

// Rules that ignore one keyword are a broken variant, which the random cases must expose.
func TestValidateIgnoredKeywordIsCaught(t *testing.T) {
	if testing.Short() {
		t.Skip("starts many instances")
	}
	missed := map[string]bool{}
	for keyword := range strings.FieldsSeq(`type minimum maximum exclusiveMinimum exclusiveMaximum minLength maxLength
		minItems maxItems enum const required items additionalProperties $ref pattern anyOf`) {
		missed[keyword] = true
	}
	for seed := uint64(0); seed < 3 && len(missed) > 0; seed++ {
		s, values := randomCase(seed)
		want := verdicts(t, validateConfig(t, libraryOnly(s), false), values)
		for keyword := range missed {
			broken := strings.ReplaceAll(validateConfig(t, s, false), `"`+keyword+`":`, `"x-`+keyword+`":`)
			for i, got := range verdicts(t, broken, values) {
				if got == "kept" && want[i] != "kept" {
					delete(missed, keyword)
				}
			}
		}
	}
	if len(missed) > 0 {
		t.Errorf("no value depends on %v", missed)
	}
}

func TestValidateAgreesWithLibraryOnSpecialSchemas(t *testing.T) {
	values := append([]string{`{"a":1}`, `{"a":"x"}`, `{"a":{"a":1}}`, `{"a":{"a":"x"}}`, `{"a":[1]}`, `{"a":["x"]}`,
		`{"a":1,"a":"x"}`, `{"a":"x","a":1}`, `{}`, `{} {}`, `[1,]`, `{"a":1,}`, ``}, oddPrimitives...)
	for _, depth := range []int{125, 126, 127, 128} {
		nested := strings.Repeat("[", depth) + strings.Repeat("]", depth)
		values = append(values, nested, `{"a":`+nested+`}`, strings.Repeat(`{"a":`, depth)+"1"+strings.Repeat("}", depth))
	}
	var names, members []string
	for i := range 65 {
		names, members = append(names, fmt.Sprintf(`"%d"`, i)), append(members, fmt.Sprintf(`"%d":0`, i))
	}
	values = append(values, "{"+strings.Join(members[:64], ",")+"}", "{"+strings.Join(members[1:], ",")+"}")
	const draft4, number = `"$schema":"http://json-schema.org/draft-04/schema#"`, `"$defs":{"n":{"type":"number"}}`
	for _, keywords := range []string{
		`"title":"anything"`,
		`"required":[` + strings.Join(names, ",") + `]`,
		`"required":["a"],"additionalProperties":false`,
		`"properties":{"a":{"$ref":"#"}},"type":["object","integer"]`,
		`"properties":{"a":{"$ref":"#/$defs/a"}},"$defs":{"a":{"$ref":"#/$defs/a"}}`,
		`"properties":{"a":{"uniqueItems":true}}`,
		`"$ref":"#/$defs/n",` + number,
		`"$id":"urn:root","properties":{"a":{"$ref":"#/$defs/n","minimum":2}},` + number,
		`"properties":{"a":{"$id":"urn:inner","items":{"$ref":"#/$defs/n"},"$defs":{"n":{"type":"string"}}}},` + number,
		`"properties":{"a":{"$ref":"#/$defs/%6E"}},"$defs":{"n":{"type":"number"},"%6E":true}`,
		draft4 + `,"properties":{"a":{"minimum":1,"exclusiveMinimum":true}}`,
		draft4 + `,"properties":{"a":{"items":[{"type":"string"}],"format":"email"}}`,
		draft4 + `,"properties":{"a":{"format":"email"}}`,
	} {
		want := verdicts(t, `{"schema":{"$dynamicAnchor":"unused",`+keywords+`}}`, values)
		for i, got := range verdicts(t, `{"schema":{`+keywords+`}}`, values) {
			if got != want[i] {
				t.Errorf("%s: %.60q is %s, want %s", keywords, values[i], got, want[i])
			}
		}
	}
}
