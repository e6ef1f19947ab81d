package rows

import (
	"fmt"
	"strconv"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// units are the values of note.Unit.
var units = map[string]time.Duration{"d": 24 * time.Hour, "ms": time.Millisecond, "us": time.Microsecond, "ns": time.Nanosecond}

// countSource returns the annotated date or time that fills a numeric column, or the numbers of a list or map column, or nil.
func countSource(column iceberg.Type, t *schema.DataType) *schema.DataType {
	if t == nil || t.Integer != schema.KindAny && isNumeric(column) {
		return t
	}
	for _, branch := range t.Branches {
		if inner := countSource(column, branch); inner != nil {
			return inner
		}
	}
	switch column := column.(type) {
	case *iceberg.ListType:
		return countSource(column.Element, t.Element)
	case *iceberg.MapType:
		return countSource(column.ValueType, t.Element)
	}
	return nil
}

// unitFor returns the note.Unit of a column that has none, or "" if its rows could have the unit of another version.
func (e *Evolution) unitFor(column iceberg.Type, t *schema.DataType) string {
	if t = countSource(column, t); t != nil && (e.Empty || !t.HasOtherUnit()) {
		for name, unit := range units {
			if unit == t.Unit {
				return name
			}
		}
	}
	return ""
}

// bindCount gives a numeric column an annotated date or time, in the column's unit.
func (b *binding) bindCount() {
	t, unit := b.source, units[b.note.Unit]
	b.convert = converterFor(b.typ, t.AsInteger())
	switch {
	case unit == 0 && (t.HasOtherUnit() || b.note.Unit != ""):
		b.refusal = fmt.Errorf(`the time unit of the numbers in column %s is unknown, and can differ between the subject's versions; `+
			`state it in the column's comment as %s{"unit":"ms"}, with d, ms, us or ns`, b.path, notePrefix)
	case unit != 0 && unit != t.Unit:
		b.convert = unitConverter(b.convert, t.Unit, unit)
	case !t.HasOtherUnit():
		b.source = t.AsInteger() // which Batch.AddAvro can copy
	}
}

// unitConverter changes the unit of an integer, rounding down, and passes it to convert.
func unitConverter(convert converter, from, to time.Duration) converter {
	var text []byte
	var doc jsondoc.Doc
	factor, divisor := int64(max(from/to, 1)), int64(max(to/from, 1))
	return func(v jsondoc.Value) (datum, fit) {
		n, isInteger := integer(v)
		n, inRange := tablesink.Scale(n, factor)
		n, rest := n/divisor, n%divisor
		if rest < 0 {
			n--
		}
		text = strconv.AppendInt(text[:0], n, 10)
		if !isInteger || !inRange || doc.Parse(text) != nil {
			return datum{}, unfit
		}
		d, how := convert(doc.Root())
		if how != unfit && rest != 0 {
			how = approximated
		}
		return d, how
	}
}
