package settings

import (
	"cmp"
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
)

// Kind is what the value of a setting names.
type Kind string

// The kinds of references.
const (
	Secret   Kind = "secret"
	Input    Kind = "input"    // a topic or view that the connector reads
	Output   Kind = "output"   // a topic that the connector writes
	Subject  Kind = "subject"  // of the schema registry
	Address  Kind = "address"  // HOST:PORT, to which the broker connects
	URL      Kind = "url"      // to which the broker connects
	Postgres Kind = "postgres" // the URL of a database to which the broker connects
)

// Reference is a name in a definition.
type Reference struct {
	Kind Kind
	Name string
	Path string // of the setting
}

// walk visits the fields of a struct, and those of the groups that it has.
func walk(v reflect.Value, fields []Field, visit func(Field, reflect.Value) bool) bool {
	for _, f := range fields {
		value := v.FieldByIndex(f.Index)
		if !visit(f, value) {
			return false
		}
		if group := reflect.Indirect(value); group.IsValid() && !walk(group, f.Fields, visit) {
			return false
		}
	}
	return true
}

// all iterates over the fields of a definition, which is a struct or a pointer to one.
func all(spec any) iter.Seq2[Field, reflect.Value] {
	v := reflect.Indirect(reflect.ValueOf(spec))
	return func(yield func(Field, reflect.Value) bool) { walk(v, Fields(v.Type()), yield) }
}

// IsSet reports whether a setting has a value. An empty list or map has none.
func IsSet(v reflect.Value) bool {
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() > 0
	}
	return !v.IsZero()
}

// Variants returns the variants among fields.
func Variants(fields []Field) []Field {
	return slices.DeleteFunc(slices.Clone(fields), func(f Field) bool { return f.Variant == "" })
}

// VariantOf returns the variant of a definition. The error is INVALID_REQUEST if it has none, or several.
func VariantOf(spec any) (Field, error) {
	v := reflect.Indirect(reflect.ValueOf(spec))
	var keys []string
	var present []Field
	for _, f := range Variants(Fields(v.Type())) {
		keys = append(keys, f.Key)
		if IsSet(v.FieldByIndex(f.Index)) {
			present = append(present, f)
		}
	}
	switch {
	case len(keys) == 0:
		return Field{}, nil
	case len(present) != 1:
		return Field{}, invalid("specify exactly one destination among %s", List(keys, "and"))
	}
	return present[0], nil
}

// Fill stores the defaults of the settings that are not set. spec points to a definition.
func Fill(spec any) {
	variant, _ := VariantOf(spec) // Check reports it
	for f, v := range all(spec) {
		text := cmp.Or(variant.Defaults[f.Path], f.Default)
		switch {
		case text == "" || IsSet(v) || slices.Contains(variant.Omits, f.Path):
		case v.CanInt():
			v.SetInt(number(text))
		case v.Kind() == reflect.Slice:
			v.Set(reflect.ValueOf(strings.Fields(text)))
		default:
			v.SetString(text)
		}
	}
}

// Check returns INVALID_REQUEST for the first setting that contradicts its tags. The error quotes no text of the
// definition, which could be a misplaced credential.
func Check(spec any) error {
	variant, err := VariantOf(spec)
	if err != nil {
		return err
	}
	for f, v := range all(spec) {
		if IsSet(v) && slices.Contains(variant.Omits, f.Path) {
			return invalid("%s does not apply to %s; remove it", f.Path, variant.Variant)
		}
		if err := f.check(v); err != nil {
			return err
		}
	}
	return nil
}

func (f Field) check(v reflect.Value) error {
	switch {
	case !IsSet(v):
		if f.Required && f.Fields == nil {
			return invalid("%s is missing; set it to %s", f.Path, f.Phrase())
		}
	case len(f.Enum) > 0 && !slices.Contains(f.Enum, v.String()):
		return invalid("%s must be %s", f.Path, List(f.Enum, "or"))
	case v.Kind() == reflect.Slice && f.Max != 0 && int64(v.Len()) > f.Max:
		return invalid("%s has %d items; the limit is %d", f.Path, v.Len(), f.Max)
	case v.CanInt() && f.Max != 0 && (v.Int() < f.Min || v.Int() > f.Max):
		return invalid("%s must be from %d to %d, not %d", f.Path, f.Min, f.Max, v.Int())
	case v.CanInt() && v.Int() < f.Min:
		return invalid("%s must be at least %d, not %d", f.Path, f.Min, v.Int())
	}
	return nil
}

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// References returns what a definition names, in the order of its settings. Only an item of a list or map can be empty.
func References(spec any) (found []Reference) {
	for f, v := range all(spec) {
		if f.Ref != "" {
			for _, name := range texts(v) {
				found = append(found, Reference{Kind: f.Ref, Name: name, Path: f.Path})
			}
		}
	}
	return found
}

// texts returns a string, the items of a list, or the sorted values of a map.
func texts(v reflect.Value) (items []string) {
	switch {
	case !IsSet(v):
		return nil
	case v.Kind() == reflect.String:
		return []string{v.String()}
	}
	for _, item := range v.Seq2() {
		items = append(items, item.String())
	}
	if v.Kind() == reflect.Map {
		slices.Sort(items)
	}
	return items
}

// Summarize returns one line about the variant of a definition, or "" if it has none.
func Summarize(spec any) string {
	variant, _ := VariantOf(spec)
	var pairs []string
	for f, v := range all(spec) {
		name := "{" + strings.TrimPrefix(f.Path, variant.Key+".") + "}"
		if strings.HasPrefix(f.Path, variant.Key+".") && strings.Contains(variant.Summary, name) {
			pairs = append(pairs, name, strings.Join(texts(v), ","))
		}
	}
	return strings.NewReplacer(pairs...).Replace(variant.Summary)
}
