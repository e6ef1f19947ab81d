//go:build !race

package plugins_test

import (
	"encoding/csv"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

const toJSON = `{"to":"json","columns":["id","name"],"numbers":true`

func TestConvertReadsSpreadsheetFiles(t *testing.T) {
	const want = `{"id":1,"name":"Zoë"}`
	g := load(t, "convert", toJSON+`}`)
	for _, file := range []string{
		"\ufeff\"1\",Zoë\r\n", "\n1,Zoë\r\n\r\n", "id,name\r1,Zoë\r", " ID , Name\n1,Zoë\n,\nid,name",
		"name,age,id\nZoë,7,1", "Customers,\nMay\n\nid,name\n1,Zoë", "\"id\";\"name\"\n1;Zoë", "id\tname\n1\tZoë",
		" 1 ,Zoë", "sep=;\r\n1;Zoë", "\xff\xfe1\x00,\x00Z\x00o\x00\xeb\x00",
	} {
		becomes(t, g, file, want)
	}
	becomes(t, g, "id,name", "dropped", "\r\n", "dropped")
	becomes(t, load(t, "convert", toJSON+`,"encoding":"windows-1252"}`), "1,Zo\xeb", want, "\ufeff1,Zoë", want)
	becomes(t, load(t, "convert", toJSON+`,"header":"skip"}`), "Nr,Kunde\n1,Zoë", want)
	becomes(t, load(t, "convert", toJSON+`,"header":"none"}`), "id,name", `{"id":"id","name":"name"}`)
	becomes(t, load(t, "convert", toJSON+`,"decimal":","}`), "id;name\n1,5;1.234", `{"id":1.5,"name":"1.234"}`)
}

func TestConvertNamesTheCause(t *testing.T) {
	g := load(t, "convert", toJSON+`}`)
	for file, want := range map[string]string{
		"1,Zo\xeb":              `not valid UTF-8; set "encoding"`,
		"1\x00,\x00A\x00":       "looks like UTF-16",
		"1;Ann":                 `if the separator is ';'`,
		"id,surname\n1,Ann":     `the header has no column "name"`,
		"id,name,id\n1,Ann,2":   `the column "id" twice`,
		"name,id":               "the header differs",
		"1,Ann\nid,name\n2,Bob": "line 2: rows with data precede the header",
		"id;name\n1,5;Ann":      `line 2: a number has a comma; set "decimal"`,
		"1,\"a\nb\"\n2":         "line 3: there are 1 cells",
		"1,\"Ann\n2,\"Bob\"":    "line 1: cell 2 goes on behind its closing quote",
	} {
		got := fates(g.Run(record.Record{Value: []byte(file)}))[0]
		if !strings.HasPrefix(got, "rejected 2") || !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}

func TestObjectsAreNotMixed(t *testing.T) {
	const array = `[{"id":1},{"id":2,"name":"Bob"}]`
	becomes(t, load(t, "convert", `{"to":"csv","columns":["id","name"]}`),
		array, "1,\n2,Bob",
		"\ufeff{\n \"id\": 1\n}\n[\n {\"id\": 2}\n]\n", "1,\n2,",
		`[[1,"Ann"]]`, "rejected 2: each row must be a JSON object",
		"{}\n{\"id\":x}", "rejected 1: the value is not valid JSON at byte 9")
	becomes(t, load(t, "project", `{"fields":{"id":"id","name":"name"}}`),
		array, "rejected 2: the value is an array with several elements; send one object per record")
}

func TestConvertEscapesFormulas(t *testing.T) {
	becomes(t, load(t, "convert", `{"to":"csv","columns":["a","b"]}`),
		`{"a":"=A1","b":"@SUM(A1)"}`, `'=A1,'@SUM(A1)`,
		`{"a":"+x|y!A1","b":"-1+A1"}`, `'+x|y!A1,'-1+A1`)
	becomes(t, load(t, "convert", `{"to":"csv","columns":["a","b"],"escape_formulas":true}`),
		`{"a":"=SUM(1,2)","b":"@A1"}`, `"'=SUM(1,2)",'@A1`,
		`{"a":"+A1","b":"-1+A1"}`, `'+A1,'-1+A1`,
		`{"a":"\t=A1","b":" \u003dA1"}`, "'\t=A1,' =A1",
		`{"a":-1.5,"b":"-2"}`, `-1.5,-2`)
	becomes(t, load(t, "convert", `{"to":"csv","columns":["a"],"escape_formulas":false}`), `{"a":"=A1"}`, `=A1`)
}

// TestConvertAgreesWithEncodingCSV also checks that malformed quoting is rejected and never traps.
func TestConvertAgreesWithEncodingCSV(t *testing.T) {
	fragments := []string{"x", "é", `"`, `"`, `""`, ",", ",", "\n", strings.Repeat("y", 255)}
	g, rng := load(t, "convert", `{"to":"json","columns":["a","b"]}`), rand.New(rand.NewPCG(1, 2))
	for range 30_000 {
		var file strings.Builder
		for range 1 + rng.IntN(10) {
			file.WriteString(fragments[rng.IntN(len(fragments))])
		}
		reader := csv.NewReader(strings.NewReader(file.String()))
		reader.FieldsPerRecord = 2
		rows, err := reader.ReadAll()
		objects := make([]string, len(rows))
		for i, row := range rows {
			objects[i] = `{"a":` + quoted(row[0]) + `,"b":` + quoted(row[1]) + `}`
		}
		got := fates(g.Run(record.Record{Value: []byte(file.String())}))[0]
		if strings.HasPrefix(got, "rejected 0") || len(rows) > 0 && got != strings.Join(objects, "\n") ||
			errors.Is(err, csv.ErrQuote) && !strings.HasPrefix(got, "rejected 2") {
			t.Fatalf("%q: got %q, want %q, %v", file.String(), got, objects, err)
		}
	}
}
