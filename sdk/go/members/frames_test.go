package members

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

var (
	randomKeys    = []string{"a", "b", "c", "d", `\u0061`, `\u00e9\"`}
	randomScalars = []string{
		"null", "true", "false", "0", "-0", "7", "-9223372036854775808", "18446744073709551616", "1.50", "0.1", "-2E-7", "1e999",
		"0.1234567890123456789", `""`, `"x"`, `"\ud83d\ude00\ud800\n\/é"`,
	}
)

func pick[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }

// randomJSON has no repeated members.
func randomJSON(r *rand.Rand, depth int) string {
	gap := func() string { return pick(r, []string{"", "", " ", "\n\t"}) }
	var items []string
	switch choice := r.IntN(10); {
	case depth == 0 || depth < 4 && choice < 4:
		skipped := pick(r, []int{0, 4}) // the spellings of "a"
		for _, i := range r.Perm(len(randomKeys))[r.IntN(4):] {
			if i != skipped {
				items = append(items, gap()+`"`+randomKeys[i]+`"`+gap()+":"+gap()+randomJSON(r, depth+1)+gap())
			}
		}
		return "{" + gap() + strings.Join(items, ",") + "}"
	case depth < 4 && choice < 6:
		for range r.IntN(4) {
			items = append(items, gap()+randomJSON(r, depth+1)+gap())
		}
		return "[" + gap() + strings.Join(items, ",") + "]"
	}
	return pick(r, randomScalars)
}

// model applies the same changes to the decoded frame and to the whole parse of a value.
type model struct{ *rand.Rand }

// change returns both values after some changes. n is the key of the paths that leads to them.
func (m model) change(n *node, given, whole any) (_, _ any) {
	switch v := given.(type) {
	case map[string]any:
		all := whole.(map[string]any)
		for _, name := range []string{"a", "b", "c", "d"} {
			f := n
			if n.fields != nil {
				f = n.field([]byte(name), new(int))
			}
			_, present := v[name]
			switch {
			case f == nil:
			case m.IntN(8) == 0:
				delete(v, name)
				delete(all, name)
			case present || m.IntN(4) == 0:
				v[name], all[name] = m.change(f, v[name], all[name])
			}
		}
		return v, all
	case []any:
		all := whole.([]any)
		for i := range v {
			v[i], all[i] = m.change(n, v[i], all[i])
		}
		if m.IntN(2) == 0 && !slices.ContainsFunc(v, func(e any) bool { _, ok := e.(map[string]any); return !ok }) {
			m.Shuffle(len(v), func(i, j int) { v[i], v[j], all[i], all[j] = v[j], v[i], all[j], all[i] })
			count := m.IntN(len(v) + 1)
			return v[:count], all[:count]
		}
		return v, all
	}
	if m.IntN(3) == 0 {
		given = pick(m.Rand, []any{nil, true, json.Number("12"), json.Number("2.5"), "\"\x01é", []any{}, []any{"new"}})
		whole = given
	}
	return given, whole
}

// visible returns the part of a whole parse that the paths select, with numbers in a comparable form.
func visible(n *node, v any) any {
	switch v := v.(type) {
	case map[string]any:
		part := map[string]any{}
		for name, member := range v {
			if f := n.field([]byte(name), new(int)); f != nil {
				part[name] = visible(f, member)
			} else if n.fields == nil {
				part[name] = visible(n, member)
			}
		}
		return part
	case []any:
		part := []any{}
		for _, element := range v {
			part = append(part, visible(n, element))
		}
		return part
	case json.Number:
		f, _ := v.Float64()
		return math.Float64bits(f)
	}
	return v
}

