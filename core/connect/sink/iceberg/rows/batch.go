package rows

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"

	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// Row is a record of a partition.
type Row struct {
	*record.Record
	Partition int32
	Offset    int64
	// JSON is the value in the format Typed; nil for a tombstone. Plan is that of its type.
	JSON []byte
	Plan *Plan
	// Choices are the branches that JSON does not show.
	Choices []schema.Choice
	// Plain is set if the producer wrote JSON, so that its numbers need not be those of the type.
	Plain bool
}

// Time returns the row's timestamp in microseconds, or false if it has none that a table can hold.
func (r Row) Time() (int64, bool) {
	const endOfYear9999 = 253402300800000
	return r.Timestamp * 1000, r.Timestamp >= 0 && r.Timestamp < endOfYear9999
}

// datum is the value of a leaf column: a number, the bits of a floating-point number, or bytes.
type datum struct {
	number int64
	bytes  []byte
}

// cell is a datum or a null in a Batch. It is cheaper to build than a parquet.Value, and has no pointer.
type cell struct {
	number            int64  // or where the bytes begin in the arena
	size              uint32 // of the bytes
	repeated, defined uint8
}

// Batch holds rows as the values of leaf columns, until a File takes them. Not safe for concurrent use.
type Batch struct {
	layout  *Layout
	columns [][]cell
	arena   []byte // has the bytes of the values
	rows    int
	values  [writers][]parquet.Value // of the columns that a File is taking

	tombstone   *Plan
	lengths     []int // of the columns before the current row
	arenaLength int   // likewise
	avro        schema.AvroCursor
	leafRead    bool // by avro; a value without one may be all null, which Add marks
	doc         jsondoc.Doc
	plain       bool            // as in the current row
	choices     []schema.Choice // likewise
	extra       []jsondoc.Value // members of the current value that no column holds exactly
	text        []byte
}

// NewBatch returns an empty batch.
func (l *Layout) NewBatch() *Batch {
	return &Batch{layout: l, columns: make([][]cell, len(l.leaves)), lengths: make([]int, len(l.leaves)), tombstone: l.Plan(nil)}
}

// Full reports whether the batch is large enough to be written.
func (b *Batch) Full() bool {
	const values, arenaBytes = 16 << 10, 256 << 10
	return b.rows*len(b.columns) >= values || len(b.arena) >= arenaBytes
}

// size is the memory of the rows.
func (b *Batch) size() int64 {
	const cellBytes, sliceBytes = 16, 24
	size := cap(b.arena)
	for _, cells := range b.columns {
		size += sliceBytes + cap(cells)*cellBytes
	}
	return int64(size)
}

// Add adds a row, or returns why it does not fit. The error quotes no data.
func (b *Batch) Add(r Row) error {
	b.begin()
	err := b.addRecord(r)
	if err == nil {
		err = b.addValue(r)
	}
	b.end(err == nil)
	return err
}

func (b *Batch) begin() {
	for i, values := range b.columns {
		b.lengths[i] = len(values)
	}
	b.arenaLength = len(b.arena)
}

// end keeps or removes what was added since begin, and returns keep.
func (b *Batch) end(keep bool) bool {
	if keep {
		b.rows++
		return true
	}
	for i, n := range b.lengths {
		b.columns[i] = b.columns[i][:n]
	}
	b.arena = b.arena[:b.arenaLength]
	return false
}

func (b *Batch) addRecord(r Row) error {
	fixed := b.layout.fixed
	b.put(fixed[partitionColumn], datum{number: int64(r.Partition)}, 0)
	b.put(fixed[offsetColumn], datum{number: r.Offset}, 0)
	var err error
	switch micros, ok := r.Time(); {
	case ok:
		b.put(fixed[timestampColumn], datum{number: micros}, 0)
	case r.Timestamp == record.NoTimestamp:
		err = b.null(fixed[timestampColumn], 0)
	default:
		err = errors.New("the record's timestamp is not within the years 1970 to 9999")
	}
	if err == nil {
		err = b.bytes(fixed[keyColumn], r.Key, 0)
	}
	list, repeated := fixed[headersColumn], 0
	if len(r.Headers) == 0 {
		b.absent(list, 0, list.defined)
	}
	for i := 0; i < len(r.Headers) && err == nil; i++ {
		if !utf8.Valid(r.Headers[i].Key) {
			return errors.New("the name of a header is not valid UTF-8")
		}
		b.put(b.layout.header[0], datum{bytes: r.Headers[i].Key}, repeated)
		err, repeated = b.bytes(b.layout.header[1], r.Headers[i].Value, repeated), list.repeats
	}
	return err
}

