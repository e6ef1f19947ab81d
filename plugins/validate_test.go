//go:build !race

package plugins_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestValidate(t *testing.T) {
	becomes(t, load(t, "validate", `{"schema":{"type":"object","required":["id"],"properties":{
		"id":{"type":"integer","minimum":1},"mail":{"type":"string","pattern":"^[^@]+@[^@]+$"},"items":{"type":"array","items":{"$ref":"#/$defs/item"}}},
		"$defs":{"item":{"type":"object","required":["sku"],"properties":{"n":{"type":"number"}}}}}}`),
		`{"id":1,"mail":"a@b.c","items":[{"sku":"x","n":1.5}]}`, "kept",
		`{}`, `rejected 2: the value: missing properties 'id'`,
		`{"id":0,"items":[{"sku":"x"},{"n":"1"}]}`,
		`rejected 2: /id: must be >=1; /items/1: missing properties 'sku'; /items/1/n: want number, but got string`,
		`{"id":1`, `rejected 1: the value is not valid JSON: EOF while parsing an object at line 1 column 7`,
		``, `rejected 1: the value is not valid JSON: EOF while parsing a value at line 1 column 0`)
}

func TestValidateDrafts(t *testing.T) {
	for _, draft := range []string{
		"http://json-schema.org/draft-04/schema#", "http://json-schema.org/draft-06/schema#", "http://json-schema.org/draft-07/schema#",
		"https://json-schema.org/draft/2019-09/schema", "https://json-schema.org/draft/2020-12/schema",
	} {
		becomes(t, load(t, "validate", `{"schema":{"$schema":"`+draft+`","properties":{"a":{"type":"string"}}}}`),
			`{"a":"x"}`, "kept", `{"a":1}`, "rejected 2: /a: want string, but got number")
	}
	becomes(t, load(t, "validate", `{"schema":{"format":"date"},"formats":true}`), `"2026-01-31"`, "kept", `"2026-01-32"`, "rejected 2: the value: is not valid date")
}

func TestValidateRefuses(t *testing.T) {
	refusals(t, "validate", map[string]string{
		`{}`:                               `there is no "schema"`,
		`{"schema":{"type":"text"}}`:       `"schema"`,
		`{"schema":{"$ref":"#/nonesuch"}}`: `nonesuch`,
		`{"schema":{"$ref":"http://example.org/schema.json"}}`: `http://example.org/schema.json`,
		`{"schema":{},"strict":true}`:                          `"strict" is not known`,
	})
}

func TestValidateHostileValues(t *testing.T) {
	g := load(t, "validate", `{"schema":{"$ref":"#/$defs/any","$defs":{"any":{"items":{"$ref":"#/$defs/any"},"properties":{"a":{"$ref":"#/$defs/any"}}}}}}`)
	nested := func(n int) string { return strings.Repeat(`[`, n) + strings.Repeat(`]`, n) }
	becomes(t, g, nested(120), "kept", nested(100_000), "rejected 1: the value is not valid JSON: recursion limit exceeded at line 1 column 128",
		`[`+strings.Repeat(`1,`, 1<<14)+`1]`, "kept")
}

func TestValidateQuotesNoValues(t *testing.T) {
	for _, schema := range []string{
		`{"pattern":"^x","maximum":1}`, `{"format":"email","exclusiveMaximum":1}`, `{"const":1}`, `{"enum":[1,2]}`,
		`{"maxLength":1,"multipleOf":2}`, `{"minLength":9,"multipleOf":0.4}`, `{"type":"number","exclusiveMinimum":9999}`,
	} {
		g := load(t, "validate", `{"formats":true,"schema":`+schema+`}`)
		for _, got := range fates(g.Run(record.Record{Value: []byte(`"4111"`)}, record.Record{Value: []byte(`4111`)})) {
			if !strings.HasPrefix(got, "rejected 2") || strings.Contains(got, "4111") {
				t.Errorf("%s: %s", schema, got)
			}
		}
	}
}
