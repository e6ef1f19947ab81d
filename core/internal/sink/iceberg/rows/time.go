package rows

import (
	"math"
	"strings"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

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
	n, ok := integer(v)
	n, inRange := scale(n, int64(from.Unit/time.Microsecond))
	return n, heldIf(ok && inRange)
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
