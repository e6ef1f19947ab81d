package rows

import (
	"math"
	"strings"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

const dayMicroseconds = int64(24 * time.Hour / time.Microsecond)

// keepsMeaning reports whether a time or timestamp column can take a kind without losing or inventing a date or a zone.
func keepsMeaning(to iceberg.Type, from schema.Kind) bool {
	switch to.(type) {
	case iceberg.TimeType:
		return from == schema.KindTime
	case iceberg.TimestampType:
		return from != schema.KindTime && from != schema.KindTimestamp
	}
	return from != schema.KindTime && from != schema.KindLocalTimestamp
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
	if from.Unit == time.Nanosecond {
		if n%1e3 != 0 {
			return time.Unix(0, n).UnixMicro(), approximated
		}
		return n / 1e3, held
	}
	n, inRange := scale(n, int64(from.Unit/time.Microsecond))
	return n, heldIf(inRange && (from.Kind != schema.KindTime || 0 <= n && n < dayMicroseconds))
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
	if point := strings.IndexAny(text, ".,"); point >= 0 { // Parse ignores digits after the ninth
		const microDigits = 6
		if fraction := text[point+1 : strings.LastIndexAny(text, "Z+-")]; len(strings.TrimRight(fraction, "0")) > microDigits {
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