func TestDynamicFramesAgreeWithAWholeParse(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	declarations := []string{`["a"]`, `["a.b","c"]`, `["a.a.a","a.b","b.c","d"]`, `["a","b","c","d"]`}
	changed := 0
	for range 4000 {
		f, text := mustDeclare(t, `{"paths":`+pick(r, declarations)+`}`), []byte(randomJSON(r, 0))
		frame, err := f.Read(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		whole := parse(t, text)
		if got, want := visible(&node{}, f.decode(frame)), visible(f.plan.root, whole); !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: decoded %v, want %v", text, got, want)
		}
		given, _ := decodeDynamic(frame, true)
		if _, same, err := f.Write(0, encodeDynamic(nil, given), 1<<20); !same {
			t.Fatalf("%s: changed without a change: %v", text, err)
		}
		given, whole = model{r}.change(f.plan.root, given, whole)
		result, same, err := f.Write(0, encodeDynamic(nil, given), 1<<20)
		if err != nil && strings.Contains(err.Error(), "without their origin") { // scalars of a mixed array have changed places
			continue
		}
		if err != nil || !reflect.DeepEqual(parse(t, result), whole) { // numbers have their spelling
			t.Fatalf("%s: result %s, %v; want %s", text, result, err, marshal(t, whole))
		}
		if !same {
			changed++
		}
	}
	if changed < 2000 {
		t.Errorf("only %d values changed", changed)
	}
}

// checkUntrusted requires that no text and no frame cause a panic or invalid JSON.
func checkUntrusted(t *testing.T, declaration string, text, made []byte) {
	f := mustDeclare(t, declaration)
	_, err := f.Read(text)
	if err == nil && text != nil && !json.Valid(text) || errors.Is(err, errNotJSON) && json.Valid(text) && len(text) < 2*maxDepth {
		t.Fatalf("%s: %q: %v", declaration, text, err)
	}
	if err != nil {
		return
	}
	if result, _, err := f.Write(0, made, 1<<16); err == nil && (!json.Valid(result) || utf8.Valid(text) && !utf8.Valid(result)) {
		t.Fatalf("%s: %q with %x gives %q", declaration, text, made, result)
	}
}

func FuzzFrames(f *testing.F) {
	vectors := loadVectors(f)
	for i, v := range vectors {
		output, _ := hex.DecodeString(v.Output)
		f.Add(uint(i), []byte(v.Value), output)
	}
	f.Fuzz(func(t *testing.T, i uint, text, made []byte) {
		checkUntrusted(t, string(vectors[i%uint(len(vectors))].Declaration), text, made)
	})
}

func TestDamagedTextsAndFrames(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	damaged := func(b []byte, alphabet string) []byte {
		b = bytes.Clone(b)
		for range min(1+r.IntN(3), len(b)) {
			b[r.IntN(len(b))] = alphabet[r.IntN(len(alphabet))]
		}
		return b[:len(b)-r.IntN(len(b)+1)*(r.IntN(8)/7)]
	}
	for _, v := range loadVectors(t) {
		output, _ := hex.DecodeString(v.Output)
		for range 150 {
			made := damaged(output, "\x00\x01\x02\x03\x05\x06\x07\x08\x10\x18\"\xff")
			checkUntrusted(t, string(v.Declaration), damaged([]byte(v.Value), "{}[]\",:\\ 0.-enu\xff"), output)
			checkUntrusted(t, string(v.Declaration), []byte(v.Value), made)
			checkUntrusted(t, string(v.Declaration), nil, made)
		}
	}
}

