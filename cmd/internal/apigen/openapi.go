package apigen

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
)

const openAPIFile = "core/server/httpapi/openapi.json"

const (
	schemaPrefix = "#/components/schemas/"
	// sourceKey marks a generated schema, and names its Go type.
	sourceKey = "x-generated-from"
)

var schemaReference = regexp.MustCompile(schemaPrefix + `([^"]+)`)

// settingGroups are the groups of settings that have a schema of their own. Other groups are described in place.
var settingGroups = []reflect.Type{
	reflect.TypeFor[api.LinkSpec](), reflect.TypeFor[api.SinkSpec](), reflect.TypeFor[api.SourceSpec](),
	reflect.TypeFor[api.ClientTLS](), reflect.TypeFor[api.KafkaConnection](), reflect.TypeFor[api.SchemaRegistry](),
	reflect.TypeFor[api.IcebergDestination](), reflect.TypeFor[api.PostgresDestination](),
}

// replaceSchemas generates each schema that an OpenAPI document refers to and that is not hand-written. It leaves all
// other text as it is.
func replaceSchemas(document string, source declarations) (string, error) {
	const start, indent = "\n  \"schemas\": ", "   "
	before, rest, _ := strings.Cut(document, start)
	decoder := json.NewDecoder(strings.NewReader(rest))
	var old orderedMap[json.RawMessage]
	if err := decoder.Decode(&old); err != nil {
		return "", fmt.Errorf("read the schemas of %s: %w", openAPIFile, err)
	}
	after := rest[decoder.InputOffset():]

	var entries []string
	known := map[string]bool{}
	for _, name := range old.keys {
		if text := string(old.values[name]); !strings.Contains(text, sourceKey) {
			entries, known[name] = append(entries, fmt.Sprintf("%s%q: %s", indent, name, text)), true
		}
	}
	handWritten := len(entries)
	builder := schemaBuilder{declarations: source}
	for pending := append([]string{before, after}, entries...); len(pending) > 0; pending = pending[1:] {
		for _, match := range schemaReference.FindAllStringSubmatch(pending[0], -1) {
			if name := match[1]; !known[name] {
				entry := fmt.Sprintf("%s%q: %s", indent, name, format(builder.component(name), indent, true))
				entries, pending, known[name] = append(entries, entry), append(pending, entry), true
			}
		}
	}
	slices.Sort(entries[handWritten:])
	return before + start + "{\n" + strings.Join(entries, ",\n") + "\n  }" + after, errors.Join(builder.faults...)
}

// component returns the schema with a name.
func (b *schemaBuilder) component(name string) object {
	for typeName, schemaName := range schemaNames {
		if schemaName == name && b.types[name] == nil {
			name = typeName
		}
	}
	schema := object{{sourceKey, "api." + name}}
	for _, t := range settingGroups {
		if t.Name() == name {
			return append(schema, groupSchema(settings.Fields(t), "")...)
		}
	}
	return append(schema, b.named(name)...)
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
	if slices.Contains(settingGroups, t) {
		return reference(t.Name())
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
