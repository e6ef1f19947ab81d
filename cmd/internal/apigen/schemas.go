package apigen

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strconv"
	"strings"
)

// schemaNames has the types whose schemas have another name.
var schemaNames = map[string]string{
	"AnyConnector": "Connector", "DryRun": "DryRunRequest", "ProducerID": "Producer", "SchemaRegistry": "LinkSchemaRegistry",
}

// openTypes were published with schemas that permit unknown members.
var openTypes = strings.Fields(`
	BackupCompletion BackupDirectory BackupPartition BackupRead BackupSession Certificate Connector ConnectorList
	DeadLetter DeadLetterCause DeadLetterPage DecodeResult DecodedValue DerivationState EncodeResult Flow FlowEdge FlowNode
	KeyValue ReplayResult ReplayedCopy ReplayedLetter RestoreCompletion RestoredPartition RestoringTopic RollbackTarget
	SinkPartition SinkStatus SourceStatus StateEntry StatePartition Table TableCopy TableList TableUser TopicRestore
	WebhookReceipt`)

var optionNames = strings.Fields("optional nullable min max pattern format enum constants like empty object ref")

var basicSchemas = map[string]object{
	"string":          {{"type", "string"}},
	"bool":            {{"type", "boolean"}},
	"float64":         {{"type", "number"}},
	"int":             {{"type", "integer"}},
	"int16":           {{"type", "integer"}, {"format", "int32"}},
	"int32":           {{"type", "integer"}, {"format", "int32"}},
	"int64":           {{"type", "integer"}, {"format", "int64"}},
	"uint64":          {{"type", "integer"}, {"format", "int64"}, {"minimum", 0}},
	"[]byte":          {{"type", "string"}, {"format", "byte"}},
	"time.Time":       {{"type", "string"}, {"format", "date-time"}},
	"json.RawMessage": {},
}

// schemaBuilder describes the types of core/api that are not settings.
type schemaBuilder struct {
	declarations
	faults []error
}

func (b *schemaBuilder) failf(format string, args ...any) {
	b.faults = append(b.faults, fmt.Errorf(format, args...))
}

func reference(name string) object {
	return object{{"$ref", schemaPrefix + cmp.Or(schemaNames[name], name)}}
}

// named returns the schema of a declared type.
func (b *schemaBuilder) named(name string) object {
	spec := b.types[name]
	if spec == nil {
		b.failf("the schema %s is neither in %s nor a type of core/api", name, openAPIFile)
		return nil
	}
	description := prose(spec.Doc)
	switch t := spec.Type.(type) {
	case *ast.StructType:
		if renamed := schemaNames[name]; renamed != "" {
			description = strings.Replace(description, name, renamed, 1)
		}
		return b.structure(name, description)
	case *ast.IndexListExpr:
		return b.instance(t).with("description", description)
	}
	values, meanings := b.enum(options{"constants": name})
	return b.value(spec.Type, nil).with("enum", values).with("description", description+meanings)
}

func (b *schemaBuilder) structure(name, description string) object {
	var properties object
	var required []string
	for _, f := range b.fields(name) {
		for option, value := range f.options {
			if !slices.Contains(optionNames, option) {
				b.failf("%s.%s has the unknown schema option %q", name, f.key, option)
			} else if _, err := strconv.ParseInt(value, 10, 64); err != nil && (option == "min" || option == "max") {
				b.failf("%s.%s has a limit that is not a number: %w", name, f.key, err)
			}
		}
		properties = append(properties, member{f.key, b.property(f)})
		if !f.omittable && !f.options.has("optional") {
			required = append(required, f.key)
		}
	}
	schema := object{{"type", "object"}}.with("description", description).with("required", required).with("properties", properties)
	if slices.Contains(openTypes, name) {
		return schema
	}
	return append(schema, member{"additionalProperties", false})
}

