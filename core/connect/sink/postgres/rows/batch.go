package rows

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/keyvalue"
)

// Record is a decoded record. A Batch keeps no reference to its bytes beyond the next call.
type Record struct {
	Key     []byte
	KeyJSON []byte           // nil for a key without a schema
	KeyType *schema.DataType // likewise
	Value   []byte           // JSON; nil for a tombstone
	Type    *schema.DataType // nil without a schema
	Plain   bool             // the value had no schema id

	Partition int32
	Offset    int64
	Timestamp int64 // Unix milliseconds
	Version   Version
}

// Version orders the records of one key in different partitions, by its bytes.
type Version [20]byte

// Row is the last change of a key, or an event.
type Row struct {
	ID      string  // the primary key
	Version Version // the greatest of its records
	Deleted bool
	// Overruled is set by the caller if another partition has a newer record. The row is then not written.
	Overruled bool

	cells int // the index of the first
}

type cellState uint8

const (
	absent cellState = iota // the column gets its default
	null
	filled
	unchanged // the column keeps its value
)

// cell is a range of Batch.text.
type cell struct {
	from, to int32
	state    cellState
}

// unavailable has the forms of Debezium's placeholder for a large value that an update has not changed: as a string, as
// bytes and as an array.
var unavailable = []string{`"__debezium_unavailable_value"`, `"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="`, `["__debezium_unavailable_value"]`}

// ErrUnavailable is the error of a record that keeps a value of a row that does not exist.
var ErrUnavailable = errors.New("a field has Debezium's placeholder for an unchanged value, and the table has no earlier row; " +
	"set REPLICA IDENTITY FULL on the source table")

// Batch collects the rows of one transaction. It is not safe for concurrent use.
type Batch struct {
	Rows []Row

	table     *Table
	keyed     bool
	newFields api.NewFields
	key       []int  // the columns of the primary key
	metadata  [4]int // the columns for the key, timestamp, partition and offset, or -1
	roots     map[*schema.DataType]*target
	declared  map[*target]bool
	byID      map[string]int // in Rows

	cells []cell
	text  []byte

	current     []cell // of the record that is being added
	change      Change // that it needs
	doc, keyDoc jsondoc.Doc
	normalizer  keyvalue.Normalizer
	scratch     []byte
}

// Reset prepares an empty batch for a table, and keeps the memory. With keyed, records replace and delete rows; the table
// must then have a primary key or no columns. newFields may be empty.
func (b *Batch) Reset(t *Table, keyed bool, newFields api.NewFields) {
	if newFields == "" && t.Own {
		newFields = api.NewFieldsAdd
	}
	b.table, b.keyed, b.newFields = t, keyed, cmp.Or(newFields, api.NewFieldsRefuse)
	b.Rows, b.cells, b.text, b.key = b.Rows[:0], b.cells[:0], b.text[:0], nil
	b.roots, b.declared, b.current = map[*schema.DataType]*target{}, map[*target]bool{}, make([]cell, len(t.Columns))
	if clear(b.byID); b.byID == nil {
		b.byID = map[string]int{}
	}
	for i, c := range t.Columns {
		if c.Key {
			b.key = append(b.key, i)
		}
	}
	b.metadata = [...]int{t.index(keyMetadata), t.index(timestampMetadata), t.index(partitionMetadata), t.index(offsetMetadata)}
}

// Size returns roughly the bytes that the rows occupy.
func (b *Batch) Size() int {
	const cellBytes, rowBytes = 12, 112
	return len(b.text) + cellBytes*len(b.cells) + rowBytes*len(b.Rows)
}

// Add adds a record, or changes nothing. The error is a *Change, or says why the table cannot hold the record. It quotes no
// value.
func (b *Batch) Add(r *Record) error {
	mark := len(b.text)
	err := b.fill(r)
	switch added := len(b.change.names); {
	case err != nil:
	case added > 0 && len(b.table.Columns)+added > maxColumns:
		err = fmt.Errorf("the record's fields would give the table more than %d columns", maxColumns)
	case added > 0:
		err = new(b.change)
	default:
		err = b.keep(r)
	}
	if err != nil {
		b.text = b.text[:mark]
	}
	return err
}

