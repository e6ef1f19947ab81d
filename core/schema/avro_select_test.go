package schema

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// avroSample is a random type with a generator of its payloads.
type avroSample struct {
	schema  string
	payload func() []byte
}

type sampler struct {
	*rand.Rand
	records int
}

// long is sometimes padded, which an unchanged value must stay.
func (r *sampler) long(n int64) []byte {
	b := binary.AppendVarint(nil, n)
	if r.IntN(12) == 0 {
		b[len(b)-1] |= 0x80
		b = append(b, 0)
	}
	return b
}

func (r *sampler) word() string {
	s := strings.Repeat("abcdefg", 12)[:r.IntN(3)*r.IntN(40)]
	if at := r.IntN(len(s) + 1); r.IntN(5) == 0 {
		s = s[:at] + []string{`"`, `\`, "\n", "é", "\x7f"}[r.IntN(5)] + s[at:]
	}
	return s
}

func (r *sampler) text() []byte {
	s := r.word()
	return append(r.long(int64(len(s))), s...)
}

func (r *sampler) record(depth int) avroSample {
	var fields []string
	var parts []avroSample
	for i := range 1 + r.IntN(5) {
		parts = append(parts, r.sample(depth+1))
		fields = append(fields, fmt.Sprintf(`{"name":"f%d","type":%s}`, i, parts[i].schema))
	}
	r.records++
	return avroSample{fmt.Sprintf(`{"type":"record","name":"R%d","fields":[%s]}`, r.records, strings.Join(fields, ",")), func() (b []byte) {
		for _, part := range parts {
			b = append(b, part.payload()...)
		}
		return b
	}}
}

func (r *sampler) sample(depth int) avroSample {
	switch kind := r.IntN(12 - 4*(depth/3)); kind {
	case 0:
		return avroSample{`"long"`, func() []byte { return r.long(r.Int64N(1<<r.IntN(50)) - 9) }}
	case 1:
		return avroSample{`"int"`, func() []byte { return r.long(r.Int64N(200)) }}
	case 2:
		return avroSample{`"double"`, func() []byte {
			bits := []uint64{r.Uint64(), math.Float64bits(float64(r.IntN(2000)) / 100), 0, 1 << 63}
			return binary.LittleEndian.AppendUint64(nil, bits[r.IntN(len(bits))])
		}}
	case 3:
		return avroSample{`{"type":"string","logicalType":"uuid"}`, r.text}
	case 4:
		return avroSample{`"bytes"`, r.text}
	case 5:
		return r.rareSample()
	case 8:
		return r.record(depth)
	case 9, 10:
		branch := avroSample{`"string"`, r.text}
		if kind == 9 {
			branch = r.record(depth)
		} else if other := r.sample(3); r.IntN(2) == 0 {
			branch = other
		}
		return avroSample{`["null",` + branch.schema + `]`, func() []byte {
			if r.IntN(4) == 0 {
				return r.long(0)
			}
			return append(r.long(1), branch.payload()...)
		}}
	case 11:
		item := r.sample(depth + 1)
		return avroSample{`{"type":"array","items":` + item.schema + `}`, func() []byte {
			if r.IntN(6) == 0 {
				return slices.Concat(r.long(1), item.payload(), r.long(1), item.payload(), r.long(0))
			}
			return slices.Concat(r.long(2), item.payload(), item.payload(), r.long(0))
		}}
	}
	return avroSample{`"string"`, r.text}
}

func (r *sampler) rareSample() avroSample {
	switch r.records++; r.IntN(5) {
	case 0:
		return avroSample{`"boolean"`, func() []byte { return []byte{byte(r.IntN(2))} }}
	case 1:
		return avroSample{`"float"`, func() []byte { return binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(r.IntN(99))/10)) }}
	case 2:
		return avroSample{fmt.Sprintf(`{"type":"enum","name":"E%d","symbols":["A","B"]}`, r.records), func() []byte { return r.long(r.Int64N(2)) }}
	case 3:
		return avroSample{`{"type":"int","logicalType":"time-millis"}`, func() []byte { return r.long(r.Int64N(1e6)) }}
	}
	return avroSample{`{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`, func() []byte { return []byte{2, byte(r.Uint32())} }}
}

var jsonScalar = regexp.MustCompile(`:("([^"\\]|\\.)*"|null|true|false|-?\d+(\.\d+)?\b)`)

// edit replaces some values of members.
func (r *sampler) edit(text []byte) []byte {
	replacements := []string{`"***"`, `"***"`, `"***"`, `""`, `"` + strings.Repeat("y", 70) + `"`, `"\u0041"`, `"ü"`, `null`, `7`, `true`, ` "a"`, `"a`}
	numbers := []string{"7", "-300", "0", "-0", "2.5", "3.0", "1e2", "07", "1.", "4294967296", "9223372036854775808"}
	return jsonScalar.ReplaceAllFunc(text, func(old []byte) []byte {
		if r.IntN(4) > 0 {
			return old
		}
		if old[1] != '"' && r.IntN(3) > 0 {
			return []byte(":" + numbers[r.IntN(1+r.IntN(len(numbers)))])
		}
		return []byte(":" + replacements[r.IntN(1+r.IntN(len(replacements)))])
	})
}

// objectOf returns an object with some members of another, which are in the order of their names. Those in changed differ.
func objectOf(all map[string]json.RawMessage, names []string, changed map[string][]byte) []byte {
	var parts []string
	for _, name := range names {
		member := changed[name]
		if member == nil {
			member = fmt.Appendf(nil, "%q:%s", name, all[name])
		}
		parts = append(parts, string(member))
	}
	return []byte("{" + strings.Join(parts, ",") + "}")
}

// compareEdit requires that a Selection shows the chosen members of a valid value, and encodes a random edit of them as the
// reference does. The Index of a spliced value must equal a new one. It reports whether a change was spliced.
func (r *sampler) compareEdit(t *testing.T, s, reference *Schema, selection *Selection, value []byte, chosen []string) (spliced bool) {
	t.Helper()
	var w Scratch
	var all map[string]json.RawMessage
	whole, wholeErr := reference.AppendJSON(nil, value)
	index := slices.Clone(s.Select(nil).Index(&w, value, nil)) // as an earlier stage with other fields leaves it
	part, err := selection.AppendJSON(&w, nil, value, selection.Index(&w, value, index))
	if err = errors.Join(err, wholeErr, json.Unmarshal(whole, &all)); err != nil || !bytes.Equal(part, objectOf(all, chosen, nil)) {
		t.Fatalf("%s: %s of %s (%v)", s.Text, part, whole, err)
	}
	changed := map[string][]byte{}
	for _, name := range chosen {
		changed[name] = r.edit(fmt.Appendf(nil, "%q:%s", name, all[name]))
	}
	made := objectOf(all, chosen, changed)
	want, wantErr := reference.Encode(&w, nil, objectOf(all, slices.Sorted(maps.Keys(all)), changed), value)
	encoded, moved, err := selection.Encode(&w, nil, made, value, index)
	if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(encoded, want) {
		t.Fatalf("%s: %s becomes %s:\n%q, %v; want\n%q, %v", s.Text, part, made, encoded, err, want, wantErr)
	}
	if moved != nil && !slices.Equal(moved, selection.Index(&w, encoded, nil)) {
		t.Fatalf("%s: the index of %q is %v, want %v", s.Text, encoded, moved, selection.Index(&w, encoded, nil))
	}
	return moved != nil && !bytes.Equal(encoded, value)
}

func TestAvroSelectionEqualsTheWholeConversion(t *testing.T) {
	var w Scratch
	spliced, refused := 0, 0
	for seed := range uint64(400) {
		r := &sampler{Rand: rand.New(rand.NewPCG(seed, 1))}
		sample := r.record(0)
		s := compiled(t, Avro, sample.schema)
		var chosen []string
		for i, f := range s.format.(*avroFormat).root.fields {
			if r.IntN(2) == 0 || i == 0 && r.IntN(2) == 0 {
				chosen = append(chosen, f.name)
			}
		}
		selection := s.Select(chosen)
		for range 30 {
			value := framed(string(sample.payload()))
			if r.IntN(8) == 0 {
				value[headerSize+r.IntN(len(value)-headerSize)] ^= 1 << r.IntN(8)
			}
			_, wholeErr := s.AppendJSON(nil, value)
			if err := s.Check(&w, value); (err == nil) != (wholeErr == nil) {
				t.Fatalf("seed %d, %q: the check returns %v, and the conversion %v", seed, value, err, wholeErr)
			}
			if covered := selection.Index(&w, value, nil) != nil; covered != (wholeErr == nil) {
				t.Fatalf("seed %d, %q: covered is %t, and the error of the whole value %v", seed, value, covered, wholeErr)
			} else if !covered {
				refused++
				continue
			}
			if r.compareEdit(t, s, s, selection, value, chosen) {
				spliced++
			}
		}
	}
	if spliced < 500 || refused < 100 {
		t.Errorf("only %d edits were spliced, and %d values refused", spliced, refused)
	}
}

func TestIndexOfAnotherSchemaIsNotUsed(t *testing.T) {
	const text = `{"type":"record","name":"R","fields":[{"name":"a","type":%q},{"name":"b","type":"string"}]}`
	var w Scratch
	value := framed("\x02\xff\x02x")
	known := slices.Clone(compiled(t, Avro, fmt.Sprintf(text, "bytes")).Select(nil).Index(&w, value, nil))
	if known == nil {
		t.Fatal("the value has no index")
	}
	if index := compiled(t, Avro, fmt.Sprintf(text, "string")).Select([]string{"b"}).Index(&w, value, known); index != nil {
		t.Errorf("a value with an invalid string has the index %v", index)
	}
}
