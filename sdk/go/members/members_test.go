package members

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var samples = []string{
	`{}`, ` { "a" : 1 , "b":{"a":[]} } `, `{"a":1,"a":"x\"\u00e9\\","c":null}`,
	`{"id":12,"a":"purchase","at":-1.50e+3,"b":{"na\/me":"Ann Berg","l":[true,false,{"k":0}]},"a very long name of a key":"","z":[]}`,
}

func newFinder() *Finder {
	f := new(Finder)
	f.Add([]string{"a", "b", ""})
	return f
}

// decoded lists the members that f looks for, according to encoding/json.
func decoded(f *Finder, text []byte) (all []string) {
	d := json.NewDecoder(bytes.NewReader(text))
	for _, _ = d.Token(); d.More(); {
		var value json.RawMessage
		key, _ := d.Token()
		if name := f.lookUp([]byte(key.(string))); d.Decode(&value) == nil && name != 0 {
			all = append(all, fmt.Sprintf("%d %q %s", name, key, value))
		}
	}
	return all
}

// check compares the search of a text with encoding/json, and with a search that knows the shape of another text.
func check(t *testing.T, known, text []byte) {
	f := newFinder()
	found, ok := f.Find(nil, text)
	isObject := json.Valid(text) && bytes.TrimSpace(text)[0] == '{'
	if mayDecline := len(text) > 2*maxDepth || bytes.Contains(text, []byte(`\`)); ok != isObject && (ok || !mayDecline) {
		t.Fatalf("%q: accepted is %t", text, ok)
	}
	var got []string
	for _, m := range found {
		key, value, _ := bytes.Cut(text[m.From:m.To], []byte(":"))
		got = append(got, fmt.Sprintf("%d %s %s", m.Name, bytes.TrimSpace(key), bytes.TrimLeft(value, " \t\r\n")))
	}
	if ok && !slices.Equal(got, decoded(f, text)) {
		t.Fatalf("%q: found %q, want %q", text, got, decoded(f, text))
	}
	var c Cache
	for range firstPause {
		c.Find(f, nil, known)
	}
	if cached, cachedOK := c.Find(f, nil, text); cachedOK != ok || !slices.Equal(cached, found) {
		t.Fatalf("%q after %q: found %v, %t; want %v, %t", text, known, cached, cachedOK, found, ok)
	}
}

func FuzzFind(f *testing.F) {
	for _, s := range samples {
		f.Add([]byte(s), []byte(s))
	}
	f.Fuzz(check)
}

func TestFindAgreesWithEncodingJSON(t *testing.T) {
	const alphabet = "{}[]\",:\\ \t\x00\x1f\xff019-+.eEuabtn!#"
	rng := rand.New(rand.NewPCG(1, 1))
	for range 30_000 {
		known := []byte(samples[rng.IntN(len(samples))])
		text := slices.Clone(known)
		for range rng.IntN(3) {
			i := rng.IntN(len(text) + 1)
			text = slices.Replace(text, i, min(i+rng.IntN(2), len(text)), []byte{alphabet[rng.IntN(len(alphabet))]}[:rng.IntN(2)]...)
		}
		check(t, known, text)
	}
}

func TestFindDeclinesUnusualObjects(t *testing.T) {
	for _, text := range []string{
		`{"\u0061":1}`,
		`{"c":` + strings.Repeat("[", 1000) + strings.Repeat("]", 1000) + `}`,
		`{` + strings.Repeat(`"a":1,`, maxFound) + `"a":1}`,
	} {
		if found, ok := newFinder().Find(nil, []byte(text)); ok || len(found) > 0 {
			t.Errorf("%.40s: found %v, %t", text, found, ok)
		}
	}
}

func TestCacheComparesTextsOfOneShape(t *testing.T) {
	var c Cache
	for range firstPause {
		c.Find(newFinder(), nil, []byte(`{"c":[1],"a":"x"}`))
	}
	const text = `{"c":[null],"a":"y\n"}`
	if found, _ := c.Find(new(Finder), nil, []byte(text)); len(found) != 1 || text[found[0].From:found[0].To] != `"a":"y\n"` {
		t.Errorf("found %v with a Finder that has no names, want the member of the known shape", found)
	}
}

func TestFinderHasALimit(t *testing.T) {
	var f Finder
	for i := range MaxNames {
		if set := f.Add([]string{"0", fmt.Sprint(i)}); set != 1|1<<i {
			t.Fatalf("name %d has the set %b", i, set)
		}
	}
	if set := f.Add([]string{"0", "more"}); set != 0 {
		t.Errorf("a name beyond the limit has the set %b", set)
	}
}
