package rows

import (
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/schema"
)

// maxDirectBytes bounds an Avro value and the bytes of a batch for AddAvro, whose memory no budget counts.
const maxDirectBytes, maxDirectArena = 64 << 10, 1 << 20

// AddAvro adds a row from the Avro encoding of its value, which is much faster than from its JSON form. It adds the row
// that Add would add, or else nothing and returns false. Add then decides whether the row fits.
func (b *Batch) AddAvro(r Row) bool {
	if !r.Plan.direct || len(r.Value) > maxDirectBytes {
		return false
	}
	b.begin()
	b.avro.Reset(r.Value)
	b.leafRead = false
	ok := b.addRecord(r) == nil && b.bytes(b.layout.fixed[contentColumn], r.Plan.extra, 0) == nil && b.avroValue(r.Plan.root, 0)
	return b.end(ok && b.avro.Done() && b.leafRead)
}

// isDirect reports whether each part of an Avro type has a column that takes its values unchanged.
func (b *binding) isDirect() bool {
	kind := b.source.Kind
	if !b.source.HasCursor() {
		return false
	}
	switch b.typ.(type) {
	case *iceberg.StructType:
		return kind == schema.KindStruct && b.declared == len(b.source.Fields) &&
			!slices.ContainsFunc(b.members[:b.declared], func(m member) bool { return !m.isDirect() })
	case *iceberg.ListType:
		return kind == schema.KindList && b.items.isDirect()
	case *iceberg.MapType:
		return kind == schema.KindMap && b.hasTextKeys() && b.items.isDirect()
	case iceberg.StringType:
		return (kind == schema.KindString || kind == schema.KindTime) && !b.hasJSON()
	case iceberg.TimeType:
		return kind == schema.KindTime
	case iceberg.Int64Type:
		return kind == schema.KindInt32 || kind == schema.KindInt64
	case iceberg.Float64Type:
		return kind == schema.KindFloat32 || kind == schema.KindFloat64
	}
	return primitives[kind] != nil && primitives[kind].Equals(b.typ)
}

func (b *Batch) avroValue(to *binding, repeated int) bool {
	number, bytes, null := b.avro.Next(to.source)
	switch {
	case null:
		return to.column != b.layout.root && b.null(to.column, repeated) == nil
	case to.items != nil:
		return b.avroCollection(to, repeated)
	case to.convert == nil:
		for i := range to.members {
			m := to.members[i].binding
			if i < to.declared && !b.avroValue(m, repeated) || i >= to.declared && b.null(m.column, repeated) != nil {
				return false
			}
		}
		return b.nulls(to.unbound, repeated) == nil
	}
	how := held
	if to.source.Unit != 0 {
		var micros int64
		if micros, how = tablesink.CountMicroseconds(number, to.source); to.source.Kind != schema.KindDate {
			number = micros
		}
		if to.kind == parquet.ByteArray {
			b.text = appendTimeOfDay(b.text[:0], micros)
			bytes = b.text
		}
	}
	b.put(to.column, datum{number, bytes}, repeated)
	b.leafRead = true
	return how == held
}

func (b *Batch) avroCollection(to *binding, repeated int) bool {
	count := b.avro.Block()
	if count == 0 {
		b.absent(to.column, repeated, to.defined)
	}
	var keys map[string]bool
	if to.key != nil {
		keys = map[string]bool{}
	}
	for ; count > 0; count = b.avro.Block() {
		for range count {
			if to.key != nil {
				key := b.avro.Key()
				if keys[string(key)] {
					return false
				}
				keys[string(key)] = true
				b.put(to.key, datum{bytes: key}, repeated)
			}
			if !b.avroValue(to.items, repeated) || b.avro.Failed() || len(b.arena) > maxDirectArena {
				return false
			}
			repeated = to.repeats
		}
	}
	return true
}