func TestSmallFramesCannotCauseMuchWork(t *testing.T) {
	const levels, count = 30, 4
	nested := mustDeclare(t, `{"fields":[{"name":"a",`+strings.Repeat(`"type":"array","of":{`, levels)+`"type":"bool"`+strings.Repeat("}", levels+1)+`]}`)
	overlapping := bytes.Repeat(le.AppendUint64(nil, count<<32), count)
	if _, err := nested.Read([]byte(`{}`)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := nested.Write(0, overlapping, math.MaxInt); !errors.Is(err, errFrame) {
		t.Errorf("overlapping ranges: %v", err)
	}

	f := mustDeclare(t, `{"paths":["a.b"]}`)
	if _, err := f.Read([]byte(`{"a":[{"b":"` + strings.Repeat("x", 1<<20) + `"}]}`)); err != nil {
		t.Fatal(err)
	}
	repeated := encodeDynamic(nil, map[string]any{"a": slices.Repeat([]any{map[string]any{originKey: uint32(3)}}, 1000)})
	if _, _, err := f.Write(0, repeated, math.MaxInt); !errors.Is(err, errWork) {
		t.Errorf("a repeated origin: %v", err)
	}
}

func TestLimitsOfValues(t *testing.T) {
	f := mustDeclare(t, `{"paths":["a"]}`)
	if _, err := f.Read([]byte(`{"a":[` + strings.Repeat("0,", maxPlaces) + `0]}`)); !errors.Is(err, errTooLarge) {
		t.Errorf("many values: %v", err)
	}
	if _, err := f.Read([]byte(`{"a":` + strings.Repeat("[", 1<<20))); !errors.Is(err, errNotJSON) {
		t.Errorf("deep nesting: %v", err)
	}
	if _, err := f.Read([]byte(`{}`)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := f.Write(0, f.encode(map[string]any{"a": "0123456789"}), 17); err == nil {
		t.Error("18 bytes fit in 17")
	}
}

func TestManyMembersInAnotherOrder(t *testing.T) {
	all := map[string]any{}
	var text []string
	for i := range 100 {
		all[strconv.Itoa(i)], text = true, append(text, `"`+strconv.Itoa(i)+`":true`)
	}
	f := mustDeclare(t, `{"paths":["a"]}`)
	if _, err := f.Read([]byte(`{"a":{` + strings.Join(text, ",") + `}}`)); err != nil {
		t.Fatal(err)
	}
	maps.DeleteFunc(all, func(name string, _ any) bool { return name == "50" })
	got, _, err := f.Write(0, f.encode(map[string]any{"a": all}), 1<<20)
	if want := `{"a":{` + strings.Join(slices.Delete(text, 50, 51), ",") + `}}`; string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestMovedNumbersKeepTheirSpelling(t *testing.T) {
	for _, c := range []struct{ value, changed, want string }{
		{`{"a":[0.12345678901234567890, 1.50]}`, `{"a":[1.5,0.12345678901234568]}`, `{"a":[1.50, 0.12345678901234567890]}`},
		{`{"a":[7,2.0,2,"x"]}`, `{"a":[2,"x",2.0,3.5]}`, `{"a":[2,"x",2,3.5]}`},
		{`{"a":[7,2.0,1e2]}`, `{"a":[100,2]}`, `{"a":[1e2,2.0]}`},
		{`{"a":[[1.50],[2.50,1]]}`, `{"a":[[2.5,1],[1.5]]}`, `{"a":[[2.50,1],[1.50]]}`},
		{`{"a":[1,9007199254740993]}`, `{"a":[9007199254740992,9007199254740992.0,1]}`, `{"a":[9007199254740992,9007199254740993,1]}`},
		{`{"a":[1.50],"b":[{"c":2.50}]}`, `{"a":[1.5,2.5],"b":[{"c":2.5,"d":2.5},1.5]}`, `{"a":[1.50,2.5],"b":[{"c":2.50,"d":2.5},1.5]}`},
		{`{"a":1234.567890123456789012}`, `{"b":1234.567890123457}`, `{"b":1234.567890123456789012}`},
		{`{"a":{"c":12345678901234567.89}}`, `{"a":[1.2345678901234568e16]}`, `{"a":[12345678901234567.89]}`},
		{`{"a":0.1000000000000000000001}`, `{"b":0.1}`, `{"b":0.1}`},
		{`{"a":[1234.567890123456789012,1234.567890123456789013]}`, `{"b":1234.567890123457}`, `{"b":1234.567890123457}`},
	} {
		f := mustDeclare(t, `{"paths":["a","b"]}`)
		if _, err := f.Read([]byte(c.value)); err != nil {
			t.Fatal(err)
		}
		if got, _, err := f.Write(0, f.encode(parse(t, []byte(c.changed))), 1<<20); string(got) != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.value, got, err, c.want)
		}
	}
}

func TestNumbersOfSchemasCanBeInfinite(t *testing.T) {
	f, text := mustDeclare(t, `{"paths":["a: number"]}`), []byte(`{"a":"-Infinity"}`)
	if _, err := f.Read(text); err == nil {
		t.Error("JSON has a string for a number")
	}
	f.NonFinite = true
	if frame, err := f.Read(text); err != nil || frame[len(frame)-9] != tagFloat || !math.IsInf(numberAt(frame[len(frame)-9:]), -1) {
		t.Errorf("got %x, %v", frame, err)
	}
	if _, err := f.Read([]byte(`{"a":"1"}`)); err == nil {
		t.Error("another string is a number")
	}
}

func TestErrorsNameTheElement(t *testing.T) {
	for value, want := range map[string]string{
		`{"items":[null,{"price":1}]}`:   `field "items[0]": it is required, but null`,
		`{"items":[[],[{"price":1},2]]}`: `field "items[1][1]": expected an object, found a number`,
		`{"items":[{"price":null}]}`:     `field "items.price": it is required, but null`,
		`{"items":null}`:                 `field "items": it is required, but null`,
	} {
		if _, err := mustDeclare(t, `{"paths":["items.price: number"]}`).Read([]byte(value)); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", value, err, want)
		}
	}
}

