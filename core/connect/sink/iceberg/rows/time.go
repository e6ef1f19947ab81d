package rows

import (
	"math"
	"strings"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

const dayMicroseconds = int64(24 * time.Hour / time.Microsecond)

// The layouts of strings without a time zone. time.Parse accepts a fraction after the seconds.
const timeLayout, localLayout = time.TimeOnly, time.DateOnly + "T" + time.TimeOnly

// The range of the years 1 to 9999 in microseconds.
const minMicroseconds, endMicroseconds = -62135596800e6, 253402300800e6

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
			n, how := microseconds(v, from, time.DateOnly)
			return datum{number: n / dayMicroseconds}, heldIf(how == held && n%dayMicroseconds == 0)
		}
	case iceberg.TimeType:
		layouts = []string{timeLayout}
	case iceberg.TimestampType:
		layouts = append(layouts, localLayout)
	}
	return func(v jsondoc.Value) (datum, fit) {
		for _, layout := range layouts {
			if n, how := microseconds(v, from, layout); how != unfit {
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
		n, how := microseconds(v, from, timeLayout)
		text = appendTimeOfDay(text[:0], n)
		return datum{bytes: text}, how
	}
}

// appendTimeOfDay appends a text that sorts as the time does.
func appendTimeOfDay(dst []byte, micros int64) []byte {
	layout := timeLayout
	if micros%1e6 != 0 {
		layout = timeLayout + ".000000"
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

// microseconds returns a date or time in the forms of schema.Kind. layout is that of a string.
func microseconds(v jsondoc.Value, from *schema.DataType, layout string) (int64, fit) {
	switch {
	case v.Is('"'):
		return textMicroseconds(v, layout)
	case v.Is('{') && from.Kind == schema.KindTimestamp && from.Unit == 0:
		return protoMicroseconds(v)
	case from.Unit == 0:
		return 0, unfit
	}
	if n, ok := integer(v); ok {
		return countMicroseconds(n, from)
	}
	return 0, unfit
}

// countMicroseconds converts a number of the type's Unit.
func countMicroseconds(n int64, from *schema.DataType) (int64, fit) {
	micros, how := time.Unix(0, n).UnixMicro(), held
	if from.Unit != time.Nanosecond {
		var inRange bool
		micros, inRange = scale(n, int64(from.Unit/time.Microsecond))
		how = heldIf(inRange)
	} else if n%1e3 != 0 {
		how = approximated
	}
	if from.Kind == schema.KindTime && (micros < 0 || micros >= dayMicroseconds) ||
		from.Integer != schema.KindAny && (micros < minMicroseconds || micros >= endMicroseconds) { // stands for infinity
		return 0, unfit
	}
	return micros, how
}

func scale(n, factor int64) (int64, bool) {
	return n * factor, n < math.MaxInt64/factor && n > math.MinInt64/factor
}

func textMicroseconds(v jsondoc.Value, layout string) (int64, fit) {
	raw, ok := v.Text()
	text := strings.ToUpper(string(raw)) // RFC 3339 allows t and z
	t, err := time.Parse(layout, text)
	if !ok || err != nil {
		return 0, unfit
	}
	if layout == timeLayout {
		t = t.AddDate(1970, 0, 0)
	}
	if point := strings.IndexAny(text, ".,"); point >= 0 { // Parse ignores digits after the ninth
		const microDigits = 6
		rest := text[point+1:]
		if fraction := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]; len(strings.TrimRight(fraction, "0")) > microDigits {
			return t.UnixMicro(), approximated
		}
	}
	return t.UnixMicro(), held
}

func protoMicroseconds(v jsondoc.Value) (int64, fit) {
	var seconds, nanos int64
	for m := range v.Children {
		n, ok := integer(m)
		switch key := string(m.RawKey()); {
		case ok && key == `"seconds"`:
			seconds = n
		case ok && key == `"nanos"` && n >= 0 && n < 1e9:
			nanos = n
		default:
			return 0, unfit
		}
	}
	n, ok := scale(seconds, 1e6)
	if ok && nanos%1e3 != 0 {
		return n + nanos/1e3, approximated
	}
	return n + nanos/1e3, heldIf(ok)
}
