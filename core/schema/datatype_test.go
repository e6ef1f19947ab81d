package schema

import "testing"

func TestListedStringsAreStrings(t *testing.T) {
	for property, want := range map[string]Kind{
		`{"const":"a"}`:       KindString,
		`{"enum":["a",null]}`: KindString,
		`{"oneOf":[{"const":"a"},{"enum":["b"]},{"type":"null"}]}`: KindString,
		`{"oneOf":[{"const":"a"},{"const":1}]}`:                    KindAny,
	} {
		s := compiled(t, JSON, `{"type":"array","items":`+property+`}`)
		if got := s.DataType("").Element.Kind; got != want {
			t.Errorf("%s has the kind %d, want %d", property, got, want)
		}
	}
}
