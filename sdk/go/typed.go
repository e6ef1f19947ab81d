package wasmill

import (
	"reflect"
	"unsafe"
)

// Each registers a handler that gets the fields of each value, decoded by the broker. See Typed.
func Each[T any](handle func(fields *T, out *Output)) { Register(Typed(handle)) }

// Typed returns a transform whose handler gets the fields of each value in a struct. Keep and Route write the changes made so far
// into the value, and leave all other bytes as they are. A value that does not fit T fails its record.
//
// A field has the name in its json tag, or else its own name in any case. It can be a boolean, number, string, []byte, Decimal,
// json.Number, time.Time, struct, slice, map with string keys or pointer, or have methods that marshal it as JSON or text.
//
// A missing or null field is the zero value. As with encoding/json, the output has every boolean, number and string of the struct,
// also a zero. To leave a field missing or null, use a pointer, omitempty or omitzero. With these options, a change to the zero value
// removes the field. A pointer set to nil writes null. An Avro null or an unset Protobuf field stays unset while it is zero; use a
// pointer to write a zero there. The tag wasmill takes:
//
//	required         fail a record in which it is missing or null
//	s, ms, us, ns    the unit of a time.Time that is a number
//
// The struct is reused for the next record, but the strings, slices and maps in it may be retained. A timer gets the zero value.
// Typed panics if T has a field of another type.
func Typed[T any](handle func(fields *T, out *Output)) Transform {
	root, declaration := describeRoot(reflect.TypeFor[T]())
	fields := new(T)
	b := &binding{root: root, value: unsafe.Pointer(fields)}
	return Transform{
		declaration: &declared{text: declaration, announce: hostDeclareFields},
		Record: func(r *Record, out *Output) {
			*fields = *new(T)
			b.begin(r)
			handle(fields, out)
		},
	}
}

// declared is the declaration of a typed transform. Only Typed refers to the import, so other modules lack it.
type declared struct {
	text     string
	announce func(text string)
}

// Decimal is the exact text of a number, such as "12.30". The value can have it as a number or in a string.
type Decimal string

// Origin tells the broker which object of the input a struct came from, so that its undeclared members stay with it. Embed it
// if the handler changes, reorders or removes the elements of a slice; without it, such a record fails. Also embed it in a struct
// that the handler assigns to another field or map key, which otherwise gets only the declared fields. A new object has the zero value.
type Origin struct{ id uint64 } //nolint:unused // frames are copied into it by offset

// Record returns the record that the handler was called for. Value is not available in a typed transform.
func (o *Output) Record() *Record { return o.record }

// EmitFields is Emit with the value of the record, as the handler of a typed transform has changed it so far.
func (o *Output) EmitFields(e Emission) {
	if o.record.binding == nil {
		panic("wasmill: EmitFields needs a transform from Each or Typed")
	}
	if e.Value = nil; !o.rejected {
		o.emit(e, 0, 0)
		o.record.binding.encode(&o.list[len(o.list)-1], &o.arena)
	}
}

// binding connects the struct of a typed transform to the frames of sdk/spec/fields-v1.md.
type binding struct {
	root  *layout
	value unsafe.Pointer

	given   []byte // nil for a timer; if the layout borrows, a copy into which the decoded strings and slices point
	free    []byte // for such copies
	made    []byte // given, with the changes
	changed bool   // a slot has been written; see patchUnlessZero
}

// chunkBytes is small because a retained string keeps its whole chunk alive.
const chunkBytes = 4 << 10

func (b *binding) begin(r *Record) {
	frame := r.batch.bytes(r.d.valueOff, r.d.valueLen)
	if b.given, r.binding = frame, b; frame == nil {
		return
	}
	if b.root.borrows {
		size := (len(frame) + slotSize - 1) &^ (slotSize - 1)
		if size > len(b.free) {
			words := make([]uint64, max(size, chunkBytes)/slotSize)
			b.free = unsafe.Slice((*byte)(unsafe.Pointer(&words[0])), len(words)*slotSize)
		}
		b.given, b.free = b.free[:len(frame)], b.free[size:]
		copy(b.given, frame)
	}
	start := unsafe.Pointer(unsafe.SliceData(b.given))
	b.root.decode(b.value, start, start)
}

// encode makes the struct the value of an action. It does not look for changes, which the broker finds faster.
func (b *binding) encode(a *action, in *arena) {
	b.made = append(in.free(), b.given...)
	if b.given == nil {
		b.extend(b.root.size)
	}
	b.patch(b.root, b.value, 0)
	a.flags, a.valuePtr, a.valueLen = a.flags&^flagInheritValue|flagFrame, in.adopt(b.made), uint32(len(b.made))
}
