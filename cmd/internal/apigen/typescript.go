package apigen

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

const (
	clientTypesFile  = "sdk/client/ts/src/api.gen.ts"
	consoleTypesFile = "cmd/console/src/api/types.gen.ts"
)

// schema is the part of an OpenAPI schema that determines a TypeScript type.
type schema struct {
	Ref                       string `json:"$ref"`
	Type, Format, Description string
	Nullable                  bool
	Enum                      []json.RawMessage
	AllOf, OneOf              []schema
	Items                     *schema
	Required                  []string
	Properties                orderedMap[schema]
	AdditionalProperties      json.RawMessage // a boolean or a schema
}

// typeScript declares a type for each schema of an OpenAPI document.
type typeScript struct {
	imports   string
	int64Type string
}

// The client parses responses with JSON.parse. The console keeps integers beyond 2^53.
var typeScriptFiles = map[string]typeScript{
	clientTypesFile:  {int64Type: "number"},
	consoleTypesFile: {int64Type: "Int", imports: "import type { Int } from \"./json\";\n"},
}

func (ts typeScript) file(document string) (string, error) {
	var parsed struct {
		Components struct{ Schemas orderedMap[schema] }
	}
	if err := json.Unmarshal([]byte(document), &parsed); err != nil {
		return "", fmt.Errorf("read %s: %w", openAPIFile, err)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "// Code generated from %s by \"make generate\". DO NOT EDIT.\n%s", openAPIFile, ts.imports)
	schemas := parsed.Components.Schemas
	for _, name := range schemas.keys {
		s := schemas.values[name]
		declaration := "export type %s = %s;\n"
		if len(s.Properties.keys) > 0 && !s.Nullable {
			declaration = "export interface %s %s\n"
		}
		text.WriteString("\n" + docComment(s.Description, ""))
		fmt.Fprintf(&text, declaration, name, ts.typeOf(s, ""))
	}
	return text.String(), nil
}

func docComment(description, indent string) string {
	if description == "" {
		return ""
	}
	return indent + "/** " + strings.ReplaceAll(description, "*/", `*\/`) + " */\n"
}

func (ts typeScript) typeOf(s schema, indent string) string {
	var union []string
	for _, value := range s.Enum {
		union = append(union, string(value))
	}
	for _, alternative := range s.OneOf {
		union = append(union, ts.typeOf(alternative, indent))
	}
	if union == nil {
		union = []string{ts.singleType(s, indent)}
	}
	if s.Nullable && !slices.Contains(union, "null") && !slices.Contains(union, "unknown") {
		union = append(union, "null")
	}
	return strings.Join(union, " | ")
}

// operand returns a type that can precede [] or &.
func (ts typeScript) operand(s schema, indent string) string {
	if s.Nullable || len(s.Enum) > 1 || len(s.OneOf) > 1 || len(s.AllOf) > 1 {
		return "(" + ts.typeOf(s, indent) + ")"
	}
	return ts.typeOf(s, indent)
}

func (ts typeScript) singleType(s schema, indent string) string {
	switch {
	case s.Ref != "":
		return strings.TrimPrefix(s.Ref, schemaPrefix)
	case s.AllOf != nil:
		var parts []string
		for _, part := range s.AllOf {
			parts = append(parts, ts.operand(part, indent))
		}
		return strings.Join(parts, " & ")
	case s.Items != nil:
		return ts.operand(*s.Items, indent) + "[]"
	case s.Type == "object":
		return ts.objectType(s, indent)
	case s.Format == "int64":
		return ts.int64Type
	case s.Type == "integer":
		return "number"
	case s.Type == "":
		return "unknown"
	}
	return s.Type
}

func (ts typeScript) objectType(s schema, indent string) string {
	if len(s.Properties.keys) == 0 { // not Record<string, T>, because the API has its own Record
		var values schema
		_ = json.Unmarshal(s.AdditionalProperties, &values) // without a schema, the values are unknown
		return "{ [key: string]: " + ts.typeOf(values, indent) + " }"
	}
	text, inner := "{\n", indent+"  "
	for _, key := range s.Properties.keys {
		property := s.Properties.values[key]
		if !slices.Contains(s.Required, key) {
			key += "?"
		}
		text += docComment(property.Description, inner) + inner + key + ": " + ts.typeOf(property, inner) + ";\n"
	}
	return text + indent + "}"
}
