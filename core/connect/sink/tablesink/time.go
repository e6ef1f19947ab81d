package tablesink

import (
	"math"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// DayMicroseconds is the length of a day.
const DayMicroseconds = int64(24 * time.Hour / time.Microsecond)

// LocalLayout is that of a timestamp without a time zone. time.Parse accepts a fraction after the seconds.
const LocalLayout = time.DateOnly + "T" + time.TimeOnly

// The range of the years 1 to 9999 in microseconds.
const minMicroseconds, endMicroseconds = -62135596800e6, 253402300800e6

// Microseconds returns a date or time in the forms of schema.Kind. layout is that of a string.
func Microseconds(v jsondoc.Value, from *schema.DataType, layout string) (int64, Fit) {
	switch {
	case v.Is('"'):
		return textMicroseconds(v, layout)
	case v.Is('{') && from.Kind == schema.KindTimestamp && from.Unit == 0:
		return protoMicroseconds(v)
	case from.Unit == 0:
		return 0, Unfit
	}
	if n, ok := v.Int(64); ok {
		return CountMicroseconds(n, from)
	}
	return 0, Unfit
}

// CountMicroseconds converts a number of the type's Unit.
func CountMicroseconds(n int64, from *schema.DataType) (int64, Fit) {
	micros, how := time.Unix(0, n).UnixMicro(), Held
	if from.Unit != time.Nanosecond {
		var inRange bool
		micros, inRange = Scale(n, int64(from.Unit/time.Microsecond))
		how = HeldIf(inRange)
	} else if n%1e3 != 0 {
		how = Approximated
	}
	if from.Kind == schema.KindTime && (micros < 0 || micros >= DayMicroseconds) ||
		from.Integer != schema.KindAny && (micros < minMicroseconds || micros >= endMicroseconds) { // stands for infinity
		return 0, Unfit
	}
	return micros, how
}

// Scale multiplies, and reports whether the result is in range.
func Scale(n, factor int64) (int64, bool) {
	return n * factor, n < math.MaxInt64/factor && n > math.MinInt64/factor
}

func textMicroseconds(v jsondoc.Value, layout string) (int64, Fit) {
	raw, ok := v.Text()
	text := strings.ToUpper(string(raw)) // RFC 3339 allows t and z
	t, err := time.Parse(layout, text)
	if !ok || err != nil {
		return 0, Unfit
	}
	if layout == time.TimeOnly {
		t = t.AddDate(1970, 0, 0)
	}
	if point := strings.IndexAny(text, ".,"); point >= 0 { // Parse ignores digits after the ninth
		const microDigits = 6
		rest := text[point+1:]
		if fraction := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]; len(strings.TrimRight(fraction, "0")) > microDigits {
			return t.UnixMicro(), Approximated
		}
	}
	return t.UnixMicro(), Held
}

func protoMicroseconds(v jsondoc.Value) (int64, Fit) {
	var seconds, nanos int64
	for m := range v.Children {
		n, ok := m.Int(64)
		switch key := string(m.RawKey()); {
		case ok && key == `"seconds"`:
			seconds = n
		case ok && key == `"nanos"` && n >= 0 && n < 1e9:
			nanos = n
		default:
			return 0, Unfit
		}
	}
	n, ok := Scale(seconds, 1e6)
	if ok && nanos%1e3 != 0 {
		return n + nanos/1e3, Approximated
	}
	return n + nanos/1e3, HeldIf(ok)
}
