package rows

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/schema"
)

// NoteRenames returns the current columns of a table, with notes that tie the renamed ones to their fields. It also
// restores the notes that edits of comments have removed. Once stored, the notes survive the expiry of the earlier schemas.
func NoteRenames(current *iceberg.Schema, all []*iceberg.Schema, format Format) (_ []iceberg.NestedField, changed bool) {
	all = slices.SortedFunc(slices.Values(all), func(a, b *iceberg.Schema) int { return cmp.Compare(a.ID, b.ID) })
	// The names from before a sink's first use of the table are not those of fields.
	first := slices.IndexFunc(all, func(s *iceberg.Schema) bool { return slices.ContainsFunc(s.Fields(), hasNote) })
	h := columnHistory{names: map[int][]string{}, comments: map[int]string{}, noted: first >= 0}
	if !h.noted {
		first = slices.IndexFunc(all, func(s *iceberg.Schema) bool { return format.Describes(s.Fields()) })
	}
	if first < 0 {
		return current.Fields(), false
	}
	for _, s := range all[first:] {
		h.add(s.Fields())
	}
	fields := h.annotate(current.Fields())
	return fields, h.changed
}

// Describes reports whether a table has all the columns that the format always has.
func (f Format) Describes(columns []iceberg.NestedField) bool {
	return !slices.ContainsFunc(f.fixed(), func(want schema.Field) bool {
		return !slices.ContainsFunc(columns, func(c iceberg.NestedField) bool { return fieldOf(c) == want.Name })
	})
}

func hasNote(c iceberg.NestedField) bool { return strings.Contains(c.Doc, notePrefix+"{") }

// columnHistory has the past of a table's columns, by their field ids.
type columnHistory struct {
	names    map[int][]string // the oldest first
	comments map[int]string   // the latest with a note
	// noted means that the history begins with the table's first note. Before that, a release may have filled the table that
	// finds columns only by their names, so a column that has a name keeps it from the columns that had it.
	noted   bool
	changed bool
}

func (h *columnHistory) add(columns []iceberg.NestedField) {
	for _, c := range columns {
		if !slices.Contains(h.names[c.ID], c.Name) {
			h.names[c.ID] = append(h.names[c.ID], c.Name)
		}
		if hasNote(c) {
			h.comments[c.ID] = c.Doc
		}
		if nested, ok := c.Type.(iceberg.NestedType); ok {
			h.add(nested.Fields())
		}
	}
}

func (h *columnHistory) annotate(columns []iceberg.NestedField) []iceberg.NestedField {
	columns = slices.Clone(columns)
	for i := range columns {
		c := &columns[i]
		n, _ := parseNote(c.Doc)
		if !hasNote(*c) {
			n, _ = parseNote(h.comments[c.ID])
		}
		if former := h.formerName(*c, columns); former != "" {
			n.Fields = n.fieldNames(former)
			n.Renamed = !strings.HasPrefix(n.Fields[0], Typed.Column("")) // no field of a value may fill a fixed column
		}
		comment := n.writeTo(c.Doc)
		h.changed = h.changed || comment != c.Doc
		c.Doc, c.Type = comment, h.annotateInside(c.Type)
	}
	return columns
}

// formerName returns the name under which a renamed column was filled, or "".
func (h *columnHistory) formerName(c iceberg.NestedField, siblings []iceberg.NestedField) string {
	for _, name := range h.names[c.ID] {
		if name == c.Name {
			break
		}
		if h.noted || !slices.ContainsFunc(siblings, func(other iceberg.NestedField) bool { return other.Name == name }) {
			return name
		}
	}
	return ""
}

func (h *columnHistory) annotateInside(t iceberg.Type) iceberg.Type {
	switch t := t.(type) {
	case *iceberg.StructType:
		return &iceberg.StructType{FieldList: h.annotate(t.FieldList)}
	case *iceberg.ListType:
		list := *t
		list.Element = h.annotateInside(t.Element)
		return &list
	case *iceberg.MapType:
		mapping := *t
		mapping.ValueType = h.annotateInside(t.ValueType)
		return &mapping
	}
	return t
}
