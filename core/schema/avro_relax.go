package schema

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/avro"
)

// parseAvro parses a schema and its references. If the specification forbids it, it is parsed as Confluent's registry
// does by default: names and defaults are not validated, and attributes that are invalid or misplaced are ignored.
func parseAvro(source Source) (*avro.Schema, error) {
	parsed, err := parseAvroTexts(source, func(text string) string { return text })
	if err == nil {
		return parsed, nil
	}
	relaxer := avroRelaxer{}
	return parseAvroTexts(source, relaxer.text, avro.WithLaxNames(func(string) error { return nil }))
}

func parseAvroTexts(source Source, prepare func(string) string, options ...avro.SchemaOpt) (*avro.Schema, error) {
	var cache avro.SchemaCache
	for _, i := range source.Imports {
		if _, err := cache.Parse(prepare(i.Text), options...); err != nil {
			return nil, fmt.Errorf("reference %.255q: %w", i.Name, err)
		}
	}
	return cache.Parse(prepare(source.Text), options...)
}

// asidePrefix begins the name of a property that holds the JSON of an attribute which the parser must not see.
const asidePrefix = "wasmill:"

func setAside(object map[string]any, keys ...string) {
	for _, key := range keys {
		if value, ok := object[key]; ok {
			text, _ := json.Marshal(value) // it was parsed from JSON
			object[asidePrefix+key] = string(text)
			delete(object, key)
		}
	}
}

// avroRelaxer rewrites schemas so that the parser accepts them. It holds the JSON of each named type so far.
type avroRelaxer map[string]string

// text returns what it cannot parse unchanged.
func (r avroRelaxer) text(text string) string {
	var tree any
	in := json.NewDecoder(strings.NewReader(text))
	if in.UseNumber(); in.Decode(&tree) != nil {
		return text
	}
	relaxed, _ := json.Marshal(r.schema(tree, "")) // it was parsed from JSON
	return string(relaxed)
}

// definingKeys are the attributes that belong to one kind of type.
var definingKeys = map[string]string{"fields": "record", "symbols": "enum", "items": "array", "values": "map", "size": "fixed"}

func (r avroRelaxer) schema(node any, namespace string) any {
	object, ok := node.(map[string]any)
	if !ok {
		branches, _ := node.([]any)
		for i := range branches {
			branches[i] = r.schema(branches[i], namespace)
		}
		return node
	}
	kind, _ := object["type"].(string)
	if kind == "error" {
		kind = "record"
	}
	if !slices.Contains(avroKinds, kind) { // a wrapped schema or name
		return r.schema(object["type"], namespace)
	}
	if name, named := object["name"].(string); named && slices.Contains([]string{"record", "enum", "fixed"}, kind) {
		if own, ok := object["namespace"].(string); ok {
			namespace = own
		}
		name = fullName(name, namespace)
		namespace = name[:max(0, strings.LastIndex(name, "."))]
		if r.repeats(name, object) {
			return name
		}
	}
	relaxAttributes(object, kind)
	for _, key := range []string{"items", "values"} {
		if child, ok := object[key]; ok {
			object[key] = r.schema(child, namespace)
		}
	}
	fields, _ := object["fields"].([]any)
	for _, f := range fields {
		if field, ok := f.(map[string]any); ok {
			field["type"] = r.schema(field["type"], namespace)
			relaxField(field)
		}
	}
	return object
}

// repeats reports whether a name has been given the same definition before, as when two references embed a type.
func (r avroRelaxer) repeats(name string, definition map[string]any) bool {
	text, _ := json.Marshal(definition) // it was parsed from JSON
	digest := digestOf(string(text))
	before, seen := r[name]
	r[name] = digest
	return seen && before == digest
}

func relaxAttributes(object map[string]any, kind string) {
	for key, owner := range definingKeys {
		if owner != kind {
			setAside(object, key)
		}
	}
	for _, key := range []string{"name", "namespace", "doc", "logicalType"} {
		if _, ok := object[key].(string); !ok {
			setAside(object, key)
		}
	}
	aliases, ok := object["aliases"].([]any)
	if !ok || slices.ContainsFunc(aliases, func(a any) bool { _, ok := a.(string); return !ok }) {
		setAside(object, "aliases")
	}
	symbols, _ := object["symbols"].([]any)
	if symbol, ok := object["default"].(string); !ok || !slices.Contains(symbols, any(symbol)) {
		setAside(object, "default")
	}
	if object["logicalType"] != "decimal" {
		setAside(object, "precision", "scale")
	} else if !isValidDecimal(object) {
		setAside(object, "logicalType", "precision", "scale")
	}
}

func relaxField(field map[string]any) {
	setAside(field, "default", "aliases", "logicalType", "precision", "scale")
	if _, ok := field["doc"].(string); !ok {
		setAside(field, "doc")
	}
	if order, _ := field["order"].(string); !slices.Contains([]string{"ascending", "descending", "ignore"}, order) {
		setAside(field, "order")
	}
}

func isValidDecimal(object map[string]any) bool {
	integer := func(key string, absent int64) int64 {
		if _, ok := object[key]; !ok {
			return absent
		}
		number, _ := object[key].(json.Number)
		if n, err := number.Int64(); err == nil {
			return n
		}
		return -1
	}
	precision, scale := integer("precision", 0), integer("scale", 0)
	capacity := (8*float64(integer("size", maxDecimalDigits)) - 1) * math.Log10(2)
	return precision > 0 && scale >= 0 && scale <= precision && float64(precision) <= min(maxDecimalDigits, capacity)
}
