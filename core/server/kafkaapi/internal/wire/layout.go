package wire

import (
	"bytes"
	"reflect"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kmsg trusts its peer. It allocates an array for any length up to the remaining bytes, which is a hundred times the
// frame, and it loops over a tag count of up to 2^32 although the frame has ended. So a request is first checked
// against its layout. kmsg publishes no schema; the layout is derived by observing how each field is encoded.

// layout is the encoding of a value in one version of a request.
type layout struct {
	kind   kind
	size   int      // of kindFixed
	fields []layout // of kindStruct; the element of kindArray and kindNullable
}

type kind uint8

const (
	kindFixed kind = iota
	kindString
	kindBytes
	kindArray
	kindStruct
	kindNullable // a struct after a byte that is -1 for null
)

// prober derives the layout of a request by changing its fields.
type prober struct{ q kmsg.Request }

func layoutOf(key kmsg.Key, version int16) layout {
	q := key.Request()
	q.SetVersion(version)
	l, _ := prober{q}.structure(reflect.ValueOf(q).Elem())
	return l
}

// change sets v to another value and back. It returns whether the encoding differed, and how much longer it was.
func (p prober) change(v, other reflect.Value) (differs bool, growth int) {
	before, saved := p.q.AppendTo(nil), reflect.New(v.Type()).Elem()
	saved.Set(v)
	v.Set(other.Convert(v.Type()))
	after := p.q.AppendTo(nil)
	v.Set(saved)
	return !bytes.Equal(before, after), len(after) - len(before)
}

// value returns the layout of v, and whether it is in this version and not tagged. A tagged value that changes from its
// default adds a tag to the encoding.
func (p prober) value(v reflect.Value) (_ layout, inline bool) {
	grows := func(other any) bool {
		_, growth := p.change(v, reflect.ValueOf(other))
		return growth == 1
	}
	switch t := v.Type(); {
	case t.Kind() == reflect.String:
		return layout{kind: kindString}, grows(v.String() + "x")
	case t == reflect.TypeFor[*string]():
		return layout{kind: kindString}, grows(new("x"))
	case t == reflect.TypeFor[[]byte]():
		return layout{kind: kindBytes}, grows([]byte("x"))
	case t.Kind() == reflect.Slice:
		return p.array(v)
	case t.Kind() == reflect.Struct:
		return p.structure(v)
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		element, inline := p.structure(v.Elem())
		return layout{kind: kindNullable, fields: []layout{element}}, inline
	}
	other := any(113) // no field's default
	switch v.Kind() {
	case reflect.Bool:
		other = !v.Bool()
	case reflect.Array:
		other = [16]byte{1}
	default:
	}
	differs, growth := p.change(v, reflect.ValueOf(other))
	return layout{size: int(v.Type().Size())}, differs && growth == 0
}

func (p prober) array(v reflect.Value) (_ layout, inline bool) {
	one := reflect.MakeSlice(v.Type(), 1, 1)
	if d, ok := one.Index(0).Addr().Interface().(interface{ Default() }); ok {
		d.Default()
	}
	inline, _ = p.change(v, one)
	v.Set(one)
	element, _ := p.value(v.Index(0))
	return layout{kind: kindArray, fields: []layout{element}}, inline
}

func (p prober) structure(v reflect.Value) (_ layout, inline bool) {
	l := layout{kind: kindStruct}
	for field, value := range v.Fields() {
		if field.Name == "UnknownTags" || field.Name == "Version" && v.Addr().Interface() == p.q {
			continue
		}
		if f, inline := p.value(value); inline {
			l.fields = append(l.fields, f)
		}
	}
	return l, len(l.fields) > 0
}

// maxElements bounds the array elements and tags of a request, each of which takes memory in it and in its response.
const maxElements = 1 << 18

// walker checks a request against its layout.
type walker struct {
	kbin.Reader
	flexible bool
	elements int
}

func (w *walker) ok() bool { return w.Ok() && w.elements <= maxElements }

func (w *walker) walk(l *layout) {
	switch l.kind {
	case kindFixed:
		w.Span(l.size)
	case kindString, kindBytes:
		w.Span(w.length(l.kind))
	case kindArray:
		for n := w.length(l.kind); n > 0 && w.ok(); n-- {
			w.elements++
			w.walk(&l.fields[0])
		}
	case kindNullable:
		if w.Int8() != -1 {
			w.walk(&l.fields[0])
		}
	case kindStruct:
		for i := range l.fields {
			w.walk(&l.fields[i])
		}
		w.tags()
	}
}

// length reads a length; null is 0.
func (w *walker) length(k kind) int {
	switch {
	case w.flexible:
		return max(0, int(w.Uvarint())-1)
	case k == kindString:
		return max(0, int(w.Int16()))
	}
	return max(0, int(w.Int32()))
}

// tags skips tagged fields and renumbers them in place, so that kmsg does not parse their unchecked contents. The only
// tagged field that the broker needs, linkquery.Tag, keeps its number.
func (w *walker) tags() {
	if !w.flexible {
		return
	}
	for n := w.Uvarint(); n > 0 && w.ok(); n-- {
		if len(w.Src) > 0 {
			w.Src[0] |= 0x7f
		}
		w.elements++
		w.Uvarint()
		w.Span(int(w.Uvarint()))
	}
}
