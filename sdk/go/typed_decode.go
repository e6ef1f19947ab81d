package wasmill

import (
	"encoding/binary"
	"math"
	"reflect"
	"strconv"
	"unsafe"
)

// The broker's frames are trusted. Checks of bounds and calls of functions are slow in a guest, so the common steps have none.

// decode fills a Go value that is zero from a slot.
func (l *layout) decode(value, slot, frame unsafe.Pointer) {
	for i := range l.steps {
		s := &l.steps[i]
		to, word := unsafe.Add(value, s.at), *(*uint64)(unsafe.Add(slot, s.slot))
		switch {
		case s.kind == stepWord:
			*(*uint64)(to) = word
		case word == 0 && s.kind != stepTime:
		case s.kind == stepString:
			*(*string)(to) = unsafe.String((*byte)(unsafe.Add(frame, uint32(word))), word>>32)
		case s.kind == stepFlatSlice || s.kind == stepBytes: // all slices have the same header
			*(*[]byte)(to) = unsafe.Slice((*byte)(unsafe.Add(frame, uint32(word))), word>>32)
		default:
			s.decode(to, unsafe.Add(slot, s.slot), frame)
		}
	}
}

func (s *step) decode(to, slot, frame unsafe.Pointer) {
	word := *(*uint64)(slot)
	offset, count := uint32(word), int(word>>32)
	switch s.kind {
	case stepUint8, stepInt8:
		*(*uint8)(to) = uint8(word)
	case stepUint16, stepInt16:
		*(*uint16)(to) = uint16(word)
	case stepUint32, stepInt32:
		*(*uint32)(to) = uint32(word)
	case stepFloat32:
		*(*float32)(to) = float32(math.Float64frombits(word))
	case stepTime:
		s.decodeTime(to, int64(word), *(*uint64)(unsafe.Add(slot, slotSize)))
	case stepJSON, stepText:
		s.unmarshal(reflect.NewAt(s.typ, to), unsafe.Slice((*byte)(unsafe.Add(frame, offset)), count))
	case stepSlice:
		elements := s.inner.allocate(count)
		for i := range count {
			s.inner.decode(unsafe.Add(elements, i*s.inner.goSize), unsafe.Add(frame, int(offset)+i*s.inner.size), frame)
		}
		*(*[]byte)(to) = unsafe.Slice((*byte)(elements), count)
	case stepMap:
		s.decodeMap(to, unsafe.Add(frame, offset), count, frame)
	case stepPointer:
		*(*unsafe.Pointer)(to) = s.inner.allocate(1)
		s.inner.decode(*(*unsafe.Pointer)(to), unsafe.Add(slot, slotSize), frame)
	default:
		s.inner.decode(to, unsafe.Add(slot, slotSize), frame)
	}
}

// allocate returns n > 0 consecutive zero values. They come from a chunk, since reflection is slow.
func (l *layout) allocate(n int) unsafe.Pointer {
	if n > l.spareCount {
		l.spareCount = max(n, chunkBytes/l.goSize)
		l.spare = reflect.MakeSlice(reflect.SliceOf(l.typ), l.spareCount, l.spareCount).UnsafePointer()
	}
	l.spareCount -= n
	return unsafe.Add(l.spare, l.spareCount*l.goSize)
}

func (s *step) decodeMap(to, pairs unsafe.Pointer, count int, frame unsafe.Pointer) {
	m, key := reflect.MakeMapWithSize(s.typ, count), reflect.New(s.typ.Key()).Elem()
	for i := range count {
		pair, value := unsafe.Add(pairs, i*(slotSize+s.inner.size)), s.inner.allocate(1)
		name := *(*uint64)(pair)
		key.SetString(unsafe.String((*byte)(unsafe.Add(frame, uint32(name))), name>>32))
		s.inner.decode(value, unsafe.Add(pair, slotSize), frame)
		m.SetMapIndex(key, reflect.NewAt(s.inner.typ, value).Elem())
	}
	reflect.NewAt(s.typ, to).Elem().Set(m)
}

// timeValue has the methods of *time.Time that the SDK needs.
type timeValue interface {
	UnmarshalBinary([]byte) error
	Unix() int64
	Nanosecond() int
	Zone() (name string, offset int)
	IsZero() bool
}

// decodeTime uses version 1 of the binary form of time.Time.
func (s *step) decodeTime(to unsafe.Pointer, seconds int64, rest uint64) {
	const secondsBefore1970, utc = 62135596800, -1
	minutes := int16(int32(rest>>32) / 60)
	if minutes == 0 {
		minutes = utc
	}
	b := binary.BigEndian.AppendUint64(append(make([]byte, 0, 15), 1), uint64(seconds+secondsBefore1970))
	b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(b, uint32(rest)), uint16(minutes))
	s.check(reflect.NewAt(s.typ, to).Interface().(timeValue).UnmarshalBinary(b))
}

func (s *step) unmarshal(pointer reflect.Value, data []byte) {
	if s.kind == stepJSON {
		s.check(pointer.Interface().(jsonValue).UnmarshalJSON(data))
	} else {
		s.check(pointer.Interface().(textValue).UnmarshalText(data))
	}
}

// check fails the record.
func (s *step) check(err error) {
	if err != nil {
		panic("field " + strconv.Quote(s.path) + ": " + err.Error())
	}
}
