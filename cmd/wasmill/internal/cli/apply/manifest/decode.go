package manifest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/transforms"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
)

var jsonType, tlsType = reflect.TypeFor[json.RawMessage](), reflect.TypeFor[*api.ClientTLS]()

// field is a key of a mapping.
type field struct {
	name, doc         string
	index             []int
	typ               reflect.Type
	enum              []string
	required, literal bool
}

var fieldCache sync.Map // from reflect.Type to []field

// fieldsOf lists the keys of a struct, including those of embedded structs.
func fieldsOf(t reflect.Type) (fields []field) {
	if cached, ok := fieldCache.Load(t); ok {
		return cached.([]field)
	}
	for _, f := range settings.Fields(t) {
		enum := f.Enum
		if len(enum) > 0 && f.DefaultText() != "" { // a variable can select the default
			enum = append(slices.Clip(enum), "")
		}
		fields = append(fields, field{
			name: f.Key, doc: f.Description(), index: f.Index, typ: f.Type, enum: enum,
			required: f.Required, literal: f.Tag.Get("manifest") == "literal",
		})
	}
	fieldCache.Store(t, fields)
	return fields
}

// decoder fills structs from the nodes of one file. Unlike the YAML library, it gives the line of every fault.
type decoder struct {
	file      string
	problems  *Problems
	variables *variables
}

func (d *decoder) fail(n *yaml.Node, format string, args ...any) {
	d.problems.Add(Position{d.file, n.Line}, format, args...)
}

func (d *decoder) wrongType(n *yaml.Node, name, want string) {
	got := map[yaml.Kind]string{yaml.MappingNode: "a mapping", yaml.SequenceNode: "a list"}[n.Kind]
	d.fail(n, "%s must be %s, not %s", name, want, cmp.Or(got, fmt.Sprintf("%.64q", n.Value)))
}

func (d *decoder) unknownKey(key *yaml.Node, known []string) {
	d.fail(key, "unknown key %.64q%s", key.Value, cmp.Or(Suggest(key.Value, known), "; use one of "+strings.Join(known, ", ")))
}

// text returns a scalar after substitution.
func (d *decoder) text(n *yaml.Node, f field) (_ string, ok bool) {
	if f.literal {
		return n.Value, true
	}
	return d.variables.substitute(Position{d.file, n.Line}, n.Value)
}

func (d *decoder) value(n *yaml.Node, v reflect.Value, f field) {
	switch kind := v.Kind(); {
	case v.Type() == jsonType:
		v.SetBytes(d.appendJSON(nil, n, f))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		d.value(n, v.Elem(), f)
	case kind == reflect.Struct && n.Kind == yaml.MappingNode:
		d.structure(n, v)
	case kind == reflect.Map && n.Kind == yaml.MappingNode:
		v.Set(reflect.MakeMap(v.Type()))
		for key, value := range members(n) {
			item := reflect.New(v.Type().Elem()).Elem()
			d.value(value, item, field{name: key.Value})
			v.SetMapIndex(reflect.ValueOf(key.Value), item)
		}
	case kind == reflect.Struct, kind == reflect.Map:
		d.wrongType(n, f.name, "a mapping")
	case kind == reflect.Slice && n.Kind == yaml.SequenceNode:
		v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
		for i, item := range n.Content {
			d.value(item, v.Index(i), field{name: "an item of " + f.name})
		}
	case kind == reflect.Slice:
		d.wrongType(n, f.name, "a list")
	default:
		d.scalar(n, v, f)
	}
}

func (d *decoder) structure(n *yaml.Node, v reflect.Value) {
	fields, misspelled := fieldsOf(v.Type()), false
	for key, value := range members(n) {
		at := slices.IndexFunc(fields, func(f field) bool { return f.name == key.Value })
		if at < 0 {
			var names []string
			for _, f := range fields {
				names = append(names, f.name)
			}
			d.unknownKey(key, names)
			misspelled = true
		} else if !isNull(value) {
			d.value(value, v.FieldByIndex(fields[at].index), fields[at])
		} else if fields[at].typ == tlsType { // ignoring it would send records and passwords unencrypted
			d.fail(key, `the key %q has no value; write "%s: {}" to use TLS, or remove the key`, key.Value, key.Value)
		}
	}
	for _, f := range fields {
		if _, value := member(n, f.name); f.required && !misspelled && (value == nil || isNull(value)) {
			d.fail(n, "the key %q is missing", f.name)
		}
	}
}

func (d *decoder) scalar(n *yaml.Node, v reflect.Value, f field) {
	want := cmp.Or(map[reflect.Kind]string{reflect.String: "text", reflect.Bool: "true or false"}[v.Kind()], "an integer")
	if n.Kind != yaml.ScalarNode || isNull(n) {
		d.wrongType(n, f.name, want)
		return
	}
	text, ok := d.text(n, f)
	switch {
	case !ok:
	case len(f.enum) > 0 && !slices.Contains(f.enum, text):
		d.fail(n, "%s must be one of %s, not %.64q", f.name, strings.TrimSuffix(strings.Join(f.enum, ", "), ", "), text)
	case v.Kind() == reflect.String:
		v.SetString(text)
	case v.Kind() == reflect.Bool && slices.Contains(booleans, text):
		v.SetBool(strings.EqualFold(text, "true"))
	case v.CanInt() && integer.MatchString(text):
		number, err := strconv.ParseInt(text, 10, v.Type().Bits())
		if err != nil {
			d.fail(n, "%s is out of range: %.64s", f.name, text)
		}
		v.SetInt(number)
	default:
		d.fail(n, "%s must be %s, not %.64q", f.name, want, text)
	}
}

// appendJSON converts a free-form value, and keeps the order of its keys.
func (d *decoder) appendJSON(dst []byte, n *yaml.Node, f field) []byte {
	switch n.Kind {
	case yaml.MappingNode:
		seen := map[string]bool{}
		dst = append(dst, '{')
		for key, value := range members(n) {
			if len(seen) > 0 {
				dst = append(dst, ',')
			}
			name, ok := d.text(key, f)
			if ok && seen[name] {
				d.fail(key, "the key %.64q appears twice after substitution", name)
			}
			seen[name] = true
			dst = d.appendJSON(append(appendString(dst, name), ':'), value, f)
		}
		return append(dst, '}')
	case yaml.SequenceNode:
		dst = append(dst, '[')
		for i, item := range n.Content {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = d.appendJSON(dst, item, f)
		}
		return append(dst, ']')
	}
	text, _ := d.text(n, f)
	if text != n.Value {
		// An unquoted variable can be a number or a boolean, but never a mapping or a list.
		if n.Style == 0 && jsonScalar.MatchString(text) {
			return append(dst, text...)
		}
		return appendString(dst, text)
	}
	value, err := transforms.ScalarJSON(n)
	if err != nil {
		d.fail(n, "%.64q is not a JSON value; put it in quotes", n.Value)
	} else if json.Unmarshal(value, &text) == nil && value[0] == '"' {
		return appendString(dst, text)
	}
	return append(dst, value...)
}

// appendString does not escape HTML characters, so that modules and tests get the text as it was written.
func appendString(dst []byte, text string) []byte {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(text) // a string can always be encoded
	return append(dst, strings.TrimSuffix(b.String(), "\n")...)
}