func (b *Batch) addValue(r Row) error {
	content := b.layout.fixed[contentColumn]
	if b.layout.format == Raw || r.JSON == nil {
		if err := b.object(b.tombstone.root, jsondoc.Value{}, 0); err != nil {
			return err
		}
		return b.bytes(content, r.Value, 0)
	}
	if err := b.parse(r); err != nil {
		return err
	}
	plan, root := r.Plan, b.doc.Root()
	if plan.branches != nil {
		if at := b.branchOf(plan.root.source, root); at >= 0 {
			plan = plan.branches[at]
		}
	}
	if err := b.addRoot(plan, root); err != nil {
		return err
	}
	if len(b.extra) == 0 && fillsNoColumn(plan, root) {
		b.extra = append(b.extra, root) // only a tombstone is all null
	}
	if _, named := b.choiceOf(root); plan.typeName != "" && !named && !r.Plain {
		b.choices = append([]schema.Choice{{Branch: plan.typeName}}, b.choices...)
	}
	if len(b.extra) == 0 && len(b.choices) == 0 {
		return b.null(content, 0)
	}
	b.text = b.appendExtra(b.text[:0])
	if len(b.text) > extraLimit(root) {
		return fmt.Errorf("column %s would exceed %d bytes; split the record, or shorten its keys", content.path, extraLimit(root))
	}
	if !tablesink.IsJSON(b.text) {
		return errors.New("the value is not valid JSON")
	}
	return b.bytes(content, b.text, 0)
}

// parse makes the decoded form of a row's value the current value.
func (b *Batch) parse(r Row) error {
	if err := b.doc.Parse(r.JSON); err != nil {
		return fmt.Errorf("the value is neither in the wire format of a schema registry nor JSON: %w", err)
	}
	b.extra, b.plain, b.choices = b.extra[:0], r.Plain, r.Choices
	if !r.Plain {
		return nil
	}
	decoded, err := r.Plan.root.source.FromAvroJSON(&b.doc)
	if err != nil {
		return fmt.Errorf("cannot read the JSON value: %w", err)
	}
	if decoded.JSON == nil {
		return nil
	}
	b.choices = decoded.Choices
	return b.doc.Parse(decoded.JSON)
}

func fillsNoColumn(p *Plan, root jsondoc.Value) bool {
	for member := range root.Children {
		if !member.Is('n') {
			return false
		}
	}
	return root.Is('n') || !p.whole
}

func (b *Batch) addRoot(p *Plan, v jsondoc.Value) error {
	switch {
	case p.whole && len(p.root.members) == 1:
		if err := b.value(p.root.members[0].binding, v, 0); err != nil {
			return err
		}
		return b.nulls(p.root.unbound, 0)
	case p.whole:
		b.extra = append(b.extra, v)
		return b.nulls(p.root.unbound, 0)
	case !v.Is('{') && !v.Is('n'):
		return errors.New("the value is not an object")
	}
	return b.object(p.root, v, 0)
}

// put adds a value to a leaf column, and copies its bytes.
func (b *Batch) put(c *column, d datum, repeated int) {
	if len(d.bytes) > 0 {
		d.number, b.arena = int64(len(b.arena)), append(b.arena, d.bytes...)
	}
	b.columns[c.first] = append(b.columns[c.first], cell{d.number, uint32(len(d.bytes)), uint8(repeated), uint8(c.defined)})
}

func (b *Batch) bytes(c *column, content []byte, repeated int) error {
	if content == nil {
		return b.null(c, repeated)
	}
	b.put(c, datum{bytes: content}, repeated)
	return nil
}

// absent marks all leaves of a column as defined only up to a level.
func (b *Batch) absent(c *column, repeated, defined int) {
	for leaf := c.first; leaf < c.end; leaf++ {
		b.columns[leaf] = append(b.columns[leaf], cell{repeated: uint8(repeated), defined: uint8(defined)})
	}
}

func (b *Batch) null(c *column, repeated int) error {
	if c.required {
		return fmt.Errorf("the record has no value for the required column %s", c.path)
	}
	b.absent(c, repeated, c.defined-1)
	return nil
}

