package csvjson

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"
)

// readAll returns one line for each row.
func readAll(in io.Reader, o Options) (string, error) {
	o.MaxRowBytes = 1 << 16
	r, err := NewReader(in, o)
	var all []string
	for err == nil {
		var row Row
		if row, err = r.Next(); err == nil {
			all = append(all, string(row.JSON))
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return strings.Join(all, "\n"), err
}

func utf16(order unicode.Endianness, bom unicode.BOMPolicy, s string) string {
	encoded, _ := unicode.UTF16(order, bom).NewEncoder().String(s)
	return encoded
}

func TestSavedFormsGiveTheSameRows(t *testing.T) {
	const (
		header = "id,city,note\n"
		rows   = "1,Köln,\"a, b\"\n2,Rome,\n3,Oslo,\"x\n\"\"y\"\"\"\n"
		clean  = header + rows
		want   = `{"id":"1","city":"Köln","note":"a, b"}` + "\n" + `{"id":"2","city":"Rome","note":""}` + "\n" +
			`{"id":"3","city":"Oslo","note":"x\n\"y\""}`
	)
	separated := func(by string) string { return strings.NewReplacer("a, b", "a, b", ",", by).Replace(clean) }
	columns := []string{"id", "city", "note"}
	for name, c := range map[string]struct {
		text string
		Options
	}{
		"clean":           {text: clean},
		"BOM and quote":   {text: "\ufeff\"id\",city,note\n" + rows, Options: Options{Encoding: "latin1"}},
		"CRLF and Ctrl-Z": {text: strings.ReplaceAll(clean, "\n", "\r\n") + "\x1a"},
		"CR":              {text: strings.ReplaceAll(clean, "\n", "\r")},
		"CRCRLF":          {text: strings.ReplaceAll(clean, "\n", "\r\r\n")},
		"semicolons":      {text: strings.ReplaceAll(separated(";"), `"a, b"`, "a, b")},
		"sep line":        {text: "sep=^\n" + separated("^")},
		"UTF-16 tabs":     {text: utf16(unicode.LittleEndian, unicode.UseBOM, separated("\t"))},
		"UTF-16 no BOM":   {utf16(unicode.BigEndian, unicode.IgnoreBOM, clean), Options{Encoding: "utf-16be"}},
		"Windows":         {strings.ReplaceAll(clean, "ö", "\xf6"), Options{Encoding: "windows-1252"}},
		"titles":          {text: "The \"Q1\" report\nSales,,\n,,\n" + clean + ",,\n\n"},
		"title and comma": {text: "Sales, May\n" + separated(";")},
		"concatenated":    {text: header + "1,Köln,\"a, b\"\n\ufeff" + header + rows[strings.Index(rows, "2,"):]},
		"spaces":          {text: strings.Replace(separated(", "), "city", `"city"`, 1)},
		"empty columns":   {text: ",id,city,note,\n,1,Köln,\"a, b\",,\n,2,Rome,\n,3,Oslo,\"x\n\"\"y\"\"\",\n"},
		"no header":       {rows, Options{Columns: columns}},
		"named header":    {clean, Options{Columns: columns}},
		"replaced header": {"x,y\n1,1,1\n" + rows, Options{Columns: columns, HeaderLine: 2}},
		"summary rows":    {header + "no.,,\n" + rows + "Total,,6\n", Options{SummaryRows: SkipSummaryRows}},
	} {
		for _, in := range []io.Reader{strings.NewReader(c.text), iotest.OneByteReader(strings.NewReader(c.text))} {
			if got, err := readAll(in, c.Options); got != want || err != nil {
				t.Errorf("%s: %v\n%s", name, err, got)
			}
		}
	}
}

func TestUnusualTables(t *testing.T) {
	for _, c := range []struct {
		text, want string
		Options
	}{
		{text: "", want: ""},
		{text: "a,b\n", want: ""},
		{text: "name\nname\nx;y\n", want: `{"name":"name"}` + "\n" + `{"name":"x;y"}`},
		{text: ",a,b\n0,x, y\n", want: `{"column_1":"0","a":"x","b":" y"}`},
		{text: "a;b\n1,5;2,5\n", want: `{"a":"1,5","b":"2,5"}`},
		{"land,2024\nfr,1\n", `{"land":"fr","2024":"1"}`, Options{HeaderLine: 1}},
		{"a,b\ntotal,1\n", `{"a":"total","b":"1"}`, Options{SummaryRows: KeepSummaryRows}},
	} {
		if got, err := readAll(strings.NewReader(c.text), c.Options); got != c.want || err != nil {
			t.Errorf("%q: %v\n%s", c.text, err, got)
		}
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	many := "a,b\n" + strings.Repeat("1,2\n", 2*sampleRows)
	for text, want := range map[string]string{
		"Title\na,b\n1,\"x\n2,y\n": "line 3: extraneous or missing \"",
		"a,b\n1,5\" disk\n":        "line 2: bare \"",
		many + "1\n":               "line 102: expected 2 cells but found 1",
		many + "1,2,3\n":           "line 102: expected 2 cells but found 3",
		many + "1,\xf6\n":          "line 102 is not valid text; set --encoding",
		many + "1,\"" + strings.Repeat("x\n", 1<<16): "check for an unclosed quote",
		"\xff\xfea\x00\n\x00b":                       "line 2 is not valid text",
		"a,b\n1,\x00\n":                              "line 2 contains a NUL",
		"PK\x03\x04":                                 "Excel workbook",
		"1,Ann\n2,Bob\n":                             "line 1 looks like data",
		"a,b\nx,y,z\nx,y,z\n":                        "line 1 has fewer cells than later rows",
		"Sales, May\n\na,b\n1,2\n":                   "the header could be on line 1 or 3",
		"a,b;c\nx,y;z\n":                             "the separator could be ',' or ';'",
		"a,b\nx,p|q\ny,z,p|q\nw,p|q\nv,u,p|q\n":      "the separator could be",
		"a,a\n1,2\n":                                 `two columns are named "a"`,
		"a,b\n,kg\n1,2\n3,4\n":                       "line 2: the row looks like units or totals",
		"a,b\n1,2\nTotal,2\n":                        "line 3: the row looks like units or totals",
		",a,b\n" + strings.Repeat(",1,2\n", sampleRows) + "x,1,2\n": "column 1 has a value but no name",
	} {
		if _, err := readAll(strings.NewReader(text), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %s", text, err, want)
		}
	}
	for want, o := range map[string]Options{
		`--numbers: there is no column "c"`:        {Numbers: []string{"c"}},
		`--key-column: there is no column "A"`:     {KeyColumn: "A"},
		`--key-column: there is no column "$.a.b"`: {KeyColumn: "$.a.b"},
		"no row starts on line 9":                  {HeaderLine: 9},
		"unknown --encoding":                       {Encoding: "ansi"},
	} {
		if _, err := readAll(strings.NewReader("a,b\n"), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestNumbers(t *testing.T) {
	for _, c := range []struct {
		cell               string
		decimal, separator rune
		want               string
	}{
		{"12345678901234567890.10", 0, ',', "12345678901234567890.10"}, {" +007 ", 0, ',', "7"}, {"0", 0, ',', "0"},
		{"−.5", 0, ',', "-0.5"}, {"1E+3", 0, ';', "1E+3"}, {" ", 0, ',', "null"}, {"1.234", 0, ',', "1.234"},
		{"1.234", 0, ';', "ambiguous"}, {"1,5", 0, ',', "ambiguous"}, {"1.234", ',', ';', "1234"},
		{"-1\u00a0234,50", ',', ';', "-1234.50"}, {"1,234.5", '.', ',', "1234.5"}, {"1.5", ',', ';', "not a number"},
		{"1,5", '.', ',', "not a number"}, {"0,123", '.', ',', "not a number"}, {"$5", 0, ',', "not a number"},
		{"1.234,567", '.', ';', "not a number"}, {"1,234.567", ',', ';', "not a number"},
	} {
		got, err := toNumber(c.cell, c.decimal, c.separator)
		if got != c.want && (err == nil || json.Valid([]byte(c.want)) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%q with %q: %q, %v; want %s", c.cell, c.decimal, got, err, c.want)
		}
	}
}

// Whatever the cells contain, a valid file gives the right rows or an error, never other rows.
func TestValidFilesAreNeverMisread(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"id", "name", "note", "city"}[:rapid.IntRange(2, 4).Draw(t, "columns")]
		cell := rapid.StringMatching(`[x1é,;|\t"\n ]{0,4}`)
		var file bytes.Buffer
		w := csv.NewWriter(&file)
		w.Comma = rapid.SampledFrom([]rune(separators)).Draw(t, "separator")
		rows := rapid.SliceOfN(rapid.SliceOfN(cell, len(names), len(names)), 0, 6).Draw(t, "rows")
		if err := w.WriteAll(append([][]string{names}, rows...)); err != nil {
			t.Fatal(err)
		}
		var got, want []map[string]string
		for _, row := range rows {
			if filled(row) > 0 {
				want = append(want, map[string]string{})
				for column, name := range names {
					want[len(want)-1][name] = row[column]
				}
			}
		}
		text := file.String()
		lines, err := readAll(&file, Options{SummaryRows: KeepSummaryRows})
		if err != nil {
			if lines, err = readAll(strings.NewReader(text), Options{Separator: w.Comma, HeaderLine: 1, SummaryRows: KeepSummaryRows}); err != nil {
				t.Fatalf("%q, even with flags: %v", text, err)
			}
		}
		if err := json.Unmarshal([]byte("["+strings.ReplaceAll(lines, "\n", ",")+"]"), &got); err != nil {
			t.Fatal(err)
		}
		if len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
			t.Fatalf("%q became\n%s", text, lines)
		}
	})
}

func FuzzReader(f *testing.F) {
	for _, seed := range []string{"a,b\n1,\"x\"\n", "sep=;\r\nTitle\r\n;a; \"b\"\r\n", "\xff\xfea\x00", "a\tb\nTotal\t1"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		lines, _ := readAll(bytes.NewReader(file), Options{})
		for line := range strings.Lines(lines) {
			if !json.Valid([]byte(line)) || line[0] != '{' {
				t.Errorf("%q became %s", file, line)
			}
		}
	})
}

func TestPathsNameColumns(t *testing.T) {
	for path, want := range map[string]string{"value.id": "7", "$.id": "7", "$['a.b']": "x", "value.a": "literal"} {
		r, err := NewReader(strings.NewReader("id,a.b,a,value.a\n7,x,y,literal\n"), Options{KeyColumn: path, HeaderLine: 1, MaxRowBytes: 1 << 10})
		if err != nil {
			t.Fatal(err)
		}
		if row, err := r.Next(); err != nil || string(row.Key) != want {
			t.Errorf("%s gives the key %q (%v), want %q", path, row.Key, err, want)
		}
	}
}