func TestFloatsConvertAsInEncodingJSON(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 50_000 {
		text := strconv.FormatFloat(r.NormFloat64()*math.Pow10(r.IntN(16)-4), 'f', r.IntN(12), 64)
		want, _ := strconv.ParseFloat(text, 64)
		if n, places, end := shortNumber([]byte(text), 0); end != invalid && math.Float64bits(shortFloat(n, places)) != math.Float64bits(want) {
			t.Fatalf("%s is read as %v", text, shortFloat(n, places))
		}
		for _, v := range []float64{want, math.Nextafter(want, 0), r.NormFloat64() * math.Pow10(r.IntN(60)-30)} {
			if got, want := appendFloat(nil, v, 64), marshal(t, v); !bytes.Equal(got, want) {
				t.Fatalf("%s is written as %s", want, got)
			}
		}
	}
}

func TestStringsConvertAsInEncodingJSON(t *testing.T) {
	plan, err := Declare(`{"fields":[{"name":"s","type":"string"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	var frames Frames
	for position := range 20 {
		for _, odd := range []string{"", "\x7f", "é", "🎉", `"`, `\`, "\n", "é\t"} {
			want := strings.Repeat("a", position) + odd + "bc"
			frames.Reset(plan)
			frame, err := frames.Read(marshal(t, map[string]string{"s": want}))
			if err != nil || string(frame[slotBytes:]) != want {
				t.Fatalf("%q is read as %q: %v", want, frame, err)
			}
			_, _ = frames.Read([]byte(`{}`))
			if text, _, err := frames.Write(1, frame, 100); err != nil || !bytes.Equal(text, marshal(t, map[string]string{"s": want})) {
				t.Fatalf("%q is written as %s: %v", want, text, err)
			}
			frame[slotBytes+position] = 0xff
			if text, _, err := frames.Write(1, frame, 100); err == nil {
				t.Fatalf("invalid UTF-8 is written as %q", text)
			}
		}
		if frame, err := frames.Read([]byte(`{"s":"` + strings.Repeat("a", position) + "\xff\"}")); err == nil {
			t.Fatalf("invalid UTF-8 is read as %q", frame)
		}
	}
}
