package rows

import (
	"bytes"
	"encoding/hex"
	"strconv"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

type fit = tablesink.Fit

const (
	unfit = tablesink.Unfit
	held  = tablesink.Held
	// approximated values must also be kept among the extra members. Refusing them would reject the nanoseconds of most
	// Go and Java producers.
	approximated = tablesink.Approximated
	// heldIfDecoded is an integer that is not a float, but is the JSON form of one.
	heldIfDecoded = approximated + 1
)

func heldIf(ok bool) fit { return tablesink.HeldIf(ok) }

// converter returns a JSON value that is not null as the value of a column. The bytes of the result may be those of v.
type converter func(v jsondoc.Value) (datum, fit)

func converterFor(to iceberg.Type, from *schema.DataType) converter {
	switch isText := to.Equals(iceberg.StringType{}); {
	case isTemporal(to):
		return temporalConverter(to, from)
	case isText && from.Kind == schema.KindTime:
		return timeTextConverter(from)
	case from.Unit != 0 && from.Integer == schema.KindAny: // the column would mix numbers of different units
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
	case iceberg.UUIDType:
		if from.Kind == schema.KindBytes {
			return fixedConverter(from, uuidBytes)
		}
		return func(v jsondoc.Value) (datum, fit) {
			text, _ := v.Text()
			d, ok := parseUUID(text)
			return d, heldIf(ok)
		}
	case iceberg.FixedType:
		return fixedConverter(from, to.Len())
	}
	return binaryConverter(from)
}

func binaryConverter(from *schema.DataType) converter {
	if from.Kind != schema.KindBytes {
		return content
	}
	return func(v jsondoc.Value) (datum, fit) {
		b, ok := v.Bytes()
		return datum{bytes: b}, heldIf(ok)
	}
}

func fixedConverter(from *schema.DataType, size int) converter {
	convert := binaryConverter(from)
	return func(v jsondoc.Value) (datum, fit) {
		d, how := convert(v)
		return d, heldIf(how == held && len(d.bytes) == size)
	}
}

const uuidBytes = 16

func parseUUID(text []byte) (datum, bool) {
	b, err := hex.AppendDecode(nil, bytes.ReplaceAll(text, []byte("-"), nil))
	return datum{bytes: b}, err == nil && len(b) == uuidBytes
}

// keyConverter returns the name of a member as the key of a map. Different names give different keys.
type keyConverter func(name []byte) (datum, bool)

// keyConverterFor returns nil for an unsupported type.
func keyConverterFor(to iceberg.Type) keyConverter {
	bits := 64
	switch to.(type) {
	case iceberg.StringType:
		return func(name []byte) (datum, bool) { return datum{bytes: name}, true }
	case iceberg.Int32Type:
		bits = 32
	case iceberg.Int64Type:
	default:
		return nil
	}
	return func(name []byte) (datum, bool) {
		n, err := strconv.ParseInt(string(name), 10, bits)
		return datum{number: n}, err == nil && strconv.FormatInt(n, 10) == string(name)
	}
}

func jsonText(v jsondoc.Value) (datum, fit) {
	return datum{bytes: v.Raw()}, heldIf(tablesink.IsJSON(v.Raw()))
}

// textConverter gives a string column the content of a string, and the JSON of anything else.
func textConverter(from *schema.DataType) converter {
	return func(v jsondoc.Value) (datum, fit) {
		switch {
		case !v.Is('"'):
			d, how := jsonText(v)
			if how == held && from.Kind == schema.KindAny { // a string could have the same text
				how = approximated
			}
			return d, how
		case from.Kind == schema.KindBytes:
			b, ok := v.Bytes()
			return datum{bytes: b}, heldIf(ok && utf8.Valid(b))
		}
		return content(v)
	}
}

func content(v jsondoc.Value) (datum, fit) {
	text, ok := v.Text()
	if ok && tablesink.HasUnpairedSurrogate(v.Raw(), text) {
		return datum{bytes: text}, approximated
	}
	return datum{bytes: text}, heldIf(ok)
}

// keyOf returns the name of a member, or false if UTF-8 cannot hold it.
func keyOf(v jsondoc.Value) ([]byte, bool) {
	key, ok := v.Key()
	return key, ok && !tablesink.HasUnpairedSurrogate(v.RawKey(), key)
}
