package rows

import (
	"time"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// keepsMeaning reports whether a temporal column can take a type without losing or inventing a date or a zone.
func keepsMeaning(to iceberg.Type, from *schema.DataType) bool {
	switch to.(type) {
	case iceberg.TimeType:
		return from.Kind == schema.KindTime || from.Kind == schema.KindString || from.Kind == schema.KindAny
	case iceberg.DateType:
		return from.Kind != schema.KindTime
	case iceberg.TimestampType: // Debezium's annotations stand for timestamps without a zone
		return from.Kind != schema.KindTime && (from.Kind != schema.KindTimestamp || from.Integer != schema.KindAny)
	}
	return from.Kind != schema.KindTime && from.Kind != schema.KindLocalTimestamp
}

func temporalConverter(to iceberg.Type, from *schema.DataType) converter {
	if !keepsMeaning(to, from) {
		return func(jsondoc.Value) (datum, fit) { return datum{}, unfit }
	}
	layouts := []string{time.RFC3339Nano}
	switch to.(type) {
	case iceberg.DateType:
		return func(v jsondoc.Value) (datum, fit) {
			n, how := tablesink.Microseconds(v, from, time.DateOnly)
			return datum{number: n / tablesink.DayMicroseconds}, heldIf(how == held && n%tablesink.DayMicroseconds == 0)
		}
	case iceberg.TimeType:
		layouts = []string{time.TimeOnly}
	case iceberg.TimestampType:
		layouts = append(layouts, tablesink.LocalLayout)
	}
	return func(v jsondoc.Value) (datum, fit) {
		for _, layout := range layouts {
			if n, how := tablesink.Microseconds(v, from, layout); how != unfit {
				return datum{number: n}, how
			}
		}
		return datum{}, unfit
	}
}

// timeTextConverter gives a string column a time of day.
func timeTextConverter(from *schema.DataType) converter {
	var text []byte
	return func(v jsondoc.Value) (datum, fit) {
		n, how := tablesink.Microseconds(v, from, time.TimeOnly)
		text = appendTimeOfDay(text[:0], n)
		return datum{bytes: text}, how
	}
}

// appendTimeOfDay appends a text that sorts as the time does.
func appendTimeOfDay(dst []byte, micros int64) []byte {
	layout := time.TimeOnly
	if micros%1e6 != 0 {
		layout = time.TimeOnly + ".000000"
	}
	return time.UnixMicro(micros).UTC().AppendFormat(dst, layout)
}

func isTemporal(t iceberg.Type) bool {
	switch t.(type) {
	case iceberg.DateType, iceberg.TimeType, iceberg.TimestampType, iceberg.TimestampTzType:
		return true
	}
	return false
}
