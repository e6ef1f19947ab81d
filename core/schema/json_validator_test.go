package schema

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

func TestGuardsDoNotChangeResults(t *testing.T) {
	const (
		draft2019 = `{"$schema":"https://json-schema.org/draft/2019-09/schema",`
		draft2020 = `{"$schema":"https://json-schema.org/draft/2020-12/schema",`
	)
	documents := []string{
		`null`, `true`, `1`, `-1.5e1`, `"a"`, `"\u0061\ud800\n"`, `"("`, `[]`, `[1]`, `[1,1]`, `[1,"a"]`, `["a",1,false]`, `[[1],["a"]]`,
		`{}`, `{"a":1}`, `{"\u0061":"x"}`, `{"a":"x","a":1}`, `{"b":1}`, `{"a":1,"b":1}`, `{"n":{"a":1}}`, `{"n":{"b":1}}`, `{"type":1}`,
	}
	for _, text := range []string{
		`false`, `{}`, `{"items":false}`, `{"format":"regex"}`, `{"format":"email"}`, `{"pattern":"^a$","minimum":0}`,
		`{"items":[{"type":"string"},{"const":1}],"additionalItems":false}`, `{"contains":{"type":"string"},"uniqueItems":true}`,
		`{"required":["a"],"properties":{"a":{"type":"integer"}}}`, `{"patternProperties":{"^a":true},"additionalProperties":false}`,
		`{"propertyNames":{"enum":["a"]}}`, `{"dependencies":{"a":["b"],"n":false}}`, `{"not":{"anyOf":[{"type":"array"},{"enum":[1]}]}}`,
		`{"oneOf":[{"type":"number"},{"type":"integer"},{"maxItems":1,"type":"array"}]}`,
		`{"if":{"required":["a"]},"then":{"required":["b"]},"else":{"maxProperties":0}}`,
		`{"$ref":"#/definitions/a","definitions":{"a":{"$ref":"#/definitions/b"},"b":{"type":["array","integer"],"items":{"$ref":"#"}}}}`,
		`{"$ref":"http://json-schema.org/draft-07/schema#"}`,
		draft2019 + `"allOf":[{"properties":{"a":true}}],"anyOf":[{"properties":{"n":true}},true],"unevaluatedProperties":false}`,
		draft2019 + `"$recursiveAnchor":true,"$ref":"tree","unevaluatedProperties":false,` +
			`"$defs":{"t":{"$id":"tree","$recursiveAnchor":true,"properties":{"a":true,"n":{"$recursiveRef":"#"}}}}}`,
		draft2020 + `"$dynamicAnchor":"x","$ref":"tree","unevaluatedProperties":false,` +
			`"$defs":{"t":{"$id":"tree","$dynamicAnchor":"x","properties":{"a":true,"n":{"$dynamicRef":"#x"}}}}}`,
		draft2020 + `"allOf":[{"prefixItems":[true]}],"contains":{"type":"integer"},"minContains":0,"unevaluatedItems":false}`,
		draft2020 + `"allOf":[{"additionalProperties":true,"items":true}],"unevaluatedProperties":false,"unevaluatedItems":false}`,
	} {
		s, w := compiled(t, JSON, text), new(Scratch)
		for _, document := range documents {
			value, _ := jsonschema.UnmarshalJSON(strings.NewReader(document))
			var want error
			if err := s.format.(*jsonFormat).root.Validate(value); err != nil { // it has no guards
				cause := firstCause(err)
				where := append([]string{shortLocation(cause.SchemaURL)}, cause.ErrorKind.KeywordPath()...)
				want = fmt.Errorf("it violates %s of the schema", strings.Join(where, "/"))
				switch failed := cause.ErrorKind.(type) {
				case *kind.Required:
					want = fmt.Errorf("%w at field %q", want, slices.Min(failed.Missing))
				case *kind.AdditionalProperties:
					if !strings.Contains(text, "patternProperties") {
						want = fmt.Errorf("%w at field %q", want, slices.Min(failed.Properties))
					}
				}
			}
			got := s.Check(w, framed(document))
			severalMembers := document == `{"a":1,"b":1}` // the library visits them in random order
			if (got == nil) != (want == nil) || !severalMembers && fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s on %s: got %v, want %v", text, document, got, want)
			}
			if tree := w.made.Root().Tree(); !reflect.DeepEqual(tree, value) {
				t.Errorf("%s is read as %#v", document, tree)
			}
		}
	}
}

func TestALargeInvalidDocumentGetsItsViolation(t *testing.T) {
	s := compiled(t, JSON, `{"items":{"required":[`+numbered(100, `"f#"`, ",")+`]}}`)
	value := framed("[" + numbered(50_000, `{}`, ",") + "]") // the library's errors would take 100 MB
	var err error
	if lack := within(t, 16<<20, func(m *workmem.Meter) { err = s.Check(&Scratch{Meter: m}, value) }); lack != nil {
		t.Fatal(lack)
	}
	if err == nil || !strings.Contains(err.Error(), "#/items/required") {
		t.Error(err)
	}
}
