package schema

import (
	"math"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// planFor returns the plan of a payload, and the offset of its message. It returns nil unless the message is canonical apart from
// its maps, and certainly converts to JSON. The JSON then has all the information of the message.
func (f *protoFormat) planFor(payload []byte) (plan *protoPlan, at int) {
	var one [1]protoreflect.MessageDescriptor
	candidates, body, err := f.messagesOf(one[:0], payload)
	if err != nil || len(candidates) != 1 || len(payload) > maxPlannedBytes {
		return nil, 0
	}
	plan, at = f.plans()[candidates[0]], len(payload)-len(body)
	c := protoChecker{budget: structureBudget(payload), maps: true}
	if !c.message(plan, payload, at, 0, nil) {
		return nil, 0
	}
	return plan, at
}

// protoChecker decides whether a payload is canonical, and whether its JSON certainly fits a budget.
type protoChecker struct {
	budget int  // bytes of JSON, apart from the content of strings and bytes
	maps   bool // it also accepts the entries of maps with string keys, in any order
}

// message checks the end of in, from an offset on. bounds, unless it is nil, gets those of an Index.
func (c *protoChecker) message(plan *protoPlan, in []byte, at, depth int, bounds []int32) bool {
	if c.budget -= plan.jsonBytes; c.budget < 0 || !plan.supported || depth >= maxProtoDepth/2 {
		return false
	}
	oneof, bounded := 0, 0
	for rest := plan.marshaled; at < len(in); {
		tag := uint64(in[at])
		if tag >= 0x80 {
			tag, _ = shortestVarint(in, at)
		}
		for len(rest) > 0 && rest[0].tag != tag {
			rest = rest[1:]
		}
		if len(rest) == 0 || rest[0].oneof > 0 && rest[0].oneof == oneof {
			return false
		}
		f := rest[0]
		for ; bounds != nil && bounded <= f.position; bounded++ {
			bounds[bounded] = int32(at)
		}
		if oneof = f.oneof; !f.list || f.packed {
			rest = rest[1:]
		}
		at += f.tagBytes
		switch end := f.shortText(in, at); {
		case end > 0 && isASCII(in, at+1, end):
			at = end
		case f.packed:
			at = c.packed(f, in, at)
		default:
			at = c.value(f, in, at, depth)
		}
		if at < 0 {
			return false
		}
	}
	for ; bounded < len(bounds); bounded++ {
		bounds[bounded] = int32(at)
	}
	return c.budget >= 0
}

// packed is value for a packed list.
func (c *protoChecker) packed(f *protoStep, in []byte, at int) (end int) {
	length, end := delimited(in, at)
	if length == 0 {
		return -1
	}
	for at = end - int(length); at >= 0 && at < end; {
		at = c.value(f, in[:end], at, 0)
	}
	return at
}

// value returns the offset after a value, or a negative number.
func (c *protoChecker) value(f *protoStep, in []byte, at, depth int) (end int) {
	value, end := f.read(in, at)
	valid := end >= 0 && (value != 0 || f.presence || f.list)
	if f.list { // the plan has counted any other value, so adding or removing a string does not change the cost in an Index
		c.budget -= f.jsonBytes
	}
	switch f.kind {
	case protoreflect.StringKind:
		valid = valid && (isASCII(in, end-int(value), end) || utf8.Valid(in[end-int(value):end]))
	case protoreflect.MessageKind:
		valid = valid && (!f.isMap || c.acceptsEntry(f.message, depth+1)) && c.message(f.message, in[:end], end-int(value), depth+1, nil)
	case protoreflect.BoolKind:
		valid = valid && value <= 1
	case protoreflect.Int32Kind, protoreflect.EnumKind:
		valid = valid && uint64(int32(value)) == value
	case protoreflect.Uint32Kind, protoreflect.Sint32Kind:
		valid = valid && value <= math.MaxUint32
	case protoreflect.FloatKind: // the library converts it to 64 bits, which can change the bits of a NaN
		valid = valid && !math.IsNaN(float64(math.Float32frombits(uint32(value)))) && value != 1<<31
	case protoreflect.DoubleKind: // an edit can turn the JSON of a negative zero into 0; see sameFloat
		valid = valid && value != 1<<63
	default:
	}
	if !valid {
		return -1
	}
	return end
}

// acceptsEntry checks the type of a map entry, and the empty message that stands for a missing value.
func (c *protoChecker) acceptsEntry(entry *protoPlan, depth int) bool {
	value := entry.fields[entryValue].message
	return c.maps && entry.hasStringKey() && (value == nil || c.message(value, nil, 0, depth+1, nil))
}
