package schema

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

func TestOverriddenFieldsAreFound(t *testing.T) {
	s := compiled(t, Protobuf, `syntax="proto2"; message M { optional string s=1; oneof o { string a=2; int32 b=3; } optional M m=4;
		repeated M list=5; map<string,string> texts=6; map<int32,string> numbers=7; map<bool,string> flags=8;
		optional group G=9 { optional string s=1; } repeated string tags=10; extensions 11; } extend M { optional string x=11; }`)
	const twice = "\x0a\x01a\x0a\x01b"
	for payload, want := range map[string]bool{
		twice:                                true,
		"\x12\x01a\x18\x05":                  true, // two members of the oneof
		"\x22\x03\x0a\x01a\x22\x03\x0a\x01b": true, // merged messages
		"\x22\x06" + twice:                   true,
		"\x2a\x00\x2a\x06" + twice:           true,
		"\x4b" + twice + "\x4c":              true,
		"\x5a\x01a\x5a\x01b":                 true, // the extension

		"\x32\x06\x0a\x01k\x12\x01a\x32\x03\x0a\x01k":               true,
		"\x32\x05\x0a\x00\x12\x01a\x32\x00":                         true, // an empty and a missing key
		"\x32\x06\x12\x01a\x12\x01b":                                true, // two values in an entry
		"\x3a\x05\x08\x01\x12\x01a\x3a\x06\x08\x81\x80\x80\x80\x10": true, // equal in 32 bits
		"\x42\x05\x08\x01\x12\x01a\x42\x02\x08\x02":                 true, // both are true
		"\x32\x05\x08\x01\x12\x01a\x32\x00":                         true, // a key of the wrong type is missing
		"\x3a\x06\x0a\x01k\x12\x01a\x3a\x00":                        true,

		"\x18\x05\x0a\x01a":                  false, // only out of order
		"\x52\x01a\x0a\x01a\x52\x01a":        false,
		"\x2a\x03\x0a\x01a\x2a\x03\x0a\x01b": false,
		"\x32\x03\x0a\x01l\x32\x03\x0a\x01k": false,
		"\x3a\x02\x08\x01\x3a\x02\x08\x02":   false,
		"\x62\x01a\x62\x01b":                 false, // unknown fields stay
	} {
		value := framed("\x00" + payload)
		text, err := s.AppendJSON(nil, value)
		if err != nil {
			t.Fatalf("%q: %v", payload, err)
		}
		if got := s.MayOverride(value); got != want {
			t.Errorf("%q: got %t", payload, got)
		}
		if again, err := s.Encode(new(Scratch), nil, text, value); err != nil || s.MayOverride(again) {
			t.Errorf("%q is encoded as %q, %v", payload, again, err)
		}
	}
}

func TestMarshaledMessagesOverrideNothing(t *testing.T) {
	for seed := range uint64(300) {
		r := &sampler{Rand: rand.New(rand.NewPCG(seed, 3))}
		s := compiled(t, Protobuf, r.protoSchema())
		message := s.format.(*protoFormat).file.Messages().Get(0)
		for range 10 {
			payload, err := proto.MarshalOptions{AllowPartial: true}.MarshalAppend([]byte{0}, r.protoMessage(message, 0))
			if err != nil || s.MayOverride(framed(string(payload))) {
				t.Fatalf("seed %d: %q, %v", seed, payload, err)
			}
			s.MayOverride(framed(string(r.protoPayload(t, message)))) // damaged values must not panic
		}
	}
}

// wireFields returns well-formed fields whose wire types often differ from those of the message, which may be nil.
func (r *sampler) wireFields(message protoreflect.MessageDescriptor, depth int) (b []byte) {
	for range r.IntN(5) {
		number, wire := protowire.Number(1+r.IntN(3)), protowire.Type(r.IntN(4))
		var inner protoreflect.MessageDescriptor
		if message != nil && message.Fields().Len() > 0 {
			fd := message.Fields().Get(r.IntN(message.Fields().Len()))
			if number, inner = fd.Number(), fd.Message(); r.IntN(4) > 0 {
				wire = wireType(fd.Kind())
			}
		}
		var content []byte
		if depth < 3 && inner != nil {
			content = r.wireFields(inner, depth+1)
		} else if wire == protowire.BytesType {
			content = []byte("ab"[:r.IntN(3)])
		}
		switch b = protowire.AppendTag(b, number, wire); wire {
		case protowire.VarintType:
			b = protowire.AppendVarint(b, r.Uint64N(3))
		case protowire.Fixed32Type:
			b = protowire.AppendFixed32(b, r.Uint32N(3))
		case protowire.Fixed64Type:
			b = protowire.AppendFixed64(b, r.Uint64N(3))
		case protowire.BytesType:
			b = protowire.AppendBytes(b, content)
		default:
			b = protowire.AppendTag(append(b, content...), number, protowire.EndGroupType)
		}
	}
	return b
}

func TestFieldsOfAnyWireTypeAreConvertedOrRefused(t *testing.T) {
	converted, refused := 0, 0
	for seed := range uint64(300) {
		r := &sampler{Rand: rand.New(rand.NewPCG(seed, 4))}
		s := compiled(t, Protobuf, r.protoSchema())
		for range 100 {
			value := framed("\x00" + string(r.wireFields(s.format.(*protoFormat).file.Messages().Get(0), 0)))
			text, err := s.AppendJSON(nil, value)
			if err != nil {
				refused++
				continue
			}
			converted++
			s.MayOverride(value)
			again, err := s.Encode(new(Scratch), nil, text, value)
			if err != nil {
				t.Fatalf("seed %d: %q, which is %s, cannot be encoded: %v", seed, value, text, err)
			}
			if same, err := s.AppendJSON(nil, again); err != nil || !bytes.Equal(same, text) {
				t.Fatalf("seed %d: %q changes from %s to %s, %v", seed, value, text, same, err)
			}
		}
	}
	if converted < 10_000 || refused == 0 {
		t.Errorf("%d values were converted, and %d refused", converted, refused)
	}
}
