package schema

import (
	"strings"
	"testing"
)

func TestListedAliasesAreFollowed(t *testing.T) {
	record := func(name, fields string) string {
		return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
	}
	const email, mail = `{"name":"email","type":"string"}`, `{"name":"mail","type":"string","aliases":["email"]}`
	const id = `,{"name":"id","type":"long"}`
	nested := []string{
		record("R", `{"name":"customer","type":`+record("C", email+id)+`}`),
		record("R", `{"name":"client","aliases":["customer"],"type":`+record("C", mail+id)+`}`),
	}
	inMap := func(field string) string {
		return record("R", `{"name":"m","type":{"type":"map","values":`+record("C", field)+`}}`)
	}
	stay := Mapping{Moves: []Move{Stay}}
	unwrap := Mapping{Moves: []Move{{From: [][]string{{"customer"}, {"client"}}}}}
	for _, c := range []struct {
		name              string
		language          Type
		versions          []string
		there, here       Mapping // the stages before and after the link
		path, value, want string
	}{
		{"old name", Avro, []string{record("R", email), record("R", mail)}, stay, stay, "email", `{"mail":1}`, `{"email":1}`},
		{"new name", Avro, []string{record("R", email), record("R", mail)}, stay, stay, "mail", `{"email":1}`, `{"mail":1}`},
		{"only an alias", Avro, []string{record("R", mail)}, stay, stay, "email", `{"mail":1}`, `{"email":1}`},
		{"parent", Avro, nested, stay, stay, "customer.id", `{"client":{"id":1}}`, `{"customer":{"id":1}}`},
		{"mixed names", Avro, nested, stay, stay, "client.email", `{"client":{"mail":1}}`, `{"client":{"email":1}}`},
		{"map", Avro, []string{inMap(email), inMap(mail)}, stay, stay, "m.k.email", `{"m":{"k":{"mail":1}}}`, `{"m":{"k":{"email":1}}}`},
		{"moved there", Avro, nested, unwrap, stay, "email", `{"mail":1}`, `{"email":1}`},
		{"moved here", Avro, nested, stay, unwrap, "email", `{"mail":1}`, `{"email":1}`},
		{"flattened", Avro, nested, Mapping{Separator: "_"}, stay, "customer_id", `{"client_id":1}`, `{"customer_id":1}`},
		{
			"number", Protobuf, []string{`syntax="proto3";message M{string email=1;}`, `syntax="proto3";message M{string mail=1;}`},
			stay, stay, "email", `{"mail":1}`, `{"email":1}`,
		},
		{"added field", Avro, []string{record("R", email), record("R", email+id)}, stay, stay, "email", "", ""},
	} {
		var versions []Version
		for _, text := range c.versions {
			versions = append(versions, Version{Schema: compiled(t, c.language, text)})
		}
		var source, relay AliasList
		source.Add(versions, Route{c.there}, true)
		relay.AddKnown(source.List(), Route{stay}, true)
		if c.want == "" {
			if list := source.List(); list != nil {
				t.Errorf("%s: got %v", c.name, list)
			}
			continue
		}
		for _, use := range []Use{Hidden, Read} {
			p, _ := ParsePath(c.path)
			p.Use = use
			aliases := Aliases{Paths: []Path{p}}
			aliases.AddKnown(relay.List(), Route{c.here}, true)
			renames := aliases.Renames()
			if renames == nil {
				t.Errorf("%s: no alias in %v applies", c.name, relay.List())
				continue
			}
			got, err := renames.AppendPlain(new(Scratch), nil, []byte(c.value))
			if err != nil || strings.ReplaceAll(string(got), "\t", "") != c.want {
				t.Errorf("%s: the stage sees %s, %v; want %s", c.name, got, err, c.want)
			}
		}
	}
}

// Only a redaction follows a number to the name of a removed sibling, on both sides of a link.
func TestListedAliasOfAReusedNameOnlyMasks(t *testing.T) {
	var versions []Version
	for _, fields := range []string{"string mail=1; string note=2;", "string mail=1;", "string note=1;"} {
		versions = append(versions, Version{Schema: compiled(t, Protobuf, `syntax="proto3";message M{`+fields+`}`)})
	}
	stay := Route{{Moves: []Move{Stay}}}
	var source AliasList
	source.Add(versions, stay, true)
	for use, want := range map[Use]string{Hidden: `{"mail":1}`, Read: `{"note":1}`} {
		p, _ := ParsePath("mail")
		p.Use = use
		aliases := Aliases{Paths: []Path{p}}
		aliases.AddKnown(source.List(), stay, true)
		got, err := []byte(`{"note":1}`), error(nil)
		if renames := aliases.Renames(); renames != nil {
			got, err = renames.AppendPlain(new(Scratch), nil, got)
		}
		if err != nil || strings.ReplaceAll(string(got), "\t", "") != want {
			t.Errorf("use %v of %v: the stage sees %s, %v; want %s", use, source.List(), got, err, want)
		}
	}
}

func TestListedUnitChangeFailsAComparison(t *testing.T) {
	var versions []Version
	for i, unit := range []string{"millis", "micros"} { // the first is of unknown age
		versions = append(versions, Version{Registered: int64(i * 100), Schema: compiled(t, Avro, `{"type":"record","name":"R","fields":[`+
			`{"name":"at","type":{"type":"long","logicalType":"timestamp-`+unit+`"}},`+
			`{"name":"day","type":{"type":"int","logicalType":"date"}}]}`)})
	}
	stay := Route{{Moves: []Move{Stay}}}
	for _, c := range []struct {
		path            string
		since, deleted  int64 // when the stage was configured, and the first version deleted
		compares, fails bool
	}{
		{"row.at", 50, 0, true, true},
		{"row.at", 150, 0, true, true},
		{"row.at", 50, 200, true, true},
		{"row.at", 150, 200, true, false},
		{"row.at", 250, 200, true, false},
		{"row.at", 50, 0, false, false},
		{"row.day", 50, 0, true, false},
	} {
		versions[0].Deleted = c.deleted
		var source, relay AliasList
		source.Add(versions, Route{{Moves: []Move{{To: []string{"row"}, From: [][]string{{}}}}}}, true)
		relay.AddKnown(source.List(), stay, true)
		p, _ := ParsePath(c.path)
		p.Compares, p.Since = c.compares, c.since
		aliases := Aliases{Paths: []Path{p}}
		aliases.AddKnown(relay.List(), stay, true)
		var err error
		if renames := aliases.Renames(); renames != nil {
			_, err = renames.AppendPlain(new(Scratch), nil, []byte(`{"row":{"at":1,"day":2}}`))
		}
		if (err != nil) != c.fails || c.fails && !strings.Contains(err.Error(), "timestamp-micros") {
			t.Errorf("%+v: got %v from %v", c, err, relay.List())
		}
	}
}
