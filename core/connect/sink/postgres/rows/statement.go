package rows

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// Statement is SQL whose parameters are arrays in binary format, with one element for each row.
type Statement struct {
	SQL    string
	Arrays [][]byte
	// Updates is the number of rows that it must find, or 0. A lower count means ErrUnavailable.
	Updates int64
}

// The ids of the types of array elements.
const ByteaOID, TextOID, BooleanOID, UUIDOID = 17, 25, 16, 2950

// BeginArray returns the header of an array in binary format. AppendElement adds each of its elements.
func BeginArray(elementOID uint32, length, elementBytes int) []byte {
	array := make([]byte, 0, 20+4*length+elementBytes)
	for _, n := range []uint32{1, 1, elementOID, uint32(length), 1} { // dimensions, may have nulls, ..., first index
		array = binary.BigEndian.AppendUint32(array, n)
	}
	return array
}

// AppendElement adds an element that is not null.
func AppendElement(array, element []byte) []byte {
	return append(binary.BigEndian.AppendUint32(array, uint32(len(element))), element...)
}

// group is the rows that one statement can write. They agree on the columns that get a default or stay unchanged.
type group struct {
	*Batch
	rows [][]cell
}

// Statements returns what writes the batch. Deletions come first, because they may free a unique value.
func (b *Batch) Statements() (statements []Statement) {
	deletions, groups, byShape := group{Batch: b}, []*group{}, map[string]*group{}
	shape := make([]byte, len(b.table.Columns))
	for i := range b.Rows {
		row := &b.Rows[i]
		cells := b.cellsOf(row)
		if row.Overruled {
			continue
		}
		if row.Deleted {
			deletions.rows = append(deletions.rows, cells)
			continue
		}
		for column, c := range cells {
			if shape[column] = byte(filled); c.state == unchanged || c.state == absent && b.table.Columns[column].Default {
				shape[column] = byte(c.state)
			}
		}
		g := byShape[string(shape)]
		if g == nil {
			g = &group{Batch: b}
			groups, byShape[string(shape)] = append(groups, g), g
		}
		g.rows = append(g.rows, cells)
	}
	if len(deletions.rows) > 0 {
		statements = append(statements, deletions.delete())
	}
	for _, g := range groups {
		if slices.ContainsFunc(g.rows[0], func(c cell) bool { return c.state == unchanged }) {
			statements = append(statements, g.update())
		} else {
			statements = append(statements, g.insert())
		}
	}
	return statements
}

func (g *group) name(column int) string { return Quote(g.table.Columns[column].Name) }

// sent returns the columns for which some row has a value or null.
func (g *group) sent() (columns []int) {
	for column := range g.table.Columns {
		if slices.ContainsFunc(g.rows, func(cells []cell) bool { return cells[column].state == null || cells[column].state == filled }) {
			columns = append(columns, column)
		}
	}
	return columns
}

// source returns a subquery r with the cells of some columns, and its parameters.
func (g *group) source(columns []int) (sql string, arrays [][]byte) {
	var list []string
	for i, column := range columns {
		size := 0
		for _, cells := range g.rows {
			size += len(g.textOf(cells[column]))
		}
		array := BeginArray(TextOID, len(g.rows), size)
		for _, cells := range g.rows {
			if cells[column].state == filled {
				array = AppendElement(array, g.textOf(cells[column]))
			} else {
				array = append(array, 0xff, 0xff, 0xff, 0xff)
			}
		}
		// In the select list, unnest streams its elements. In FROM, it would first store them.
		list, arrays = append(list, fmt.Sprintf("unnest($%d::text[]) c%d", i+1, column)), append(arrays, array)
	}
	return "(SELECT " + strings.Join(list, ", ") + ") r", arrays
}

// value returns the expression for a cell of r.
func (g *group) value(column int) string {
	c := &g.table.Columns[column]
	if c.Array {
		return fmt.Sprintf("r.c%d::%s[]", column, c.Type)
	}
	return fmt.Sprintf("r.c%d::%s", column, c.Type)
}

func join(columns []int, separator string, format func(column int) string) string {
	parts := make([]string, len(columns))
	for i, column := range columns {
		parts[i] = format(column)
	}
	return strings.Join(parts, separator)
}

func (g *group) sameKey() string {
	return join(g.key, " AND ", func(column int) string { return "t." + g.name(column) + " = " + g.value(column) })
}

// replaced returns the columns that a change of an existing row sets. A row keeps the number that a sequence has given it.
func (g *group) replaced(sent []int) (columns []int) {
	for column, c := range g.table.Columns {
		if !c.Key && !c.Generated && g.rows[0][column].state != unchanged && (!c.Sequence || slices.Contains(sent, column)) {
			columns = append(columns, column)
		}
	}
	return columns
}

func (g *group) delete() Statement {
	source, arrays := g.source(g.key)
	return Statement{SQL: "DELETE FROM " + g.table.Name + " t USING " + source + " WHERE " + g.sameKey(), Arrays: arrays}
}

func (g *group) insert() Statement {
	sent := g.sent()
	source, arrays := g.source(sent)
	sql := "INSERT INTO " + g.table.Name + " AS t (" + join(sent, ", ", g.name) + ") OVERRIDING SYSTEM VALUE SELECT " +
		join(sent, ", ", g.value) + " FROM " + source
	if !g.keyed {
		return Statement{SQL: sql, Arrays: arrays}
	}
	action := "NOTHING"
	if replaced := g.replaced(sent); len(replaced) > 0 {
		action = "UPDATE SET " + join(replaced, ", ", func(column int) string { return g.name(column) + " = excluded." + g.name(column) })
	}
	return Statement{SQL: sql + " ON CONFLICT (" + join(g.key, ", ", g.name) + ") DO " + action, Arrays: arrays}
}

func (g *group) update() Statement {
	sent := g.sent()
	source, arrays := g.source(sent)
	kept := g.name(slices.IndexFunc(g.rows[0], func(c cell) bool { return c.state == unchanged }))
	sql := "UPDATE " + g.table.Name + " t SET " + kept + " = t." + kept // so that the list is not empty
	for _, column := range g.replaced(sent) {
		value := "DEFAULT"
		if slices.Contains(sent, column) {
			value = g.value(column)
		}
		sql += ", " + g.name(column) + " = " + value
	}
	return Statement{SQL: sql + " FROM " + source + " WHERE " + g.sameKey(), Arrays: arrays, Updates: int64(len(g.rows))}
}
