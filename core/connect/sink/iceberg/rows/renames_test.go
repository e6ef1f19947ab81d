package rows

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/record"
)

// renamed returns columns after an edit such as "a=b", at any depth. "a=" drops a column, and "a=b!" also replaces its comment.
func renamed(columns []iceberg.NestedField, edit string) (result []iceberg.NestedField) {
	from, to, _ := strings.Cut(edit, "=")
	for _, c := range columns {
		switch t := c.Type.(type) {
		case *iceberg.StructType:
			c.Type = &iceberg.StructType{FieldList: renamed(t.FieldList, edit)}
		case *iceberg.ListType:
			c.Type = &iceberg.ListType{ElementID: t.ElementID, Element: renamed([]iceberg.NestedField{t.ElementField()}, edit)[0].Type}
		}
		if c.Name == from {
			if c.Name = strings.TrimSuffix(to, "!"); c.Name != to {
				c.Doc = "the owner's text"
			}
		}
		if c.Name != "" {
			result = append(result, c)
		}
	}
	return result
}

// withRenames makes the edits before the second write. The catalog keeps only the latest schema after that write.
func (s story) withRenames(t *testing.T, withoutNotes bool, edits string) {
	var schemas []*iceberg.Schema
	s.runWith(t, func(e *Evolution, write int) {
		store := func() { schemas = append(schemas, iceberg.NewSchema(len(schemas), e.Fields...)) }
		if withoutNotes && write == 1 && edits != "" {
			e.Fields, schemas = slices.Clone(e.Fields), nil
			for i := range e.Fields {
				e.Fields[i].Doc = ""
			}
		}
		if write > 1 {
			schemas = nil
		}
		store()
		if write == 1 {
			for edit := range strings.FieldsSeq(edits) {
				e.Fields = renamed(e.Fields, edit)
				store()
			}
			edits = ""
		}
		e.Fields, e.Changed = NoteRenames(schemas[len(schemas)-1], schemas, Typed)
	})
}

func TestRenamedColumnKeepsItsField(t *testing.T) {
	const a, b, c = `{"name":"a","type":"string"}`, `{"name":"b","type":"string"}`, `{"name":"c","type":"string"}`
	one, two := avro(1, "1"), avro(1, "1", 1, "2")
	same := func(version string, value any, before, after string) story {
		return story{nil, []string{version}, []write{{0, value, before}, {0, value, after}, {0, value, after}}}
	}
	list := `{"name":"l","type":{"type":"array","items":{"type":"record","name":"S","fields":[` + a + `]}}}`
	for edits, s := range map[string]story{
		"a=x":         same(a, one, "a=1", "x=1"),
		"a=x x=y":     same(a, `{"a":"1"}`, "a=1", "y=1"),
		"a=x x=a":     same(a, one, "a=1", "a=1"),
		"a=":          same(a, one, "a=1", "a=1"),
		"a=x b=a x=b": same(a+","+b, two, "a=1 b=2", "a=2 b=1"),
		"a=x l=m":     same(list, avro(1, 1, "1", 0), "l.element.a=1", "m.element.x=1"),
		"c=x!":        same(`{"name":"c","type":["long","string"]}`, avro(1, 1, "1"), `c="1`, `x="1`),
		"a=b":         {nil, []string{a, b}, []write{{0, one, "a=1"}, {1, one, "b=1"}, {0, one, "b=1"}}},
		"a=c":         {nil, []string{a, a + "," + c}, []write{{0, one, "a=1"}, {1, two, "c=1 c_=2"}, {1, two, "c=1 c_=2"}}},
		"wasmill_extra=b": {nil, []string{a, b}, []write{
			{0, one, "a=1"}, {1, `{"b":"1","z":2}`, `b={"/z":2} b_=1`}, {1, one, "b_=1"},
		}},
	} {
		t.Run(edits, func(t *testing.T) { s.withRenames(t, false, edits) })
	}
	t.Run("without notes", func(t *testing.T) { same(a, one, "a=1", "x=1").withRenames(t, true, "a=x") })
}

func TestRenamesThatNeedNoNote(t *testing.T) {
	own := stringColumns("a")
	used, again := Evolve(own, 20, Typed).Fields, iceberg.NestedField{ID: 50, Name: "a", Type: iceberg.StringType{}}
	for name, versions := range map[string][][]iceberg.NestedField{
		"before the first sink":        {own, renamed(own, "a=x"), renamed(used, "a=x")},
		"a release has added it again": {used, renamed(used, "a=x"), append(renamed(used, "a=x"), again)},
	} {
		var schemas []*iceberg.Schema
		for id, columns := range versions {
			schemas = append(schemas, iceberg.NewSchema(id, columns...))
		}
		if columns, changed := NoteRenames(schemas[len(schemas)-1], schemas, Typed); changed {
			t.Errorf("%s: the columns are %v", name, columns)
		}
	}
}

func TestRenamedRawColumns(t *testing.T) {
	created := Evolve(nil, 0, Raw)
	current := iceberg.NewSchema(1, renamed(renamed(renamed(created.Fields, "key=z"), "value=v"), "timestamp=at")...)
	columns, _ := NoteRenames(current, []*iceberg.Schema{current, iceberg.NewSchema(0, created.Fields...)}, Raw)
	e := Evolve(columns, created.LastColumnID, Raw)
	l, err := NewLayout(iceberg.NewSchema(2, e.Fields...), Raw)
	check(t, err)
	tb, headers := &table{e, l, l.NewBatch()}, []record.RecordHeader{{Key: []byte("name"), Value: []byte("content")}}
	check(t, tb.batch.Add(Row{Record: &record.Record{Timestamp: 1, Key: []byte("k"), Value: []byte("data"), Headers: headers}}))
	rows, _ := tb.read(t, "")
	got := strings.Fields(noise.ReplaceAllString(rows[0], ""))
	want := []string{"at=1000", "headers.element.v=content", "headers.element.z=name", "offset=0", "partition=0", "v=data", "z=k"}
	if e.Changed || !slices.Equal(got, want) {
		t.Errorf("the row is %q, and the columns have changed: %t", got, e.Changed)
	}
}
