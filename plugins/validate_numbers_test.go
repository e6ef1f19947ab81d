//go:build !race

package plugins_test

import (
	"fmt"
	"strings"
	"testing"
)

const (
	maxInt, minInt = "9223372036854775807", "-9223372036854775808"
	draft7         = `"$schema":"http://json-schema.org/draft-07/schema#",`
)

func TestMultipleOfIsDecimal(t *testing.T) {
	for _, step := range []int{1, 5, 7, 250} {
		g := load(t, "validate", fmt.Sprintf(`{"schema":{"multipleOf":%de-2}}`, step))
		for cents := -300; cents < 2100; cents++ {
			price, want := fmt.Sprint(float64(cents)/100), "kept"
			if cents%step != 0 {
				want = fmt.Sprintf("rejected 2: the value: is not multipleOf %v", float64(step)/100)
			}
			becomes(t, g, price, want)
		}
	}
}

func TestMultipleOfInSubschemas(t *testing.T) {
	for _, draft := range []string{"draft-04/schema#", "draft/2020-12/schema"} {
		becomes(t, load(t, "validate", `{"schema":{"$schema":"http://json-schema.org/`+draft+`","properties":{
			"enum":{"multipleOf":0.01,"allOf":[{"minimum":0}]},
			"odd":{"not":{"multipleOf":0.1}},
			"data":{"enum":[{"multipleOf":0.5}]}}}}`),
			`{"enum":19.99,"odd":0.35,"data":{"multipleOf":0.5}}`, "kept",
			`{"enum":9999999999999.99}`, "kept", `{"enum":1e300}`, "kept", `{"enum":"text"}`, "kept",
			`{"enum":0.015}`, "rejected 2: /enum: is not multipleOf 0.01",
			`{"enum":-1}`, "rejected 2: /enum: must be >=0",
			`{"odd":0.3}`, "rejected 2: /odd: not failed")
	}
	becomes(t, load(t, "validate", `{"schema":{"multipleOf":0.1,"format":"date"}}`), `"not a date"`, "kept")
	refusals(t, "validate", map[string]string{`{"schema":{"multipleOf":-0.5}}`: "not valid against metaschema"})
}

func TestLargeIntegersAreExact(t *testing.T) {
	for _, other := range [][2]string{
		{"", ""}, {"", `"pattern":"x",`}, {`"$defs":{"a":{}},`, `"$ref":"#/$defs/a",`},
		{"", `"$id":"urn:nested",` + draft7 + `"type":["number","string"],`},
		{draft7, `"format":"int64",`}, {draft7, `"format":"regex",`},
		{draft7, `"$id":"urn:nested","$schema":"https://json-schema.org/draft/2020-12/schema",`},
	} {
		becomes(t, load(t, "validate", `{"schema":{`+other[0]+`"items":{`+other[1]+`"minimum":`+minInt+`,"maximum":`+maxInt+`}}}`),
			`[0,1.5,1e18,"x",`+maxInt+`,`+minInt+`]`, "kept",
			`[9223372036854775808]`, "rejected 2: /0: must be <="+maxInt,
			`[1e300]`, "rejected 2: /0: must be <="+maxInt,
			`[-9223372036854775809]`, "rejected 2: /0: must be >="+minInt)
	}
	becomes(t, load(t, "validate", `{"schema":{"maximum":18446744073709551615}}`),
		"18446744073709551615", "kept", "18446744073709551616", "rejected 2: the value: must be <=18446744073709551615")
	for _, bounds := range []string{
		`"exclusiveMinimum":9007199254740992,"exclusiveMaximum":9007199254740994`,
		`"$schema":"http://json-schema.org/draft-04/schema#","minimum":9007199254740992,"exclusiveMinimum":true,
			"maximum":9007199254740994,"exclusiveMaximum":true`,
	} {
		becomes(t, load(t, "validate", `{"schema":{`+bounds+`}}`), "9007199254740993", "kept",
			"9007199254740992", "rejected 2: the value: must be >9007199254740992",
			"9007199254740994", "rejected 2: the value: must be <9007199254740994")
	}
	becomes(t, load(t, "validate", `{"schema":{"multipleOf":1000}}`), "0", "kept", "-3000.0", "kept",
		"1766779200000000000", "kept", "1766779200000000001", "rejected 2: the value: is not multipleOf 1000",
		"100", "rejected 2: the value: is not multipleOf 1000")
}

// The largest configuration has room for about 600 such fields, and their schema must compile within the startup fuel.
func TestManyLargeBoundsCompile(t *testing.T) {
	var fields []string
	for i := range 600 {
		fields = append(fields, fmt.Sprintf(`"f%d":{"type":"integer","format":"int64","minimum":%s,"maximum":%s}`, i, minInt, maxInt))
	}
	for _, draft := range []string{"", draft7} {
		becomes(t, load(t, "validate", `{"schema":{`+draft+`"properties":{`+strings.Join(fields, ",")+`}}}`),
			`{"f599":9223372036854775808}`, "rejected 2: /f599: must be <="+maxInt)
	}
}

func TestNumbersAreRoundedCorrectly(t *testing.T) {
	becomes(t, load(t, "validate", `{"schema":{"minimum":9007199254740991.0}}`),
		"9007199254740991", "kept", "9007199254740990", "rejected 2: the value: must be >=9007199254740991.0")
	becomes(t, load(t, "validate", `{"schema":{"multipleOf":1e-23}}`), "1", "kept")
	becomes(t, load(t, "validate", `{"schema":{"multipleOf":9999999999999999999}}`), "9999999999999999999", "kept",
		"10000000000000000000", "rejected 2: the value: is not multipleOf 9999999999999999999")
}

func TestExactKeywordsHideNoInvalidSchema(t *testing.T) {
	const invalid = "not valid against metaschema"
	refusals(t, "validate", map[string]string{
		`{"schema":{"maximum":` + maxInt + `,"exclusiveMaximum":true}}`:                                      invalid,
		`{"schema":{"$schema":"http://json-schema.org/draft-04/schema#","exclusiveMinimum":` + maxInt + `}}`: invalid,
		`{"schema":{` + draft7 + `"multipleOf":3,"format":"ipv4","allOf":[]}}`:                               invalid,
	})
}
