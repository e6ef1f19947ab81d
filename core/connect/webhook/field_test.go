package webhook

import (
	"cmp"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/schema"
)

func TestPathVectors(t *testing.T) {
	var vectors []struct {
		Path     string
		Readings [][]string
		Matches  []struct {
			In json.RawMessage
			Is string // empty unless there is exactly one string, number or boolean
		}
	}
	text, err := os.ReadFile("../../../plugins/testdata/paths.json")
	if err = cmp.Or(err, json.Unmarshal(text, &vectors)); err != nil {
		t.Fatal(err)
	}
	for _, v := range vectors {
		if p, _ := schema.ParsePath(v.Path); !slices.EqualFunc(p.Readings, v.Readings, slices.Equal) {
			t.Errorf("%s has the readings %q, want %q", v.Path, p.Readings, v.Readings)
		}
		if err := checkPath("key_field", v.Path); (err != nil) != (len(v.Readings) == 0) {
			t.Errorf("%s: %v", v.Path, err)
		}
		for _, m := range v.Matches {
			if got := field(m.In, v.Path); string(got) != m.Is {
				t.Errorf("%s of %s is %q, want %q", v.Path, m.In, got, m.Is)
			}
		}
	}
}

func TestStoredPathsKeepTheirMeaning(t *testing.T) {
	for path, body := range map[string]string{
		`a\b`: `{"ab":"new","a\\b":"old"}`, `a\.b`: `{"a.b":"new","a\\":{"b":"old"}}`, `a\`: `{"a\\":"old"}`, `a.b`: `{"a":{"b":"old", cut off`,
		`a`: `{"a":"old","a":"new"}`,
	} {
		if got, err := field([]byte(body), path), checkPath("key_field", path); string(got) != "old" || err != nil {
			t.Errorf("%s of %s is %q (%v)", path, body, got, err)
		}
	}
}

func TestDeepArraysGiveNoField(t *testing.T) {
	if got := field([]byte(strings.Repeat("[", 1<<20)), "a"); got != nil {
		t.Errorf("got %q", got)
	}
}
