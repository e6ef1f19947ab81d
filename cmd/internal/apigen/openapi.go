package apigen

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
)

const openAPIFile = "core/httpapi/openapi.json"

// components names the types that have a schema of their own. Other structs are described in place.
var components = map[reflect.Type]string{
	reflect.TypeFor[api.LinkSpec]():           "LinkSpec",
	reflect.TypeFor[api.SinkSpec]():           "SinkSpec",
	reflect.TypeFor[api.SourceSpec]():         "SourceSpec",
	reflect.TypeFor[api.ClientTLS]():          "ClientTLS",
	reflect.TypeFor[api.KafkaConnection]():    "KafkaConnection",
	reflect.TypeFor[api.SchemaRegistry]():     "LinkSchemaRegistry",
	reflect.TypeFor[api.IcebergDestination](): "IcebergDestination",
}

// replaceSchemas rewrites the components in an OpenAPI document, and leaves all other text as it is.
func replaceSchemas(document string) (string, error) {
	const indent = "   "
	section := strings.Index(document, "\n  \"schemas\": {")
	for t, name := range components {
		key := fmt.Sprintf("\n%s%q: ", indent, name)
		at := strings.Index(document[max(section, 0):], key)
		if section < 0 || at < 0 {
			return "", fmt.Errorf("%s has no schema %s; add an empty one", openAPIFile, name)
		}
		start := section + at + len(key)
		var old json.RawMessage
		if err := json.NewDecoder(strings.NewReader(document[start:])).Decode(&old); err != nil {
			return "", fmt.Errorf("%s, schema %s: %w", openAPIFile, name, err)
		}
		document = document[:start] + format(groupSchema(settings.Fields(t), ""), indent, false) + document[start+len(old):]
	}
	return document, nil
}

func groupSchema(fields []settings.Field, description string) object {
	var properties object
	var required, variants, conditional []string
	for _, f := range settings.Variants(fields) {
		variants, conditional = append(variants, f.Key), append(conditional, f.Omits...)
		if len(f.Omits) > 0 {
			description += fmt.Sprintf(" With %s, it has no %s.", f.Key, settings.List(f.Omits, "or"))
		}
	}
	if len(variants) > 0 {
		description = "Needs exactly one of " + settings.List(variants, "and") + "." + description
	}
	for _, f := range fields {
		properties = append(properties, member{f.Key, fieldSchema(f, slices.Contains(conditional, f.Key))})
		if f.Required {
			required = append(required, f.Key)
		}
	}
	schema := object{{"type", "object"}}.with("description", description).with("required", required)
	return append(schema, member{"properties", properties}, member{"additionalProperties", false})
}

// fieldSchema gives a conditional default only in words, because generated clients send the value of "default".
func fieldSchema(f settings.Field, conditional bool) object {
	t := f.Type
	if f.Optional() {
		t = t.Elem()
	}
	if name := components[t]; name != "" {
		return object{{"$ref", "#/components/schemas/" + name}}
	}
	var schema object
	var value any = json.RawMessage(f.Default)
	text := object{{"type", "string"}}
	switch t.Kind() {
	case reflect.Struct:
		return groupSchema(f.Fields, f.Doc)
	case reflect.String:
		schema, value = text.with("enum", f.Enum), f.Default
	case reflect.Bool:
		schema = object{{"type", "boolean"}}
	case reflect.Map:
		schema = object{{"type", "object"}, {"additionalProperties", text}}
	case reflect.Slice:
		schema, value = object{{"type", "array"}, {"items", text}}, strings.Fields(f.Default)
		if f.Required {
			schema = schema.with("minItems", 1)
		}
		schema = schema.with("maxItems", f.Max)
	default:
		schema = object{{"type", "integer"}}
		if t.Kind() == reflect.Int64 {
			schema = schema.with("format", "int64")
		}
		schema = schema.with("minimum", f.Min).with("maximum", f.Max)
	}
	if conditional || f.Implied != "" {
		return schema.with("description", f.Description())
	}
	return schema.with("default", value).with("description", f.Doc)
}
