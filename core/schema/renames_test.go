package schema

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// renameCase has the versions of a subject. The one that begins with * is the writer's, and value is of its first type.
// want is what the stage sees, with ~ for the tabs, or a part of the error.
type renameCase struct {
	name, paths string
	versions    []string
	value, want string
}

func (c renameCase) check(t *testing.T, language Type, prefix string) {
	var writer *Schema
	var h History
	for _, text := range c.versions {
		text, own := strings.CutPrefix(text, "*")
		switch s := compiled(t, language, prefix+text); {
		case own:
			writer = s
		case writer == nil:
			h.Before = append(h.Before, s)
		default:
			h.After = append(h.After, s)
		}
	}
	var paths []Path
	for text := range strings.FieldsSeq(c.paths) {
		p, _ := ParsePath(text)
		paths = append(paths, p)
	}
	value, err := writer.Create(new(Scratch), nil, 1, []byte(c.value))
	if err != nil {
		t.Fatalf("%s: %v", c.name, err)
	}
	renames := writer.Renames(paths, []History{h})
	text, err := renames.AppendJSON(nil, nil, value)
	if err != nil {
		if c.want == "" || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.name, err)
		}
		return
	}
	if c.want == "" {
		c.want = c.value
	}
	if got := regexp.MustCompile("\t+").ReplaceAllString(string(text), "~"); got != c.want {
		t.Errorf("%s: the stage sees %s, want %s", c.name, got, c.want)
	}
	changed, err := renames.Encode(new(Scratch), nil, bytes.ReplaceAll(text, []byte(`"S"`), []byte(`"X"`)), value)
	if want := bytes.ReplaceAll(value, []byte("S"), []byte("X")); err != nil || !bytes.Equal(changed, want) {
		t.Errorf("%s: encoded as %q, %v; want %q", c.name, changed, err, want)
	}
}

func TestRedactionsFollowProtobufNumbers(t *testing.T) {
	const (
		mail, em   = "message U{string mail=1;}", "message U{string em=1;}"
		secret     = `{"em":"S"}`
		followed   = `{"mail"~:"S"}`
		two, other = "message P{string mail=1; string tel=2;}", "message O{string sku=1;}"
	)
	for _, c := range []renameCase{
		{"renamed", "mail", []string{mail, "*" + em}, secret, followed},
		{"old producer", "value.mail", []string{"*" + em, mail}, secret, followed},
		{"both names listed", "mail em", []string{mail, "*" + em}, secret, ""},
		{"renamed, then renumbered", "mail", []string{mail, em, "*message U{string em=2;}"}, secret, followed},
		{"name used again later", "mail", []string{mail, "*" + em, "message U{string em=1; string mail=2;}"}, secret, followed},
		{"old name used again later", "em", []string{"*" + mail, em, "message U{string em=1; string mail=2;}"}, `{"mail":"S"}`, `{"em"~:"S"}`},
		{"renamed to the name of a removed sibling", "mail", []string{"message U{string mail=1; string em=2;}", mail, "*" + em}, secret, followed},
		{"package renamed", "mail", []string{"package a;" + mail, "*package b;" + em}, secret, followed},
		{"nested type renamed", "p.mail", []string{"message U{P p=1;}" + two, "*message U{repeated Q q=1;} message Q{string em=1;}"},
			`{"q":[{"em":"S"}]}`, `{"p"~:[{"mail"~:"S"}]}`},
		{"no version has the whole path", "p.em", []string{"*message U{P p=1;} message P{string mail=1;}", "message U{P q=1;} message P{string em=1;}"},
			`{"p":{"mail":"S"}}`, `{"p":{"em"~:"S"}}`},
		{"map", "m.home.mail", []string{"message U{map<string,P> m=1;}" + two, "*message U{map<string,P> n=1;} message P{string em=1;}"},
			`{"n":{"home":{"em":"S"},"x":{"em":"a"}}}`, `{"m"~:{"home":{"mail"~:"S"},"x":{"em":"a"}}}`},
		{"numbers swapped", "mail", []string{"message U{string mail=1; string city=2;}", "*message U{string city=1; string mail=2;}"},
			`{"city":"a","mail":"S"}`, ""},
		{"removed, number given to a sibling", "mail", []string{"message U{string mail=1; string em=2;}", "*" + em}, secret, ""},
		{"number reused for another type", "mail", []string{mail, "*message U{int64 id=1;}"}, `{"id":7}`, ""},
		{"number reused after a gap", "mail", []string{mail, "message U{}", "*" + em}, secret, `"em" may be "mail"`},
		{"gap explained", "mail", []string{mail, "message U{}", "*" + em, "message U{string em=1; string mail=2;}"}, secret, ""},
		{"message renamed or another one", "mail", []string{mail, "*" + other}, `{"sku":"a"}`, "declares both U and O"},
		{"both messages declared", "mail", []string{mail, "*" + other, mail + other}, `{"sku":"a"}`, ""},
		{"dissimilar message", "mail", []string{two, "*message O{string sku=1; string note=2;}"}, `{"sku":"a","note":"b"}`, ""},
		{"two names needed", "a.mail b.tel", []string{"message U{P a=1;}" + two, "*message U{P b=1;}" + two},
			`{"b":{"mail":"S","tel":"S"}}`, `add "b.mail" to the stage`},
		{"its remedy", "a.mail b.tel b.mail", []string{"message U{P a=1;}" + two, "*message U{P b=1;}" + two}, `{"b":{"mail":"S","tel":"S"}}`, ""},
	} {
		c.check(t, Protobuf, `syntax="proto3";`)
	}
}

