package wasmill

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// word returns the address of a slot. It is valid until the frame grows.
func (b *binding) word(at int) *uint64 {
	return (*uint64)(unsafe.Add(unsafe.Pointer(unsafe.SliceData(b.made)), at))
}

func (b *binding) set(at int, word uint64) {
	if *b.word(at) != word {
		*b.word(at), b.changed = word, true
	}
}

// span returns the offset and the length or count in a slot.
func (b *binding) span(at int) (offset, n int) {
	word := *b.word(at)
	return int(uint32(word)), int(word >> 32)
}

// extend appends n zeros to the frame, and returns their offset.
func (b *binding) extend(n int) int {
	b.made = append(b.made, make([]byte, n)...)
	return len(b.made) - n
}

// patch makes the slot at an offset of b.made that of a Go value. What is equal already stays as the broker gave it.
func (b *binding) patch(l *layout, value unsafe.Pointer, slot int) {
	for i := range l.steps {
		s := &l.steps[i]
		from, at := unsafe.Add(value, s.at), slot+s.slot
		switch {
		case s.kind == stepWord:
			b.set(at, *(*uint64)(from))
		case s.kind != stepString && s.kind <= stepSlice && *(*[]byte)(from) == nil:
			b.set(at, 0) // the slot can be that of an object which this one replaces
		case s.kind <= stepFlatSlice:
			data := *(*string)(from) // a slice begins like a string
			start := uintptr(unsafe.Pointer(unsafe.StringData(data))) - uintptr(unsafe.Pointer(unsafe.SliceData(b.given)))
			// What is still where it was decoded has been copied with the frame.
			if offset, n := b.span(at); n != len(data) || n > 0 && (start != uintptr(offset) || offset >= len(b.given)) {
				b.setRange(at, unsafe.String(unsafe.StringData(data), len(data)*s.unit), len(data))
			} else if n == 0 && s.kind != stepString {
				b.setRange(at, "", 0) // unlike nil, an empty slice is written if the field is missing
			}
		default:
			b.patchStep(s, from, at)
		}
	}
}

// setRange gives a slot new data, with its length or count.
func (b *binding) setRange(at int, data string, n int) {
	*b.word(at), b.changed = uint64(len(b.made))|uint64(n)<<32, true
	b.made = append(b.made, data...)
}

func (b *binding) patchStep(s *step, from unsafe.Pointer, at int) {
	switch s.kind {
	case stepUint8:
		b.set(at, uint64(*(*uint8)(from)))
	case stepUint16:
		b.set(at, uint64(*(*uint16)(from)))
	case stepUint32:
		b.set(at, uint64(*(*uint32)(from)))
	case stepInt8:
		b.set(at, uint64(*(*int8)(from)))
	case stepInt16:
		b.set(at, uint64(*(*int16)(from)))
	case stepInt32:
		b.set(at, uint64(*(*int32)(from)))
	case stepFloat32:
		b.set(at, math.Float64bits(float64(*(*float32)(from))))
	case stepTime:
		t := reflect.NewAt(s.typ, from).Interface().(timeValue)
		_, zone := t.Zone()
		b.set(at, uint64(t.Unix()))
		b.set(at+slotSize, uint64(t.Nanosecond())|uint64(uint32(zone))<<32)
	case stepJSON, stepText:
		b.patchMarshaled(s, from, at)
	case stepSlice:
		b.patchSlice(s.inner, *(*[]byte)(from), at)
	case stepMap:
		b.patchMap(s, reflect.NewAt(s.typ, from).Elem(), at)
	case stepUnlessZero:
		b.patchUnlessZero(s, from, at)
	default:
		if from = *(*unsafe.Pointer)(from); from == nil {
			b.set(at, 0)
			return
		}
		b.set(at, 1)
		b.patch(s.inner, from, at+slotSize)
	}
}

// patchUnlessZero makes a value absent if it is zero, unless the input has that zero.
func (b *binding) patchUnlessZero(s *step, from unsafe.Pointer, at int) {
	if *b.word(at) == 0 {
		if !s.isZero(from) {
			b.set(at, 1)
			b.patch(s.inner, from, at+slotSize)
		}
		return
	}
	earlier := b.changed // of an enclosing value
	b.changed = false
	if b.patch(s.inner, from, at+slotSize); b.changed && s.isZero(from) {
		b.set(at, 0)
	}
	b.changed = b.changed || earlier
}

