//go:build !race

package plugins_test

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestRedact(t *testing.T) {
	becomes(t, load(t, "redact", `{"remove":["a","u.p"],"mask":["m"]}`),
		`{"a":1,"b":2}`, `{"b":2}`,
		`{"b":2,"a":1}`, `{"b":2}`,
		`{"b":2,"a":1,"c":3}`, `{"b":2,"c":3}`,
		`{"a":1}`, `{}`,
		"{ \"b\" : 2 ,\n \"a\" : [1, {\"x\": \"}\"}] ,\t\"c\" : 3 }", "{ \"b\" : 2 ,\n \"c\" : 3 }",
		"{ \"b\" : 2 ,\n \"a\" : 1 }", `{ "b" : 2  }`,
		`{"a":1,"a":2,"b":3,"a":4}`, `{"b":3}`,
		`{"b":3,"a":4,"a":5}`, `{"b":3}`,
		`{"u":{"p":"secret","q":1},"v":{"p":2}}`, `{"u":{"q":1},"v":{"p":2}}`,
		`{"u":[{"p":1},{"q":2},[{"q":1,"p":3}]]}`, `{"u":[{},{"q":2},[{"q":1}]]}`,
		`[{"a":1},{"b":1}]`, `[{},{"b":1}]`,
		`{"m":"x"}`, `{"m":"[redacted]"}`,
		`{"m":{"deep":[1,2]} , "n":null}`, `{"m":"[redacted]" , "n":null}`,
		`{"\u006d":"x"}`, `{"\u006d":"[redacted]"}`,
		`{"b":{"a":1,"m":2}}`, "kept",
		`{"n":"a"}`, "kept",
		`"a"`, "kept",
		`{"m":"x"`, "rejected 1: the value is not valid JSON at byte 8",
		`secret`, "rejected 1: the value is not valid JSON at byte 0",
		``, "rejected 1: the value is not valid JSON at byte 0")
}

func TestRedactKeepsTheLast(t *testing.T) {
	becomes(t, load(t, "redact", `{"mask":["c"],"replacement":"\"*","keep_last":4}`),
		`{"c":"4000123412341234"}`, `{"c":"\"*1234"}`,
		`{"c":40001234}`, `{"c":"\"*1234"}`,
		`{"c":"4001234"}`, `{"c":"\"*"}`, // more than half of it would be left
		`{"c":"ä\"öü\u00e4öü\n"}`, `{"c":"\"*äöü\n"}`)
}

// TestRedactHashesAsOthersDo compares with: printf ann@x.org | openssl dgst -sha256 -hmac 0123456789abcdef
func TestRedactHashesAsOthersDo(t *testing.T) {
	const hash = `"8777c9bd7d6398b1241c1f9e269344c946bca25e1129c473a32d73f0a417cde1"`
	becomes(t, load(t, "redact", `{"hash":["mail"],"key":"0123456789abcdef"}`),
		`{"mail":"ann@x.org"}`, `{"mail":`+hash+`}`,
		`{"mail":"ann\u0040x.org"}`, `{"mail":`+hash+`}`)
}

func TestRedactHashesEqualNumbersAlike(t *testing.T) {
	g := load(t, "redact", `{"hash":["id"],"key":"0123456789abcdef"}`)
	hash := func(id string) string { return fates(g.Run(record.Record{Value: []byte(`{"id":` + id + `}`)}))[0] }
	for id, same := range map[string]bool{`"7"`: true, `7.0`: true, `0.7e1`: true, `"7.0"`: false, `70`: false} {
		if got := hash(id); got == hash(`7`) != same {
			t.Errorf("%s becomes %s, and 7 becomes %s", id, got, hash(`7`))
		}
	}
}

func TestRedactWhatIsNotJSON(t *testing.T) {
	becomes(t, load(t, "redact", `{"mask":["a"],"on_invalid":"drop"}`), `{`, "dropped")
	becomes(t, load(t, "redact", `{"mask":["a"],"on_invalid":"keep"}`), `{`, "kept")
	if got := fates(load(t, "redact", `{"mask":["a"]}`).Run(record.Record{Key: []byte("k")})); got[0] != "kept" {
		t.Errorf("a tombstone is %s", got)
	}
}

