package rows

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

func newTable() *Table {
	t := &Table{Name: Quote("s", `t"`), Columns: []Column{{Name: "id", Type: bigint, Key: true, Modifier: -1}}}
	for _, sqlType := range []string{numeric, float4, boolean, bytea, jsonb, date, timeOfDay, timestamp, timestamptz, text} {
		t.Columns = append(t.Columns, Column{Name: sqlType, Type: sqlType, Modifier: 6<<16 + 2 + 4, Textual: sqlType == text})
	}
	t.Columns = append(t.Columns, Column{Name: "list", Type: integer, Array: true}, Column{Name: "a_b", Type: text, Textual: true})
	return t
}

func TestChangesOfAKeyAreCollapsed(t *testing.T) {
	var b Batch
	b.Reset(newTable(), true, "")
	for _, r := range []Record{
		{Key: []byte("1"), Value: []byte(`{"text":"first"}`)}, {Key: []byte("2"), Value: []byte(`{}`)}, {Key: []byte(`{"id":1}`)},
		{Key: []byte(`"1"`), Value: []byte(`{"text":"last"}`)}, {Key: []byte("2.0")},
	} {
		if err := b.Add(&r); err != nil {
			t.Fatal(err)
		}
	}
	array := func(element string) string { return string(AppendElement(BeginArray(TextOID, 1, 0), []byte(element))) }
	var got []string
	for _, s := range b.Statements() {
		got = append(got, s.SQL[:strings.Index(s.SQL, ` "s"."t""" `)])
		for _, a := range s.Arrays {
			got = append(got, string(a))
		}
	}
	if want := []string{"DELETE FROM", array("2"), "INSERT INTO", array("1"), array("last")}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// FuzzAdd checks that a refused record leaves nothing behind, and that no record puts text outside the quotes of a statement.
func FuzzAdd(f *testing.F) {
	f.Add([]byte("1"), []byte(`{"numeric":1.5e-3,"real":16777217,"bytea":"AA==","date":"2024-01-02","list":[[1],[null]]}`), false)
	f.Add([]byte(`{"id":1}`), []byte(`{"a":{"b":";"},"jsonb":"[1]","timestamp with time zone":1709208000000}`), false)
	f.Add([]byte("1"), []byte(`{"\"; --":1}`), true)
	f.Fuzz(func(t *testing.T, key, value []byte, adds bool) {
		var b Batch
		table := newTable()
		b.Reset(table, true, map[bool]api.NewFields{true: api.NewFieldsAdd}[adds])
		err := b.Add(&Record{Key: key, Value: value, Plain: true})
		if err != nil && b.Size() != 0 {
			t.Errorf("%v leaves %d bytes", err, b.Size())
		}
		statements := b.Statements()
		if change, ok := errors.AsType[*Change](err); ok {
			statements = append(statements, Statement{SQL: change.SQL(table)})
		}
		for _, s := range statements {
			for i, part := range strings.Split(s.SQL, `"`) {
				if i%2 == 0 && strings.ContainsAny(part, ";'-") || strings.Contains(part, "\x00") {
					t.Errorf("the statement is %q", s.SQL)
				}
			}
		}
	})
}