func (s *step) isZero(from unsafe.Pointer) bool {
	if s.typ.Kind() == reflect.String { // the most common case, without the search that NewAt makes for the pointer type
		return *(*string)(from) == ""
	}
	v := reflect.NewAt(s.typ, from).Elem()
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() == 0
	}
	return v.IsZero()
}

// patchMarshaled keeps the input's text if that stands for the same value. A missing field stays missing if it marshals as null.
func (b *binding) patchMarshaled(s *step, from unsafe.Pointer, at int) {
	offset, n := b.span(at)
	now, old := s.marshal(reflect.NewAt(s.typ, from)), b.made[offset:offset+n]
	if now == string(old) {
		return
	}
	if n > 0 {
		original := reflect.New(s.typ)
		if s.unmarshal(original, old); now == s.marshal(original) {
			return
		}
	}
	if s.kind == stepJSON && now == "null" {
		b.set(at, 0)
		return
	}
	b.setRange(at, now, len(now))
}

func (s *step) marshal(pointer reflect.Value) string {
	var data []byte
	var err error
	if s.kind == stepJSON {
		data, err = pointer.Interface().(jsonValue).MarshalJSON()
	} else {
		data, err = pointer.Interface().(textValue).MarshalText()
	}
	s.check(err)
	return text(data)
}

// patchSlice takes a slice of any type that is not nil, and whose elements have a layout.
func (b *binding) patchSlice(l *layout, slice []byte, at int) {
	elements := unsafe.Pointer(unsafe.SliceData(slice))
	offset, n := b.span(at)
	same := n == len(slice) && n > 0
	for i := 0; same && l.origin >= 0 && i < n; i++ {
		same = l.originOf(elements, i) == *b.word(offset + i*l.size + l.steps[l.origin].slot)
	}
	if !same {
		offset = b.rearrange(l, elements, len(slice), at)
	}
	for i := range slice {
		b.patch(l, unsafe.Add(elements, i*l.goSize), offset+i*l.size)
	}
}

func (l *layout) originOf(elements unsafe.Pointer, i int) uint64 {
	return *(*uint64)(unsafe.Add(elements, i*l.goSize+l.steps[l.origin].at))
}

// rearrange gives an array count new slots, and returns their offset. Each starts as the slot that its element came from.
func (b *binding) rearrange(l *layout, elements unsafe.Pointer, count, at int) int {
	old, n := b.span(at)
	offset := b.extend(count * l.size)
	*b.word(at), b.changed = uint64(offset)|uint64(count)<<32, true
	if l.origin < 0 {
		copy(b.made[offset:], b.made[old:old+n*l.size])
		return offset
	}
	slots := make(map[uint64]int, n)
	for slot := old; slot < old+n*l.size; slot += l.size {
		slots[*b.word(slot + l.steps[l.origin].slot)] = slot
	}
	for i := range count {
		if slot, found := slots[l.originOf(elements, i)]; found {
			copy(b.made[offset+i*l.size:], b.made[slot:slot+l.size])
			delete(slots, l.originOf(elements, i)) // two elements must not share ranges
		}
	}
	return offset
}

// patchMap sorts the keys, so that new members have the same order in every run.
func (b *binding) patchMap(s *step, m reflect.Value, at int) {
	stride := slotSize + s.inner.size
	if m.IsNil() {
		b.set(at, 0)
		return
	}
	old, n := b.span(at)
	pairs := make(map[string]int, n)
	for pair := old; pair < old+n*stride; pair += stride {
		key, length := b.span(pair)
		pairs[text(b.made[key:key+length])] = pair
	}
	keys := m.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
	offset, value := b.extend(len(keys)*stride), reflect.New(s.inner.typ)
	*b.word(at), b.changed = uint64(offset)|uint64(len(keys))<<32, b.changed || len(keys) != len(pairs)
	for i, key := range keys {
		pair := offset + i*stride
		if from, found := pairs[key.String()]; found {
			copy(b.made[pair:], b.made[from:from+stride])
		} else {
			b.setRange(pair, key.String(), key.Len())
		}
		value.Elem().Set(m.MapIndex(key))
		b.patch(s.inner, value.UnsafePointer(), pair+slotSize)
	}
}
