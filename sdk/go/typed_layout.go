package wasmill

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

const (
	slotSize     = 8
	maxTypeDepth = 32
)

// layout maps a Go type to a slot of a frame. The fields of nested structs are in one list.
type layout struct {
	steps   []step
	typ     reflect.Type
	goSize  int
	size    int  // of the slot
	flat    bool // the Go value has the bytes of the slot
	borrows bool // a decoded value can point into the frame
	origin  int  // the index of the step for the struct's own Origin, or -1

	spare      unsafe.Pointer // values that nobody has used
	spareCount int
}

// step converts one field.
type step struct {
	kind     stepKind
	at, slot int     // the offsets in the Go value and in the slot
	unit     int     // the bytes of an element that lies in the frame
	inner    *layout // of an element, or of what is optional
	typ      reflect.Type
	path     string
}

type stepKind uint8

const (
	stepWord stepKind = iota
	// These three point into the frame:
	stepString
	stepBytes
	stepFlatSlice

	stepSlice
	stepUint8 // also a boolean
	stepUint16
	stepUint32
	stepInt8
	stepInt16
	stepInt32
	stepFloat32
	stepTime
	stepJSON
	stepText
	stepMap
	// These are optional in the declaration:
	stepPointer
	stepUnlessZero
)

// options are those of a field's tags.
type options struct {
	omit, required bool
	unit           string
}

// field is the place of a type in the struct of a transform.
type field struct {
	options
	path  string
	depth int
}

func (f field) refuse(why string) {
	panic("wasmill: cannot declare the field " + strconv.Quote(f.path) + ": " + why)
}

func describeRoot(t reflect.Type) (*layout, string) {
	if t.Kind() != reflect.Struct {
		panic("wasmill: the handler must take a pointer to a struct, not to " + t.String())
	}
	l := &layout{typ: t, origin: -1}
	fields := l.addFields(t, 0, field{})
	return l.finish(), `{"fields":[` + strings.Join(fields, ",") + "]}"
}

func (l *layout) finish() *layout {
	l.goSize = int(l.typ.Size())
	l.flat = l.goSize == l.size
	for _, s := range l.steps {
		l.flat = l.flat && s.kind == stepWord && s.at == s.slot
		l.borrows = l.borrows || s.kind == stepString || s.kind == stepBytes || s.kind == stepFlatSlice || s.kind == stepMap ||
			s.inner != nil && s.inner.borrows
	}
	return l
}

func (l *layout) add(s step, size int) {
	s.slot, l.size = l.size, l.size+size
	l.steps = append(l.steps, s)
}

// addFields adds the fields of a struct at an offset, and returns their declarations.
func (l *layout) addFields(t reflect.Type, at int, in field) (declarations []string) {
	for i := range t.NumField() {
		sf := t.Field(i)
		name, f := parseTags(sf, in)
		switch {
		case sf.Type == reflect.TypeFor[Origin]():
			if t == l.typ {
				l.origin = len(l.steps)
			}
			l.add(step{kind: stepWord, at: at + int(sf.Offset)}, slotSize)
			declarations = append(declarations, `{"type":"origin"}`)
		case sf.Tag.Get("json") == "-":
		case sf.Anonymous && name == "" && sf.Type.Kind() == reflect.Struct:
			declarations = append(declarations, l.addFields(sf.Type, at+int(sf.Offset), in)...)
		case sf.Anonymous && name == "" && sf.Type.Kind() == reflect.Pointer:
			f.refuse("embed the struct itself, not a pointer")
		case sf.IsExported():
			head := `{"name":` + quoteJSON(name)
			if name == "" {
				head = `{"name":` + quoteJSON(sf.Name) + `,"fold":true`
			}
			if f.required {
				head += `,"required":true`
			}
			declarations = append(declarations, head+","+l.addValue(sf.Type, at+int(sf.Offset), f)+"}")
		}
	}
	return declarations
}

// parseTags returns the name in a field's json tag, if any.
func parseTags(sf reflect.StructField, in field) (name string, f field) {
	words := strings.Split(sf.Tag.Get("json"), ",")
	if name, f.path = words[0], words[0]; name == "" {
		f.path = sf.Name
	}
	if f.depth = in.depth + 1; in.path != "" {
		f.path = in.path + "." + f.path
	}
	f.omit = slices.Contains(words[1:], "omitempty") || slices.Contains(words[1:], "omitzero")
	if slices.Contains(words[1:], "string") {
		f.refuse(`the option "string" is not supported; use wasmill.Decimal for a number in a string`)
	}
	for option := range strings.SplitSeq(sf.Tag.Get("wasmill"), ",") {
		switch option {
		case "":
		case "required":
			f.required = true
		case "s", "ms", "us", "ns":
			f.unit = option
		default:
			f.refuse("its wasmill tag has the unknown option " + strconv.Quote(option))
		}
	}
	return name, f
}