// instance narrows the members of a generic struct that point to its type parameters.
func (b *schemaBuilder) instance(t *ast.IndexListExpr) object {
	generic := types.ExprString(t.X)
	arguments := map[string]ast.Expr{}
	for _, parameters := range b.types[generic].TypeParams.List {
		for _, parameter := range parameters.Names {
			arguments["*"+parameter.Name] = t.Indices[len(arguments)]
		}
	}
	var properties object
	for _, f := range b.fields(generic) {
		if argument := arguments[types.ExprString(f.typ)]; argument != nil {
			properties = append(properties, member{f.key, b.value(argument, nil)})
		}
	}
	return object{{"allOf", []object{reference(generic), {{"type", "object"}, {"properties", properties}}}}}
}

func (b *schemaBuilder) property(f field) object {
	o := f.options
	if o.has("ref") {
		return reference(o["ref"])
	}
	schema, minimum, maximum := b.value(f.typ, o), "minimum", "maximum"
	if _, ok := f.typ.(*ast.ArrayType); ok {
		minimum, maximum = "minItems", "maxItems"
	}
	if o.has("min") {
		schema = slices.DeleteFunc(schema, func(m member) bool { return m.name == minimum })
	}
	_, meanings := b.enum(o)
	details := object{}.with(minimum, json.RawMessage(o["min"])).with(maximum, json.RawMessage(o["max"])).
		with("nullable", o.has("nullable")).with("description", strings.TrimSpace(f.comment+meanings))
	if len(details) > 0 && len(schema) > 0 && schema[0].name == "$ref" { // OpenAPI 3.0 ignores the siblings of $ref
		schema = object{{"allOf", []any{schema}}}
	}
	return append(schema, details...)
}

// value describes a type. The options apply to the innermost elements of lists and maps.
func (b *schemaBuilder) value(t ast.Expr, o options) object {
	name := types.ExprString(t)
	if o.has("object") {
		return object{{"type", "object"}}
	}
	if schema, ok := basicSchemas[name]; ok {
		values, _ := b.enum(o)
		return slices.Clone(schema).with("format", o["format"]).with("pattern", o["pattern"]).with("enum", values)
	}
	switch t := t.(type) {
	case *ast.StarExpr:
		return b.value(t.X, o)
	case *ast.MapType:
		return object{{"type", "object"}, {"additionalProperties", b.value(t.Value, o)}}
	case *ast.ArrayType:
		if pointer, ok := t.Elt.(*ast.StarExpr); ok { // in place, because a reference cannot be made nullable
			return object{{"type", "array"}, {"items", b.named(types.ExprString(pointer.X)).with("nullable", true)}}
		}
		return object{{"type", "array"}, {"items", b.value(t.Elt, o)}}
	}
	if spec := b.types[name]; spec != nil && spec.Assign.IsValid() && basicSchemas[types.ExprString(spec.Type)] != nil {
		return b.value(spec.Type, o)
	}
	return reference(name)
}

// enum returns the permitted values, and the comments of their constants as sentences.
func (b *schemaBuilder) enum(o options) (values []any, meanings string) {
	if o.has("like") {
		name, key, _ := strings.Cut(o["like"], ".")
		fields := b.fields(name)
		if i := slices.IndexFunc(fields, func(f field) bool { return f.key == key }); i >= 0 {
			values, meanings = b.enum(fields[i].options)
		} else {
			b.failf("the member %s does not exist", o["like"])
		}
	}
	constants := b.constants[o["constants"]]
	if o.has("constants") && constants == nil {
		b.failf("%s neither begins a block of constants nor is their type", o["constants"])
	}
	if o.has("empty") {
		values = append(values, "")
	}
	for _, c := range constants {
		values = append(values, c.value)
		if c.comment != "" {
			meanings += fmt.Sprintf(" %s: %s.", c.value, c.comment)
		}
	}
	for value := range strings.FieldsFuncSeq(o["enum"], func(r rune) bool { return r == '|' }) {
		values = append(values, value)
	}
	if values != nil && o.has("nullable") {
		values = append(values, nil)
	}
	return values, meanings
}