func (b *Batch) nulls(columns []*column, repeated int) (err error) {
	for i := 0; i < len(columns) && err == nil; i++ {
		err = b.null(columns[i], repeated)
	}
	return err
}

func (b *Batch) value(to *binding, v jsondoc.Value, repeated int) error {
	if to.branches != nil {
		if at := b.branchOf(to.source, v); at >= 0 {
			to = to.branches[at]
		}
	}
	switch {
	case v.Is('n'):
		return b.null(to.column, repeated)
	case to.refusal != nil:
		return to.refusal
	case b.plain && to.source.HasOtherUnit() && v.IsNumber():
		return fmt.Errorf("the subject's versions have different time units for column %s, and plain JSON does not show its version; "+
			"write the time as a string, or soft-delete the old versions once their records are gone", to.path)
	case to.convert != nil:
		converted, how := to.convert(v)
		if how == unfit || how == heldIfDecoded && b.plain {
			break
		}
		if b.put(to.column, converted, repeated); how == approximated {
			b.extra = append(b.extra, v)
		}
		return nil
	case to.items == nil && v.Is('{'):
		return b.object(to, v, repeated)
	case to.key != nil && v.Is('{') && to.takesKeys(v), to.items != nil && to.key == nil && v.Is('['):
		return b.collection(to, v, repeated)
	}
	if to.lenient && !to.required {
		b.extra = append(b.extra, v)
		return b.null(to.column, repeated)
	}
	if b.plain && v.Is('"') {
		return fmt.Errorf("a JSON string does not fit column %s of type %s", to.path, to.typ.Type())
	}
	return fmt.Errorf("a value does not fit column %s of type %s", to.path, to.typ.Type())
}

func (b *Batch) object(to *binding, v jsondoc.Value, repeated int) (err error) {
	for i := range to.members {
		to.members[i].seen, to.members[i].shadowed = false, false
	}
	var settled map[string]int
	if b.plain && len(to.claims) > 0 {
		if settled, err = to.settleClaims(v); err != nil {
			return err
		}
	}
	next := 0
	for child := range v.Children {
		at := next
		if settled != nil || at >= to.declared || to.members[at].key != string(child.RawKey()) {
			if at = to.memberFor(v, child, settled); at < 0 {
				b.extra = append(b.extra, child)
				continue
			}
		}
		m := &to.members[at]
		if m.seen {
			return fmt.Errorf("the value has several members for column %s", m.path)
		}
		if err := b.value(m.binding, child, repeated); err != nil {
			return err
		}
		m.seen, next = true, at+1
	}
	for i := range to.members {
		if m := &to.members[i]; !m.seen {
			if err := b.null(m.column, repeated); err != nil {
				return err
			}
		}
	}
	return b.nulls(to.unbound, repeated)
}

func (b *Batch) collection(to *binding, v jsondoc.Value, repeated int) error {
	if v.Count() == 1 {
		b.absent(to.column, repeated, to.defined)
	}
	var keys map[string]bool
	if to.key != nil && v.Count() > 2 {
		keys = map[string]bool{}
	}
	for child := range v.Children {
		if to.key != nil {
			key, ok := keyOf(child)
			if !ok || keys[string(key)] { // readers refuse a map with a repeated key
				return fmt.Errorf("a key for column %s is invalid or repeated", to.path)
			}
			converted, _ := to.convertKey(key)
			b.put(to.key, converted, repeated)
			if keys != nil {
				keys[string(key)] = true
			}
		}
		if err := b.value(to.items, child, repeated); err != nil {
			return err
		}
		repeated = to.repeats
	}
	return nil
}

// takesKeys reports whether the names in an object have the type of a map column's keys.
func (b *binding) takesKeys(object jsondoc.Value) bool {
	if b.hasTextKeys() {
		return true
	}
	for child := range object.Children {
		name, _ := child.Key()
		if _, ok := b.convertKey(name); !ok {
			return false
		}
	}
	return true
}

// yields reports whether name is that of another version, and the object fills the column under a further name.
func (m *member) yields(name []byte, object jsondoc.Value) bool {
	if string(name) == m.name {
		return false
	}
	if m.seen || m.shadowed {
		return true
	}
	for child := range object.Children {
		if key, _ := child.Key(); string(key) == m.name {
			m.shadowed = true
		}
	}
	return m.shadowed
}