func quoteJSON(s string) string {
	return `"` + strings.ReplaceAll(strings.ReplaceAll(s, `\`, `\\`), `"`, `\"`) + `"`
}

// isTime avoids an import of package time, which would enlarge every module.
func isTime(t reflect.Type) bool { return t.PkgPath() == "time" && t.Name() == "Time" }

// addValue adds a value that can be optional, and returns the members of its declaration.
func (l *layout) addValue(t reflect.Type, at int, f field) string {
	s := step{at: at, typ: t}
	switch {
	case t.Kind() == reflect.Pointer:
		s.kind, t = stepPointer, t.Elem()
	case f.omit || isTime(t):
		s.kind = stepUnlessZero
	default:
		return l.addPresent(t, at, f)
	}
	s.inner = &layout{typ: t, origin: -1}
	declaration := s.inner.addPresent(t, 0, f) + `,"optional":true`
	l.add(s, slotSize+s.inner.finish().size)
	if f.omit {
		declaration += `,"omit":true`
	}
	return declaration
}

var (
	uintSteps = map[uintptr]stepKind{1: stepUint8, 2: stepUint16, 4: stepUint32, 8: stepWord}
	intSteps  = map[uintptr]stepKind{1: stepInt8, 2: stepInt16, 4: stepInt32, 8: stepWord}
)

// addPresent is addValue for a value that is not optional.
func (l *layout) addPresent(t reflect.Type, at int, f field) string {
	if f.depth > maxTypeDepth {
		f.refuse("the type is recursive or nested too deep; use json.RawMessage for the inner part")
	}
	s, size, rest := step{at: at, unit: 1, typ: t, path: f.path}, slotSize, ""
	kind, bits, pointer := t.Kind(), strconv.Itoa(8*int(t.Size())), reflect.PointerTo(t)
	var name string
	switch {
	case isTime(t):
		s.kind, name, size = stepTime, "time", 2*slotSize
	case pointer.Implements(reflect.TypeFor[jsonValue]()):
		s.kind, name = stepJSON, "json"
	case pointer.Implements(reflect.TypeFor[textValue]()):
		s.kind, name = stepText, "string"
	case t == reflect.TypeFor[Decimal]() || t.PkgPath() == "encoding/json" && t.Name() == "Number":
		s.kind, name = stepString, "decimal"
	case kind == reflect.String:
		s.kind, name = stepString, "string"
	case kind == reflect.Bool:
		s.kind, name = stepUint8, "bool"
	case kind >= reflect.Int && kind <= reflect.Int64:
		s.kind, name = intSteps[t.Size()], "i"+bits
	case kind >= reflect.Uint && kind <= reflect.Uint64:
		s.kind, name = uintSteps[t.Size()], "u"+bits
	case kind == reflect.Float32:
		s.kind, name = stepFloat32, "f32"
	case kind == reflect.Float64:
		s.kind, name = stepWord, "f64"
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		s.kind, name = stepBytes, "bytes"
	case kind == reflect.Struct:
		return `"type":"object","fields":[` + strings.Join(l.addFields(t, at, f), ",") + "]"
	case kind == reflect.Slice, kind == reflect.Map && t.Key().Kind() == reflect.String:
		name, rest = s.describeElements(f)
	default:
		f.refuse("the type " + t.String() + " is not supported; use json.RawMessage for any value")
	}
	if f.unit != "" && s.inner == nil {
		rest = `,"unit":"` + f.unit + `"`
	}
	if s.kind != stepJSON && (kind <= reflect.Float64 || name == "string") {
		rest += `,"fill":true`
	}
	l.add(s, size)
	return `"type":"` + name + `"` + rest
}

// describeElements completes the step for a slice or map.
func (s *step) describeElements(f field) (name, of string) {
	s.inner = &layout{typ: s.typ.Elem(), origin: -1}
	of = `,"of":{` + s.inner.addValue(s.typ.Elem(), 0, field{options{unit: f.unit}, f.path, f.depth + 1}) + "}"
	s.kind, name = stepSlice, "array"
	if s.inner.finish(); s.typ.Kind() == reflect.Map {
		s.kind, name = stepMap, "map"
	} else if s.inner.flat {
		s.kind, s.unit = stepFlatSlice, s.inner.size
	}
	return name, of
}

type jsonValue interface {
	MarshalJSON() ([]byte, error)
	UnmarshalJSON([]byte) error
}

type textValue interface {
	MarshalText() ([]byte, error)
	UnmarshalText([]byte) error
}
