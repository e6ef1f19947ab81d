package apigen

import (
	"strings"
	"testing"
	"testing/fstest"
)

// describe generates the schemas of a document that refers to the type T. In source, ' stands for a backquote.
func describe(t *testing.T, source string) (string, error) {
	t.Helper()
	declared, err := parseDeclarations(fstest.MapFS{
		"core/api/a.go": {Data: []byte("package api\n" + strings.ReplaceAll(source, "'", "`"))},
	})
	if err != nil {
		t.Fatal(err)
	}
	return replaceSchemas(`{"paths": {"$ref": "#/components/schemas/T"}, "components": {
  "schemas": {"Manual": {"type":"string"}, "Removed": {"x-generated-from": "api.Removed"}}}}`, declared)
}

func TestSchemasFollowTheSource(t *testing.T) {
	document, err := describe(t, `
// T is described.
//
// This paragraph is only for Go.
type T struct {
	Embedded
	// A comment
	// of two lines.
	A uint64 'json:"a" schema:"min=1"'
	B []string 'json:"b" schema:"optional nullable max=2"' // Trailing.
	C string 'json:"c,omitempty" schema:"like=Embedded.e nullable"'
	D State 'json:"d,omitzero"' // Of a reference.
	F Manual 'json:"f"'
	Hidden string 'json:"-"'
}
type Embedded struct { E string 'json:"e" schema:"empty enum=x|y"' }
type Manual struct{}
// State has constants.
type State string
const (
	On State = "on" // it runs
	Off State = "off"
)`)
	if err != nil {
		t.Fatal(err)
	}
	document = strings.Join(strings.Fields(document), " ")
	for _, want := range []string{
		`"description": "T is described.", "required": [ "e", "a", "f" ]`,
		`"a": { "type": "integer", "format": "int64", "minimum": 1, "description": "A comment of two lines." }`,
		`"b": { "type": "array", "items": { "type": "string" }, "maxItems": 2, "nullable": true, "description": "Trailing." }`,
		`"c": { "type": "string", "enum": [ "", "x", "y", null ], "nullable": true }`,
		`"d": { "allOf": [ { "$ref": "#/components/schemas/State" } ], "description": "Of a reference." }`,
		`"enum": [ "on", "off" ], "description": "State has constants. on: it runs."`,
		`"Manual": {"type":"string"}`,
		`"additionalProperties": false`,
	} {
		if !strings.Contains(document, want) {
			t.Errorf("no %s in %s", want, document)
		}
	}
	for _, unwanted := range []string{"Removed", "api.Manual", "api.Embedded", `"-"`} {
		if strings.Contains(document, unwanted) {
			t.Errorf("%s in %s", unwanted, document)
		}
	}
}

func TestInvalidDeclarationsAreReported(t *testing.T) {
	for field, want := range map[string]string{
		`A string 'json:"a" schema:"nulable"'`:         `T.a has the unknown schema option "nulable"`,
		`A string 'json:"a" schema:"like=T.b"'`:        "the member T.b does not exist",
		`A string 'json:"a" schema:"constants=Other"'`: "Other neither begins a block of constants",
		`A string 'json:"a" schema:"ref=Other"'`:       "the schema Other is neither",
		`A time.Duration 'json:"a"'`:                   "the schema time.Duration is neither",
		`A int 'json:"a" schema:"min=one"'`:            "T.a has a limit that is not a number",
	} {
		if _, err := describe(t, "type T struct {"+field+"}"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %s", field, err, want)
		}
	}
}
