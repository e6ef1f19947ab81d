package schema

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// reflective compiles a schema that converts all values with the Protobuf library.
func reflective(t testing.TB, text string) *Schema {
	s := compiled(t, Protobuf, text)
	for _, plan := range s.format.(*protoFormat).plans() {
		plan.supported = false
	}
	return s
}

var jsonToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*":?|[-+.\w]+|\[\]|\{\}`)

// rewrite replaces up to two names or values of a JSON text.
func (r *sampler) rewrite(text []byte) []byte {
	values := strings.Fields(`0 -0 0.0 1 -1 7 1e3 1.5 1e-50 3e9 -3e9 18446744073709551615 true false null "" "AA==" "ONE" "ü\n" "NaN" ` +
		`"Infinity" [] {} [0] [null] [-1,2] [""] [{}] {"k":"v"} {"b":1,"a":0,"":2} {"a":1,"a":2} {"a":{}} {"f0":1} "` + strings.Repeat("y", 200) + `"`)
	for range r.IntN(3) {
		tokens := jsonToken.FindAllIndex(text, -1)
		at := tokens[r.IntN(len(tokens))]
		with := values[r.IntN(len(values))]
		if text[at[1]-1] == ':' {
			with = fmt.Sprintf([]string{`"f%d":`, `"\u0066%d":`, `"f%d":null, "f0":`, `"f%d":"a", "f8":{}, "f1":`}[r.IntN(4)], r.IntN(10))
		}
		text = fmt.Appendf(nil, "%s%s%s", text[:at[0]], with, text[at[1]:])
	}
	return text
}

func TestProtobufPlansEqualReflection(t *testing.T) {
	var w Scratch
	printed, written, refused := 0, 0, 0
	for seed := range uint64(500) {
		r := &sampler{Rand: rand.New(rand.NewPCG(seed, 3))}
		definition := r.protoSchema()
		planned, library := compiled(t, Protobuf, definition), reflective(t, definition)
		f := planned.format.(*protoFormat)
		same := func(input []byte, convert func(*Schema) ([]byte, error)) ([]byte, bool) {
			got, err := convert(planned)
			want, wantErr := convert(library)
			// The library reports missing required fields in a random order.
			if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
				t.Fatalf("seed %d: %s\n%q gives\n%q, %v; want\n%q, %v", seed, definition, input, got, err, want, wantErr)
			}
			return got, err == nil
		}
		for range 40 {
			message := f.file.Messages().Get(r.IntN(2))
			payload := r.protoPayload(t, message)
			if message.Index() == 1 && len(payload) > 0 {
				payload = append([]byte{2, 2}, payload[1:]...)
			}
			value := framed(string(payload))
			same(value, func(s *Schema) ([]byte, error) { return nil, s.Check(&w, value) })
			text, ok := same(value, func(s *Schema) ([]byte, error) { return s.AppendJSON(nil, value) })
			if !ok {
				continue
			}
			made := r.rewrite(text)
			same(made, func(s *Schema) ([]byte, error) { return s.Create(&w, nil, 1, made) })
			if _, ok := same(made, func(s *Schema) ([]byte, error) { return s.Encode(&w, nil, made, value) }); !ok {
				refused++
			} else if _, ok := f.plans()[message].write(&Scratch{made: parsed(t, made)}, nil, &keptFields{}); ok {
				written++
			}
			if plan, _ := f.planFor(payload); plan != nil {
				printed++
			}
		}
	}
	if printed < 5000 || written < 3000 || refused < 1000 {
		t.Errorf("only %d values were printed and %d written by a plan, and %d edits refused", printed, written, refused)
	}
}

func parsed(t *testing.T, text []byte) (doc jsondoc.Doc) {
	if err := doc.Parse(text); err != nil {
		t.Fatal(err)
	}
	return doc
}

func TestAnEditKeepsTheBitsOfOtherProtobufFloats(t *testing.T) {
	s := compiled(t, Protobuf, `syntax = "proto3"; message M { double d = 1; float f = 2; bool b = 3; }`)
	for shown, field := range map[string]string{
		`"d":0`: "\x09\x00\x00\x00\x00\x00\x00\x00\x80", `"f":0`: "\x15\x00\x00\x00\x80", `"d":"NaN"`: "\x09\x07\x00\x00\x00\x00\x00\xf8\x7f",
	} {
		got, err := s.Encode(new(Scratch), nil, []byte(`{`+shown+`,"b":true}`), framed("\x00"+field))
		if want := framed("\x00" + field + "\x18\x01"); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s becomes %q, %v; want %q", shown, got, err, want)
		}
	}
}

func TestPlansReadMapEntriesOfAnySerializer(t *testing.T) {
	const definition = `syntax = "proto3"; message M { map<string, V> m = 1; map<string, int32> n = 2; } message V { int32 v = 1; }`
	// The keys are unsorted, repeated and missing, and values are missing.
	const payload = "\x00\x0a\x03\x0a\x01b" + "\x0a\x07\x0a\x01a\x12\x02\x08\x01" + "\x0a\x05\x0a\x01a\x12\x00" +
		"\x12\x03\x0a\x01z" + "\x12\x02\x10\x07" + "\x12\x00"
	const want = `{"m":{"a":{"v":0},"b":{"v":0}},"n":{"":0,"z":0}}`
	planned := compiled(t, Protobuf, definition)
	if plan, _ := planned.format.(*protoFormat).planFor([]byte(payload)); plan == nil {
		t.Error("the payload has no plan")
	}
	for _, s := range []*Schema{planned, reflective(t, definition)} {
		if got, err := s.AppendJSON(nil, framed(payload)); err != nil || string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

func BenchmarkProtobufEdit(b *testing.B) {
	const definition = `syntax = "proto3";
		message Order { int64 id = 1; string email = 2; double total = 3; repeated Item items = 4; string agent = 5; }
		message Item { string sku = 1; int32 quantity = 2; }`
	text := []byte(`{"id":1234567,"email":"a@example.org","total":19.5,"items":[{"sku":"pen","quantity":2},{"sku":"ink","quantity":1}],"agent":"curl"}`)
	for name, s := range map[string]*Schema{"planned": compiled(b, Protobuf, definition), "reflective": reflective(b, definition)} {
		b.Run(name, func(b *testing.B) {
			var w Scratch
			var decoded, encoded []byte
			value, err := s.Create(&w, nil, 1, text)
			b.ReportAllocs()
			for b.Loop() && err == nil {
				if decoded, err = s.AppendJSON(decoded[:0], value); err == nil {
					encoded, err = s.Encode(&w, encoded[:0], decoded, value)
				}
			}
			if err != nil {
				b.Fatal(err)
			}
		})
	}
}