func (b *Batch) fill(r *Record) error {
	clear(b.current)
	b.change = Change{}
	if b.keyed {
		if err := b.fillKey(r); err != nil || r.Value == nil || len(b.key) == 0 {
			return err
		}
	}
	b.fillMetadata(r)
	if r.Value != nil {
		return b.fillValue(r)
	}
	if b.metadata[0] < 0 {
		return errors.New("the record is a tombstone, and the sink appends events to a table without the column " + keyMetadata +
			"; to delete rows, set reads to rows")
	}
	return nil
}

func (b *Batch) fillMetadata(r *Record) {
	key, at, partition, offset := b.metadata[0], b.metadata[1], b.metadata[2], b.metadata[3]
	if key >= 0 && r.Key != nil {
		b.setText(key, appendKeyText(b.text, r.keyText()))
	}
	if t := time.UnixMilli(r.Timestamp).UTC(); at >= 0 && r.Timestamp >= 0 && r.Timestamp < endMilliseconds {
		b.setText(at, t.AppendFormat(b.text, time.RFC3339Nano))
	}
	if partition >= 0 {
		b.setText(partition, strconv.AppendInt(b.text, int64(r.Partition), 10))
	}
	if offset >= 0 {
		b.setText(offset, strconv.AppendInt(b.text, r.Offset, 10))
	}
}

func (b *Batch) textOf(c cell) []byte { return b.text[c.from:c.to] }

// setText fills a cell with what was appended to b.text.
func (b *Batch) setText(column int, extended []byte) {
	b.current[column], b.text = cell{int32(len(b.text)), int32(len(extended)), filled}, extended
}

// set fills a cell. The key and the value may both do that, if they agree.
func (b *Batch) set(column int, v jsondoc.Value, from *schema.DataType) error {
	c, before := &b.table.Columns[column], b.current[column]
	switch {
	case c.Generated && !c.Key:
		return nil
	case v.Is('n'):
		b.current[column].state = max(before.state, null)
		return nil
	case b.keyed && !c.Key && slices.Contains(unavailable, string(v.Raw())):
		b.current[column].state = unchanged
		return nil
	}
	extended, err := c.appendValue(b.text, v, from, b.table.Own)
	if err != nil {
		return fmt.Errorf("column %q of type %s %w", c.Name, c.Type, err)
	}
	if before.state != filled {
		b.setText(column, extended)
		return nil
	}
	first, second := b.textOf(before), extended[len(b.text):]
	if !bytes.Equal(first, second) && !bytes.Equal(jsondoc.PlainNumber(first), jsondoc.PlainNumber(second)) {
		return fmt.Errorf("the record has two different values for column %q, in its key and its value or in two fields", c.Name)
	}
	return nil
}

// keep adds the current row. It replaces an earlier one with its key, because a statement cannot change a row twice.
func (b *Batch) keep(r *Record) error {
	row := Row{Version: r.Version, Deleted: b.keyed && r.Value == nil, cells: len(b.cells)}
	if b.keyed {
		b.scratch = b.appendID(b.scratch[:0])
		if at, seen := b.byID[string(b.scratch)]; seen {
			return b.replace(&b.Rows[at], row)
		}
		row.ID = string(b.scratch)
		b.byID[row.ID] = len(b.Rows)
	} else if !slices.ContainsFunc(b.current, func(c cell) bool { return c.state != absent }) {
		return errors.New("the record has a value for none of the table's columns")
	}
	b.Rows, b.cells = append(b.Rows, row), append(b.cells, b.current...)
	return nil
}

func (b *Batch) replace(earlier *Row, row Row) error {
	cells := b.cellsOf(earlier)
	if earlier.Deleted && slices.ContainsFunc(b.current, func(c cell) bool { return c.state == unchanged }) {
		return ErrUnavailable
	}
	for i, c := range b.current {
		if c.state != unchanged {
			cells[i] = c
		}
	}
	if earlier.Deleted = row.Deleted; bytes.Compare(row.Version[:], earlier.Version[:]) > 0 {
		earlier.Version = row.Version
	}
	return nil
}

func (b *Batch) cellsOf(r *Row) []cell { return b.cells[r.cells:][:len(b.table.Columns)] }
