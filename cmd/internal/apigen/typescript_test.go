package apigen

import (
	"strings"
	"testing"
)

func TestTypeScriptFollowsTheSchemas(t *testing.T) {
	for _, c := range []struct{ file, schema, want string }{
		{consoleTypesFile, `{"type": "integer", "format": "int64"}`, "type T = Int;"},
		{clientTypesFile, `{"type": "integer", "format": "int64"}`, "type T = number;"},
		{consoleTypesFile, `{"type": "integer", "format": "int32"}`, "type T = number;"},
		{clientTypesFile, `{"nullable": true, "description": "*/*"}`, "/** *\\/* */\nexport type T = unknown;"},
		{clientTypesFile, `{"enum": ["a", null], "nullable": true}`, `type T = "a" | null;`},
		{clientTypesFile, `{"items": {"enum": ["a", "b"]}, "nullable": true}`, `type T = ("a" | "b")[] | null;`},
		{clientTypesFile, `{"type": "object", "additionalProperties": true}`, "type T = { [key: string]: unknown };"},
		{clientTypesFile, `{"type": "object", "additionalProperties": {"type": "string"}}`, "type T = { [key: string]: string };"},
		{
			clientTypesFile, `{"allOf": [{"$ref": "#/components/schemas/A"}, {"oneOf": [{"type": "string"}, {"type": "number"}]}]}`,
			"type T = A & (string | number);",
		},
		{
			clientTypesFile, `{"type": "object", "required": ["b"], "properties": {"b": {"type": "boolean"}, "a": {"description": "Any."}}}`,
			"interface T {\n  b: boolean;\n  /** Any. */\n  a?: unknown;\n}",
		},
	} {
		got, err := typeScriptFiles[c.file].file(`{"components": {"schemas": {"T": ` + c.schema + `}}}`)
		if err != nil || !strings.HasSuffix(got, c.want+"\n") {
			t.Errorf("%s: error %v, want %s in\n%s", c.schema, err, c.want, got)
		}
	}
}
