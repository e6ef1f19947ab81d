package schema

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// protoSchema returns a file whose messages have random fields, sometimes with their numbers out of order.
func (r *sampler) protoSchema() string {
	types := strings.Fields("string string string string string M1 M1 M0 E bytes bool int32 int64 uint32 uint64 sint32 sint64 " +
		"fixed32 fixed64 sfixed32 sfixed64 float double")
	syntax, labels := "proto3", []string{"", "", "", "", "optional ", "repeated "}
	if r.IntN(4) == 0 {
		syntax, labels = "proto2", append(slices.Repeat([]string{"optional "}, 12), "repeated ", "repeated ", "required ")
	}
	text := fmt.Sprintf(`syntax = %q; enum E { NONE = 0; ONE = 1; }`, syntax)
	for m := range 2 {
		numbers := []int{1, 2, 3, 4, 5, 17, 18, 300, 3000}
		if r.IntN(6) == 0 {
			r.Shuffle(len(numbers), func(i, j int) { numbers[i], numbers[j] = numbers[j], numbers[i] })
		}
		text += fmt.Sprintf("message M%d {", m)
		for i := range 1 + r.IntN(6) {
			text += fmt.Sprintf("%s%s f%d = %d;", labels[r.IntN(len(labels))], types[r.IntN(len(types))], i, numbers[i])
		}
		text += []string{
			"", "",
			fmt.Sprintf("map<%s, %s> f6 = %d;", []string{"string", "string", "int32"}[r.IntN(3)], types[r.IntN(len(types))], numbers[6]),
			fmt.Sprintf("oneof o { string f7 = %d; M1 f8 = %d; }", numbers[7], numbers[8]),
		}[r.IntN(4)] + "}"
	}
	return text
}

func (r *sampler) protoValue(fd protoreflect.FieldDescriptor, depth int) protoreflect.Value {
	n := (r.Int64N(1<<r.IntN(63)) - 2) * r.Int64N(2)
	switch fd.Kind() {
	case protoreflect.MessageKind:
		return protoreflect.ValueOfMessage(r.protoMessage(fd.Message(), depth+1))
	case protoreflect.StringKind:
		return protoreflect.ValueOf(r.word())
	case protoreflect.BytesKind:
		return protoreflect.ValueOf([]byte(r.word()))
	case protoreflect.BoolKind:
		return protoreflect.ValueOf(n != 0)
	case protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(n % 3))
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return protoreflect.ValueOf(int32(n))
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return protoreflect.ValueOf(uint32(n))
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return protoreflect.ValueOf(uint64(n))
	case protoreflect.FloatKind:
		return protoreflect.ValueOf(math.Float32frombits(uint32(n) << (n & 31)))
	case protoreflect.DoubleKind:
		return protoreflect.ValueOf(math.Float64frombits(uint64(n) << (n & 63)))
	default:
		return protoreflect.ValueOf(n)
	}
}

func (r *sampler) protoMessage(of protoreflect.MessageDescriptor, depth int) *dynamicpb.Message {
	m := dynamicpb.NewMessage(of)
	for i := range of.Fields().Len() {
		switch fd := of.Fields().Get(i); {
		case r.IntN(5) == 0 || depth > 2 && fd.Message() != nil:
		case fd.IsMap():
			for range r.IntN(4) {
				m.Mutable(fd).Map().Set(r.protoValue(fd.MapKey(), depth).MapKey(), r.protoValue(fd.MapValue(), depth))
			}
		case fd.IsList():
			for range r.IntN(3) {
				m.Mutable(fd).List().Append(r.protoValue(fd, depth))
			}
		default:
			m.Set(fd, r.protoValue(fd, depth))
		}
	}
	return m
}

// protoPayload is sometimes damaged, or valid without being canonical.
func (r *sampler) protoPayload(t *testing.T, of protoreflect.MessageDescriptor) []byte {
	marshal := func(b []byte) []byte {
		b, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.MarshalAppend(b, r.protoMessage(of, 0))
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	b := marshal([]byte{0})
	switch at := r.IntN(len(b)); r.IntN(12) {
	case 0:
		return marshal(b)
	case 1:
		b[at] ^= 1 << r.IntN(8)
	case 2:
		b[at] = 0
	case 3:
		return slices.Concat(b[:at], []byte{b[at] | 0x80, 0}, b[at+1:])
	case 4:
		return b[:at]
	}
	return b
}

func TestProtobufSelectionEqualsTheWholeConversion(t *testing.T) {
	var w Scratch
	spliced, refused, whole := 0, 0, 0
	for seed := range uint64(700) {
		r := &sampler{Rand: rand.New(rand.NewPCG(seed, 2))}
		text := r.protoSchema()
		s := compiled(t, Protobuf, text)
		chosen := slices.DeleteFunc(strings.Fields("f0 f1 f2 f3 f4 f5 f6 f7 f8"), func(string) bool { return r.IntN(3) == 0 })
		selection, library := s.Select(chosen), reflective(t, text)
		for range 40 {
			payload := r.protoPayload(t, s.format.(*protoFormat).file.Messages().Get(0))
			value := framed(string(payload))
			all, wholeErr := library.AppendJSON(nil, value)
			switch covered := selection.Index(&w, value, nil) != nil; {
			case covered && wholeErr != nil:
				t.Fatalf("seed %d: %q is covered, but %v", seed, value, wholeErr)
			case wholeErr != nil:
				refused++
			case !covered:
				whole++
			default:
				var fields map[string]json.RawMessage
				if err := json.Unmarshal(all, &fields); err != nil {
					t.Fatal(err)
				}
				shown := slices.DeleteFunc(slices.Clone(chosen), func(name string) bool { return fields[name] == nil })
				if r.compareEdit(t, s, library, selection, value, shown) {
					spliced++
				}
			}
		}
	}
	if spliced < 500 || refused < 500 || whole < 500 {
		t.Errorf("only %d edits were spliced, %d values refused and %d converted whole", spliced, refused, whole)
	}
}
