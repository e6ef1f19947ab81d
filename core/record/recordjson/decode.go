package recordjson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
)

// Decode reads a body that is one JSON value into v, a pointer to a struct whose fields have json tags. It is
// strict where encoding/json is not: names count as they are written, and a member that is unknown or repeated, on any
// level, is a fault, as one of two meanings would be taken in silence. null is as good as absent. In a map of strings,
// which settings are, a number or a boolean stands for its text. The error is an *errcode.Error with the place of the
// fault; nothing in v aliases body, which is overwritten.
func Decode(body []byte, v any) error {
	s := newScanner(body)
	err := s.decode(reflect.ValueOf(v).Elem(), "")
	if err == nil {
		err = s.end()
	}
	return coded(err)
}

// decode reads the value that comes next into v. path names it in errors.
func (s *scanner) decode(v reflect.Value, path string) error {
	if v.Type() == reflect.TypeFor[json.RawMessage]() {
		return s.decodeAny(v)
	}
	if s.null() {
		return nil
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return s.decode(v.Elem(), path)
	case reflect.Struct:
		return s.decodeStruct(v, path)
	case reflect.Map:
		return s.decodeMap(v, path)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
		return s.array(named(path, "an array"), func() error {
			element := reflect.New(v.Type().Elem()).Elem()
			if err := s.decode(element, fmt.Sprintf("%s[%d]", path, v.Len())); err != nil {
				return err
			}
			v.Set(reflect.Append(v, element))
			return nil
		})
	case reflect.String:
		if s.peek() != '"' {
			return s.unexpected(named(path, "a string"))
		}
		text, err := s.text()
		v.SetString(string(text))
		return err
	case reflect.Int, reflect.Int16, reflect.Int32, reflect.Int64:
		most := int64(1)<<(v.Type().Bits()-1) - 1
		n, err := s.integer(fmt.Sprintf("member %q", path), fmt.Sprintf("a whole number from %d to %d", -most-1, most), -most-1, most)
		v.SetInt(n)
		return err
	case reflect.Uint64:
		n, err := s.integer(fmt.Sprintf("member %q", path), "a whole number that is not negative", 0, math.MaxInt64)
		v.SetUint(uint64(n))
		return err
	case reflect.Bool:
		v.SetBool(s.literal("true"))
		if !v.Bool() && !s.literal("false") {
			return s.unexpected(named(path, "true or false"))
		}
		return nil
	}
	panic("cannot decode JSON into a " + v.Type().String())
}

// named is what should be at a place, with the name of the place.
func named(path, kind string) string {
	if path == "" {
		return kind
	}
	return fmt.Sprintf("member %q, %s,", path, kind)
}

func (s *scanner) decodeStruct(v reflect.Value, path string) error {
	names := memberNames(v.Type())
	seen := make([]bool, len(names))
	return s.object(named(path, "an object"), func(name []byte, at int) error {
		i := slices.Index(names, string(name))
		if i < 0 {
			return s.errorAt(at, "unknown member %q; valid members are %s", clip(name), strings.Join(names, ", "))
		}
		if seen[i] {
			return s.repeated(name, at)
		}
		seen[i] = true
		return s.decode(v.Field(i), strings.TrimPrefix(path+"."+names[i], "."))
	})
}

// memberNames are the names of a struct's fields in JSON, in their order.
func memberNames(t reflect.Type) []string {
	names := make([]string, t.NumField())
	for i := range names {
		names[i], _, _ = strings.Cut(t.Field(i).Tag.Get("json"), ",")
	}
	return names
}

func (s *scanner) repeated(name []byte, at int) error {
	return s.errorAt(at, "member %q is given twice", clip(name))
}

// decodeMap reads settings: a map from names to strings, or to pointers to them.
func (s *scanner) decodeMap(v reflect.Value, path string) error {
	v.Set(reflect.MakeMap(v.Type()))
	return s.object(named(path, "an object"), func(name []byte, at int) error {
		key := reflect.ValueOf(string(name))
		if v.MapIndex(key).IsValid() {
			return s.repeated(name, at)
		}
		element := reflect.New(v.Type().Elem()).Elem()
		if err := s.decodeSetting(element, strings.TrimPrefix(path+"."+key.String(), ".")); err != nil {
			return err
		}
		v.SetMapIndex(key, element)
		return nil
	})
}

// decodeSetting reads a string, a number or a boolean as text.
func (s *scanner) decodeSetting(v reflect.Value, path string) error {
	switch s.peek() {
	case '{', '[':
		return s.unexpected(named(path, "a string, a number, true or false"))
	case '"', 'n':
		return s.decode(v, path)
	}
	text, _, err := s.raw()
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	v.SetString(string(text))
	return err
}

// decodeAny reads any JSON as it is written.
func (s *scanner) decodeAny(v reflect.Value) error {
	text, _, err := s.anyValue()
	v.SetBytes(text)
	return err
}

// anyValue returns a copy of the value that comes next, in which no object repeats a member. spaced is whether there is
// white space in it outside of strings.
func (s *scanner) anyValue() (text []byte, spaced bool, err error) {
	s.blanks()
	again := *s
	raw, spaced, err := s.raw()
	if err != nil {
		return nil, false, err
	}
	text = bytes.Clone(raw)
	return text, spaced, again.distinct() // which overwrites raw
}

// distinct demands that no object in the value that comes next, which is checked, repeats a member.
func (s *scanner) distinct() error {
	switch s.peek() {
	case '{':
		seen := map[string]bool{}
		return s.object("an object", func(name []byte, at int) error {
			if seen[string(name)] {
				return s.repeated(name, at)
			}
			seen[string(name)] = true
			return s.distinct()
		})
	case '[':
		return s.array("an array", s.distinct)
	}
	return s.skip()
}