func TestLenientRenamesKeepOnlyTheDoubtsOfRedactions(t *testing.T) {
	version := func(fields string) *Schema { return compiled(t, Protobuf, `syntax="proto3"; message U{`+fields+`}`) }
	writer := version("string em=1; string tel=2;")
	history := History{After: []*Schema{version("string phone=2;"), version("string mail=1; string phone=2;")}}
	value, err := writer.Create(new(Scratch), nil, 1, []byte(`{"em":"a","tel":"b"}`))
	if err != nil {
		t.Fatal(err)
	}
	for _, use := range []Use{Read, Hidden} {
		mail, _ := ParsePath("mail")
		phone, _ := ParsePath("phone")
		mail.Use = use
		renames := writer.Renames([]Path{mail, phone}, []History{history})
		text, err := renames.Lenient().AppendJSON(nil, nil, value)
		if use == Hidden && err == nil || use == Read && string(text) != "{\"em\":\"a\",\"phone\"\t:\"b\"}" {
			t.Errorf("use %d: the stage sees %q, %v", use, text, err)
		}
		if _, err := renames.AppendJSON(nil, nil, value); err == nil {
			t.Errorf("use %d: the original has lost its doubt", use)
		}
	}
}

func TestRedactionsFollowAvroAliases(t *testing.T) {
	record := func(name string, fields ...string) string {
		return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
	}
	field := func(name, typ string, aliases ...string) string {
		return fmt.Sprintf(`{"name":%q,"type":%s,"aliases":%q}`, name, typ, aliases)
	}
	const text = `"string"`
	mail, em := record("U", field("mail", text)), record("U", field("em", text, "mail"))
	inner := record("A", field("em", text, "mail"))
	union := "*" + record("U", field("c", `{"type":"array","items":[`+inner+","+record("B", field("em", text), field("n", `"int"`))+`]}`))
	for _, c := range []renameCase{
		{"alias", "mail", []string{"*" + em}, `{"em":"S"}`, `{"mail"~:"S"}`},
		{"old producer", "em", []string{"*" + mail, em}, `{"mail":"S"}`, `{"em"~:"S"}`},
		{"alias dropped", "mail", []string{mail, em, "*" + record("U", field("to", text, "em"))}, `{"to":"S"}`, `{"mail"~:"S"}`},
		{"no alias", "mail", []string{mail, "*" + record("U", field("em", text))}, `{"em":"a"}`, ""},
		{"one branch of a union", "c.mail", []string{union}, `{"c":[{"em":"S"},{"em":"a","n":1}]}`, `{"c":[{"mail"~:"S"},{"em":"a","n":1}]}`},
		{"shared type", "a.mail", []string{"*" + record("U", field("a", inner), field("b", `"A"`))},
			`{"a":{"em":"S"},"b":{"em":"a"}}`, `{"a":{"mail"~:"S"},"b":{"em":"a"}}`},
		{"map", "m.home.mail", []string{"*" + record("U", field("m", `{"type":"map","values":`+inner+`}`))},
			`{"m":{"home":{"em":"S"},"x":{"em":"a"}}}`, `{"m":{"home":{"mail"~:"S"},"x":{"em":"a"}}}`},
	} {
		c.check(t, Avro, "")
	}
}

func TestADigestLeavesNothingOfAValue(t *testing.T) {
	for _, c := range []struct {
		language          Type
		text, value, want string
	}{
		{Avro, `"string"`, `"a"`, `"abcd"`},
		{Protobuf, `syntax="proto3"; message K{string a=1; K k=2; int64 n=3;}`, `{"a":"a","k":{"a":"b","n":1},"n":2}`,
			`{"a":"abcd","k":{"a":"abcd","n":0},"n":0}`},
		{Avro, `"long"`, `4111111111111111`, "no string"},
		{Avro, `{"type":"map","values":"string"}`, `{"a@x.org":"a"}`, "a map"},
		{JSON, `{"type":"object"}`, `{"a@x.org":"a"}`, "undeclared field"},
	} {
		s := compiled(t, c.language, c.text)
		value, err := s.Create(new(Scratch), nil, 1, []byte(c.value))
		if err != nil {
			t.Fatal(err)
		}
		if value, err = s.EncodeDigest(new(Scratch), nil, []byte("abcd"), value); err == nil {
			value, err = s.AppendJSON(nil, value)
		}
		if got := fmt.Sprintf("%s %v", value, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.text, got, c.want)
		}
	}
}
