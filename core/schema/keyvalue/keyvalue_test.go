package keyvalue

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// vectors returns the value of each key in the file that the plugins are tested against too.
func vectors(t *testing.T) (values map[string]string) {
	t.Helper()
	data, err := os.ReadFile("../../../plugins/testdata/keys.json")
	if err != nil || json.Unmarshal(data, &values) != nil || len(values) == 0 {
		t.Fatal("cannot read the vectors:", err)
	}
	return values
}

func valueOf(key []byte) string { return string(new(Normalizer).Normalize(key, nil).Text) }

func TestValues(t *testing.T) {
	for key, want := range vectors(t) {
		if got := valueOf([]byte(key)); got != want {
			t.Errorf("%s has the value %s, want %s", key, got, want)
		}
	}
}

func TestEveryFormatKeepsValuesApartAndTogether(t *testing.T) {
	values := vectors(t)
	for first := range values {
		format := FormatOf([]byte(first), false)
		s := NewSpeller(format, "")
		for key, value := range values {
			spelled := string(s.Spell([]byte(key), false))
			if got := valueOf([]byte(spelled)); got != value {
				t.Errorf("format %s: %s becomes %s with the value %s, want %s", format, key, spelled, got, value)
			}
			if new(Normalizer).Normalize([]byte(key), nil).Member != nil { // its name may keep it apart
				continue
			}
			if other := string(s.Spell([]byte(value), false)); other != spelled {
				t.Errorf("format %s: %s becomes %s, but its value becomes %s", format, key, spelled, other)
			}
		}
	}
}

func TestKeysTakeTheSpellingOfTheFirst(t *testing.T) {
	const envelope = `{"schema":{"type":"struct"},"payload":`
	for _, c := range []struct{ first, format, key, want string }{
		{`ann`, TextFormat, `{"id":42}`, `42`},
		{`"ann"`, `""`, `42`, `"42"`},
		{`{"id": 7}`, `{"id": 0}`, `{"id":"42"}`, `{"id": 42}`},
		{`{"id":7}`, `{"id":0}`, `ann`, `{"id":"ann"}`},
		{`{"user":7}`, `{"user":0}`, `{"order": 7}`, `{"order":7}`},
		{`{"tenant":"eu","id":7}`, `{"tenant":"","id":0}`, `{"id":"42","tenant":1}`, `{"tenant":"1","id":42}`},
		{`{"tenant":"eu","id":7}`, `{"tenant":"","id":0}`, `{"b":1, "a":2}`, `{"a":2,"b":1}`},
		{envelope + `{"id":7}}`, envelope + `{"id":0}}`, `42`, envelope + `{"id":42}}`},
	} {
		format := FormatOf([]byte(c.first), false)
		s := NewSpeller(format, "")
		if got := string(s.Spell([]byte(c.first), false)); format != c.format || got != c.first {
			t.Errorf("%s has the format %s and becomes %s, want %s and no change", c.first, format, got, c.format)
		}
		if got := string(s.Spell([]byte(c.key), false)); got != c.want {
			t.Errorf("after %s, %s becomes %s, want %s", c.first, c.key, got, c.want)
		}
	}
}

func TestFieldsWithDifferentNamesStayApartInEveryFormat(t *testing.T) {
	for _, first := range []string{`ann`, `"ann"`, `[1]`, `{"user":7}`, `{"tenant":"eu","id":7}`} {
		for _, value := range []string{`1`, `"x"`, `"[1]"`} {
			format := FormatOf([]byte(first), false)
			s := NewSpeller(format, "")
			user := string(s.Spell([]byte(`{"user":`+value+`}`), false))
			s = NewSpeller(format, s.Field())
			order := string(s.Spell([]byte(`{"order": `+value+`}`), false))
			if plain := string(s.Spell([]byte(value), false)); order != `{"order":`+value+`}` || plain != user {
				t.Errorf("after %s, %s becomes %s, that of a user %s, and that of an order %s", first, value, plain, user, order)
			}
		}
	}
}

// Each key is also tried with the fields of each format replaced by values that are nearly plain.
func TestPlainKeysNeedNoRespelling(t *testing.T) {
	values := []string{
		`0`, `7`, `-0`, `-7`, `07`, `7.0`, `7e1`, strings.Repeat("9", 20), "1" + strings.Repeat("0", 70), `null`, `""`, `"a"`, `"7"`, `"07"`,
		`"7.0"`, `"7.10"`, `" 7"`, `"a\n"`, `"\u0061"`, `"é"`, `"{}"`, `" [1]"`, `"\"a\""`, `"a`, `{"id":7}`,
	}
	keys := slices.Collect(maps.Keys(vectors(t)))
	for _, shape := range []string{`%s`, `{"id":%s}`, `{"b":%s,"a":1}`, `{"a": "x", "b": %s}`, `{"schema":{"type":"struct"},"payload":{"id":%s}}`} {
		for _, value := range values {
			keys = append(keys, fmt.Sprintf(shape, value))
		}
	}
	plain := 0
	for _, first := range keys {
		for _, decoded := range []bool{false, true} {
			s := NewSpeller(FormatOf([]byte(first), decoded), "")
			for _, key := range keys {
				if !s.isPlain([]byte(key)) {
					continue
				}
				if plain++; string(s.respell([]byte(key), decoded)) != key {
					t.Errorf("in the format of %s, %s counts as plain, but is spelled %s", first, key, s.respell([]byte(key), decoded))
				}
			}
		}
	}
	if plain < len(keys) {
		t.Errorf("only %d keys are plain", plain)
	}
}

func TestTheShortcutForIntegersAgreesWithTheParser(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	names := []string{"a", "b", "ab", "a!", "id", "", "schema", "payload", "é", `\u0061`, "\x7f", "<"}
	numbers := []string{"0", "7", "10", "42", "10000000000000000000", "100000000000000000000000000000000000000000000000", "-0", "01", "1.0", "1e2", `"1"`}
	shortcuts := 0
	for range 20_000 {
		var members []string
		for range random.IntN(6) {
			members = append(members, `"`+names[random.IntN(len(names))]+`":`+numbers[random.IntN(1+random.IntN(len(numbers)))])
		}
		key := []byte("{" + strings.Join(members, ",") + "}")
		if random.IntN(4) == 0 {
			const marks = `{}",: 0`
			key[random.IntN(len(key))] = marks[random.IntN(len(marks))]
		}
		if got, ok := new(Normalizer).ofIntegers(key); ok {
			shortcuts++
			if want := new(Normalizer).parse(key, nil); !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: got %+v, want %+v", key, got, want)
			}
		}
	}
	if shortcuts < 1000 {
		t.Errorf("only %d keys took the shortcut", shortcuts)
	}
}
