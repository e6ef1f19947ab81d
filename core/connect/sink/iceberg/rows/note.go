package rows

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/schema"
)

const notePrefix = "wasmill:"

// The values of note.Strings.
const textStrings, jsonStrings = "text", "json"

// note is what the name and type of a column do not tell about its values. It ends the column's comment, so it changes
// atomically with the table's schema, and survives the deletion of versions from the registry. It only gains content.
type note struct {
	// Fields are the names of the field that fills the column, the latest first. The default is the column's name.
	Fields []string `json:"fields,omitempty"`
	// Renamed is set if the table's owner has named the column. A field with that name can fill it, if no field of Fields does.
	Renamed bool `json:"renamed,omitempty"`
	// Not is schema.FieldNames.Foreign.
	Not []string `json:"not,omitempty"`
	// Numbers has the number of the field in each Protobuf message that has filled the column.
	Numbers map[string]int `json:"numbers,omitempty"`
	// Strings is the content of a string column, or of the strings in a list or map column.
	Strings string `json:"strings,omitempty"`
	// Unit is a key of units, if the numbers in the column are dates or times.
	Unit string `json:"unit,omitempty"`
	// Type, on the column of extra members, is the record or message type of the rows that name none.
	Type string `json:"type,omitempty"`
	// Since, on the same column, is the last column id from before the first note. A later column has JSON only if its note says so.
	Since int `json:"since,omitempty"`
}

// parseNote splits a comment into its note and the text of the table's owner.
func parseNote(comment string) (n note, rest string) {
	before, after, found := strings.Cut(comment, notePrefix+"{")
	if !found {
		return n, comment
	}
	after = "{" + after
	decoder := json.NewDecoder(strings.NewReader(after))
	if decoder.Decode(&n) != nil {
		n, rest = parseNote(after)
		return n, before + notePrefix + rest
	}
	return n, strings.TrimSpace(before) + after[decoder.InputOffset():]
}

// writeTo returns a comment with the note.
func (n note) writeTo(comment string) string {
	old, rest := parseNote(comment)
	if n.encode() == old.encode() {
		return comment
	}
	return strings.TrimSpace(rest + " " + notePrefix + n.encode())
}

func (n note) encode() string {
	text, _ := json.Marshal(n) // it has no type that can fail
	return string(text)
}

func (n note) fieldNames(column string) []string {
	if len(n.Fields) == 0 {
		return []string{column}
	}
	return n.Fields
}

// fieldOf returns the latest name of the field that fills a column.
func fieldOf(c iceberg.NestedField) string {
	n, _ := parseNote(c.Doc)
	return n.fieldNames(c.Name)[0]
}

// learn adds the names and the number of the column's field.
func (n *note) learn(column string, names schema.FieldNames) {
	known := n.fieldNames(column)
	if len(without(names.Own, known)) > 0 {
		n.Fields = slices.Concat(names.Own, without(known, names.Own))
	}
	n.Not = append(n.Not, without(names.Foreign, n.Not)...)
	if names.Number != 0 {
		if n.Numbers == nil {
			n.Numbers = map[string]int{}
		}
		n.Numbers[names.Message] = names.Number
	}
}

func without(names, removed []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(removed, name) })
}

// stringsFor returns n.Strings, or what a column without a note has if its values are of a type.
func (n note) stringsFor(t *schema.DataType) string {
	switch {
	case n.Strings != "":
		return n.Strings
	case t.Kind == schema.KindAny && !t.WasText:
		return jsonStrings
	}
	return textStrings
}
