package schema

import (
	"fmt"
	"strings"
	"testing"
)

func TestPathReadings(t *testing.T) {
	for text, want := range map[string]string{
		`a.b`:          `[["a" "b"]]`,
		`a\.b`:         `[["a.b"]]`,
		`value.a`:      `[["value" "a"] ["a"]]`,
		`$.us[*].mail`: `[["$" "us[*]" "mail"] ["us" "mail"]]`,
		`$['a..b']`:    `[["a..b"]]`,
		`a[0]`:         `[["a[0]"]]`,
		`Price [EUR]`:  `[["Price [EUR]"]]`,
		`a..b`:         `[]`,
		`a\`:           `[]`,
		``:             `[]`,
	} {
		p, err := ParsePath(text)
		if got := fmt.Sprintf("%q", p.Readings); got != want || (err != nil) != (want == "[]") {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestHasPath(t *testing.T) {
	for language, text := range map[Type]string{
		Avro: `{"type":"record","name":"U","fields":[{"name":"id","type":"long"},
			{"name":"users","type":["null",{"type":"array","items":{"type":"record","name":"P","fields":[{"name":"mail","type":"string"}]}}]},
			{"name":"by","type":{"type":"map","values":"P"}}]}`,
		Protobuf: `syntax="proto3"; import "p.proto"; message U{int64 id=1; repeated P users=2; map<string,P> by=3;}`,
		JSON: `{"properties":{"id":{"type":"integer"},"users":{"oneOf":[{"type":"null"},{"items":{"$ref":"#/definitions/P"}}]},
			"by":{"additionalProperties":{"$ref":"#/definitions/P"}}},"definitions":{"P":{"properties":{"mail":{"type":"string"}}}}}`,
	} {
		source := Source{Definition: Definition{Type: language, Text: text}}
		if language == Protobuf {
			source.Imports = []Import{{"p.proto", `syntax="proto3"; message P{string mail=1;}`}}
		}
		s, err := Compile(source)
		if err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]string{
			"value.id": "", "$.users[*].mail": "", "by.any.mail": "",
			"users.email": "users.mail", "value.user.mail": "users.mail by.mail id", "id.x": "id",
		} {
			p, _ := ParsePath(text)
			if ok, nearest := s.HasPath(p); ok != (want == "") || strings.Join(nearest, " ") != want {
				t.Errorf("%s %s: got %t, %q; want %q", language, text, ok, nearest, want)
			}
		}
	}
}
