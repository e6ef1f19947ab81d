//go:build !race

package plugins_test

import (
	"fmt"
	"testing"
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