func TestRedactRefuses(t *testing.T) {
	refusals(t, "redact", map[string]string{
		`{}`:                                 `no field is named`,
		`{"mask":"card"}`:                    `"mask" must be an array, and is "card"`,
		`{"mask":["card",1]}`:                `"mask" must hold strings, and has 1`,
		`{"mask":["a..b"]}`:                  `the field "a..b" has an empty key`,
		`{"masks":["card"]}`:                 `"masks" is not known; there are "remove", "mask"`,
		`{"mask":["a"],"remove":["a"]}`:      `"mask" has the field a, which is named before`,
		`{"hash":["a"],"key":"short"}`:       `"hash" needs a secret "key" of at least 16 bytes`,
		`{"mask":["a"],"on_invalid":"skip"}`: `"on_invalid" is "skip"; it can be "reject", "drop", "keep"`,
		`{"mask":["a"],"keep_last":-1}`:      `"keep_last" must be a whole number from 0 on, and is -1`,
	})
}

func TestRedactGivesNullNoPseudonym(t *testing.T) {
	g := load(t, "redact", `{"hash":["a"],"mask":["m"],"keep_last":2,"key":"0123456789abcdef"}`)
	becomes(t, g, `[{"a": null },{"m":null}]`, `[{"a": null },{"m":"[redacted]"}]`)
	if got := fates(g.Run(record.Record{Value: []byte(`{"a":"null"}`)}))[0]; len(got) != len(`{"a":""}`)+64 {
		t.Errorf("the text null becomes %s", got)
	}
}

// TestRedactHostileValues takes deep, long and repetitive values.
func TestRedactHostileValues(t *testing.T) {
	deep := func(n int, inner string) string { return strings.Repeat("[", n) + inner + strings.Repeat("]", n) }
	becomes(t, load(t, "redact", `{"remove":["a"],"mask":["b.c"]}`),
		deep(9000, `{"a":1}`), deep(9000, `{}`),
		deep(10_001, `{"a":1}`), "rejected 1: the value is not valid JSON at byte 10000",
		strings.Repeat("[", 1<<20), "rejected 1: the value is not valid JSON at byte 10000",
		`{"b":`+deep(9000, `{"c":1}`)+`}`, `{"b":`+deep(9000, `{"c":"[redacted]"}`)+`}`,
		`{`+strings.Repeat(`"a":1,`, 1<<17)+`"z":1}`, `{"z":1}`,
		`{"z":1`+strings.Repeat(`,"a":1`, 1<<17)+`}`, `{"z":1}`)
}

// FuzzRedact compares with encoding/json: the fields are gone, and all else is there.
func FuzzRedact(f *testing.F) {
	g := load(fuzzing{f}, "redact", `{"remove":["a","b.c"],"mask":["m"],"replacement":"-"}`)
	for _, seed := range []string{
		`{"a":1,"b":{"c":[1,2],"d":"x"},"m":null}`, `{"b":[{"c":1},{"\u0063":2}]}`, ` [ {"a" : 1 , "a":2 } ] `, `{"m":"\ud83d\ude00\\"}`,
		`{"a":1e5,"x":-0.5E+3,"y":"` + strings.Repeat("long ", 30) + `"}`, `{"a":}`, `"\x"`, `01`, `{"m":1,}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		fate := fates(g.Run(record.Record{Value: value}))[0]
		if rejected := strings.HasPrefix(fate, "rejected"); rejected == json.Valid(value) {
			t.Fatalf("%q is %s", value, fate)
		} else if rejected {
			return
		}
		got := value
		if fate != "kept" {
			got = []byte(fate)
		}
		want, have := decoded(t, value), decoded(t, got)
		redacted(want, "")
		if !reflect.DeepEqual(want, have) {
			t.Fatalf("%q becomes %q", value, got)
		}
		if fate != "kept" && bytes.Equal(value, got) && !bytes.Contains(value, []byte(`"-"`)) {
			t.Fatalf("%q is changed, and is the same", value)
		}
	})
}

func decoded(t *testing.T, text []byte) (v any) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return v
}

// redacted does to a decoded value what the plugin of FuzzRedact does to its text.
func redacted(v any, in string) {
	switch v := v.(type) {
	case []any:
		for _, e := range v {
			redacted(e, in)
		}
	case map[string]any:
		switch in {
		case "":
			delete(v, "a")
			if _, ok := v["m"]; ok {
				v["m"] = "-"
			}
			redacted(v["b"], "b")
		case "b":
			delete(v, "c")
		}
	}
}
