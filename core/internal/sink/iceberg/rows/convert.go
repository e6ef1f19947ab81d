package rows

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

// fit says how well a column holds a value.
type fit uint8

const (
	unfit fit = iota
	held
	// approximated means that the column has the nearest value, so the original must be kept among the extra members.
	approximated
	// heldIfDecoded is an integer that is not a float, but is the JSON form of one.
	heldIfDecoded
)

func heldIf(ok bool) fit {
	if ok {
		return held
	}
	return unfit
}

// converter returns a JSON value that is not null as the value of a column. The bytes of the result may be those of v.
type converter func(v jsondoc.Value) (datum, fit)

func converterFor(to iceberg.Type, from *schema.DataType) converter {
	if from.Unit != 0 && !isTemporal(to) { // the column would mix numbers of different units
		return func(jsondoc.Value) (datum, fit) { return datum{}, unfit }
	}
	switch to := to.(type) {
	case iceberg.BooleanType:
		return func(v jsondoc.Value) (datum, fit) {
			if v.Is('t') {
				return datum{number: 1}, held
			}
			return datum{}, heldIf(v.Is('f'))
		}
	case iceberg.Int32Type:
		return func(v jsondoc.Value) (datum, fit) {
			n, ok := integer(v)
			return datum{number: n}, heldIf(ok && int64(int32(n)) == n)
		}
	case iceberg.Int64Type:
		return func(v jsondoc.Value) (datum, fit) {
			n, ok := integer(v)
			return datum{number: n}, heldIf(ok)
		}
	case iceberg.Float32Type:
		return floatConverter(from, 32)
	case iceberg.Float64Type:
		return floatConverter(from, 64)
	case iceberg.DecimalType:
		return decimalConverter(to)
	case iceberg.StringType:
		return textConverter(from)
	case iceberg.BinaryType:
		return func(v jsondoc.Value) (datum, fit) {
			if from.Kind != schema.KindBytes {
				return content(v)
			}
			b, ok := v.Bytes()
			return datum{bytes: b}, heldIf(ok)
		}
	case iceberg.DateType:
		return func(v jsondoc.Value) (datum, fit) {
			n, how := microseconds(v, from, time.DateOnly)
			return datum{number: n / dayMicroseconds}, heldIf(how == held && n%dayMicroseconds == 0 && from.Kind != schema.KindTime)
		}
	}
	return func(v jsondoc.Value) (datum, fit) {
		if !keepsMeaning(to, from.Kind) {
			return datum{}, unfit
		}
		n, how := microseconds(v, from, time.RFC3339Nano)
		return datum{number: n}, how
	}
}

// textConverter gives a string column the content of a string, and the JSON of anything else or of an untyped value.
func textConverter(from *schema.DataType) converter {
	return func(v jsondoc.Value) (datum, fit) {
		switch {
		case from.Kind == schema.KindAny || !v.Is('"'):
			return datum{bytes: v.Raw()}, heldIf(isJSON(v.Raw()))
		case from.Kind == schema.KindBytes:
			b, ok := v.Bytes()
			return datum{bytes: b}, heldIf(ok && utf8.Valid(b))
		}
		return content(v)
	}
}

func content(v jsondoc.Value) (datum, fit) {
	text, ok := v.Text()
	if ok && hasUnpairedSurrogate(v.Raw(), text) {
		return datum{bytes: text}, approximated
	}
	return datum{bytes: text}, heldIf(ok)
}

// keyOf returns the name of a member, or false if UTF-8 cannot hold it.
func keyOf(v jsondoc.Value) ([]byte, bool) {
	key, ok := v.Key()
	return key, ok && !hasUnpairedSurrogate(v.RawKey(), key)
}

// escapes matches a pair of surrogates, the start of an unpaired one, or the start of another escape.
var escapes = regexp.MustCompile(`\\u[dD][89abAB]..\\u[dD][c-fC-F]|\\u[dD][89a-fA-F]|\\.`)

// hasUnpairedSurrogate reports whether U+FFFD in the text of a JSON string has replaced a part of it.
func hasUnpairedSurrogate(quoted, text []byte) bool {
	return len(text)+len(`""`) != len(quoted) && bytes.ContainsRune(text, utf8.RuneError) &&
		slices.ContainsFunc(escapes.FindAll(quoted, -1), func(escape []byte) bool { return len(escape) == len(`\ud8`) })
}

// isJSON checks what jsondoc leaves to the reader: strings and numbers.
func isJSON(text []byte) bool { return utf8.Valid(text) && json.Valid(text) }
