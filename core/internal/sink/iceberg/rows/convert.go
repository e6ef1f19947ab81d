package rows

import (
	"encoding/json"
	"math"
	"math/big"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

// The precisions up to which decimals are stored as integers.
const int32Digits, int64Digits = 9, 18

// maxNumberBytes bounds the text of a number that is converted exactly.
const maxNumberBytes = 100

// converter returns a JSON value that is not null as the value of a column, or false if that would change it. The bytes of
// the result may be those of v.
type converter func(v jsondoc.Value) (datum, bool)

func converterFor(to iceberg.Type, from *schema.DataType) converter {
	if from.Unit != 0 && !isTemporal(to) { // the column would mix numbers of different units
		return func(jsondoc.Value) (datum, bool) { return datum{}, false }
	}
	switch to := to.(type) {
	case iceberg.BooleanType:
		return func(v jsondoc.Value) (datum, bool) {
			if v.Is('t') {
				return datum{number: 1}, true
			}
			return datum{}, v.Is('f')
		}
	case iceberg.Int32Type:
		return func(v jsondoc.Value) (datum, bool) {
			n, ok := integer(v)
			return datum{number: n}, ok && int64(int32(n)) == n
		}
	case iceberg.Int64Type:
		return func(v jsondoc.Value) (datum, bool) {
			n, ok := integer(v)
			return datum{number: n}, ok
		}
	case iceberg.Float32Type:
		return func(v jsondoc.Value) (datum, bool) {
			f, ok := float(v, from, 32)
			return datum{number: int64(math.Float64bits(f))}, ok
		}
	case iceberg.Float64Type:
		return func(v jsondoc.Value) (datum, bool) {
			f, ok := float(v, from, 64)
			return datum{number: int64(math.Float64bits(f))}, ok
		}
	case iceberg.DecimalType:
		return decimalConverter(to)
	case iceberg.StringType:
		return textConverter(from)
	case iceberg.BinaryType:
		return func(v jsondoc.Value) (datum, bool) {
			content := v.Text
			if from.Kind == schema.KindBytes {
				content = v.Bytes
			}
			b, ok := content()
			return datum{bytes: b}, ok
		}
	case iceberg.DateType:
		return func(v jsondoc.Value) (datum, bool) {
			const day = int64(24 * time.Hour / time.Microsecond)
			n, ok := microseconds(v, from, time.DateOnly)
			return datum{number: n / day}, ok && n%day == 0 && from.Kind != schema.KindTime
		}
	}
	isTime := to.Equals(iceberg.TimeType{})
	return func(v jsondoc.Value) (datum, bool) {
		n, ok := microseconds(v, from, time.RFC3339Nano)
		return datum{number: n}, ok && isTime == (from.Kind == schema.KindTime)
	}
}

func isTemporal(t iceberg.Type) bool {
	switch t.(type) {
	case iceberg.DateType, iceberg.TimeType, iceberg.TimestampType, iceberg.TimestampTzType:
		return true
	}
	return false
}

// exact returns a number whose exponent is small enough to compute with.
func exact(v jsondoc.Value) (*big.Rat, bool) {
	if !v.IsNumber() || len(v.Raw()) > maxNumberBytes {
		return nil, false
	}
	f, err := strconv.ParseFloat(string(v.Raw()), 64)
	if f == 0 && hasNonzeroDigit(v.Raw()) || err != nil {
		return nil, false
	}
	if f == 0 {
		return new(big.Rat), true
	}
	return v.Rat()
}

func hasNonzeroDigit(number []byte) bool {
	for _, c := range number {
		if c == 'e' || c == 'E' {
			break
		}
		if '1' <= c && c <= '9' {
			return true
		}
	}
	return false
}

// smallDecimal returns a number that has few digits and no exponent, multiplied by ten to the power of scale.
func smallDecimal(text []byte, scale int) (n int64, ok bool) {
	negative, digits, fraction := text[0] == '-', 0, false
	if negative {
		text = text[1:]
	}
	for _, c := range text {
		switch {
		case c == '.' && !fraction:
			fraction = true
			continue
		case c < '0' || c > '9':
			return 0, false
		case fraction:
			scale--
		}
		n, digits = 10*n+int64(c-'0'), digits+1
	}
	if scale < 0 || digits == 0 || digits+scale > int64Digits {
		return 0, false
	}
	for range scale {
		n *= 10
	}
	if negative {
		n = -n
	}
	return n, true
}

func integer(v jsondoc.Value) (int64, bool) {
	if n, ok := smallDecimal(v.Raw(), 0); ok {
		return n, true
	}
	if n, err := strconv.ParseInt(string(v.Raw()), 10, 64); err == nil {
		return n, true
	}
	r, ok := exact(v)
	if !ok || !r.IsInt() || !r.Num().IsInt64() {
		return 0, false
	}
	return r.Num().Int64(), true
}

// float rounds only values that are floating-point numbers by their schema, or have no type.
func float(v jsondoc.Value, from *schema.DataType, bits int) (float64, bool) {
	if from.Kind == schema.KindFloat32 {
		bits = 32
	}
	f, ok := v.Float(bits)
	if ok && (from.Kind == schema.KindInt32 || from.Kind == schema.KindInt64 || from.Kind == schema.KindDecimal) {
		r, valid := exact(v)
		ok = valid && r.Cmp(new(big.Rat).SetFloat64(f)) == 0
	}
	return f, ok
}

// decimalBytes returns the least size of a two's complement with so many digits.
func decimalBytes(precision int) int { return powerOfTen(precision).BitLen()/8 + 1 }

func powerOfTen(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }

func decimalConverter(to iceberg.DecimalType) converter {
	limit, factor, size := powerOfTen(to.Precision()), new(big.Rat).SetInt(powerOfTen(to.Scale())), decimalBytes(to.Precision())
	modulus := new(big.Int).Lsh(big.NewInt(1), uint(8*size))
	unscaled, buffer := new(big.Int), make([]byte, size)
	return func(v jsondoc.Value) (datum, bool) {
		if n, ok := smallDecimal(v.Raw(), to.Scale()); ok {
			unscaled.SetInt64(n)
		} else if r, ok := exact(v); ok && r.Mul(r, factor).IsInt() {
			unscaled.Set(r.Num())
		} else {
			return datum{}, false
		}
		switch {
		case unscaled.CmpAbs(limit) >= 0:
			return datum{}, false
		case to.Precision() <= int64Digits:
			return datum{number: unscaled.Int64()}, true
		case unscaled.Sign() < 0:
			unscaled.Add(unscaled, modulus)
		}
		return datum{bytes: unscaled.FillBytes(buffer)}, true
	}
}

// textConverter gives a string column the content of a string, and the JSON of anything else or of an untyped value.
func textConverter(from *schema.DataType) converter {
	return func(v jsondoc.Value) (datum, bool) {
		switch {
		case from.Kind == schema.KindAny || !v.Is('"'):
			return datum{bytes: v.Raw()}, isJSON(v.Raw())
		case from.Kind == schema.KindBytes:
			b, ok := v.Bytes()
			return datum{bytes: b}, ok && utf8.Valid(b)
		}
		text, ok := v.Text()
		return datum{bytes: text}, ok
	}
}

// isJSON checks what jsondoc leaves to the reader: strings and numbers.
func isJSON(text []byte) bool { return utf8.Valid(text) && json.Valid(text) }

// microseconds returns a date or time in the forms of schema.Kind. layout is that of a string.
func microseconds(v jsondoc.Value, from *schema.DataType, layout string) (int64, bool) {
	switch {
	case v.Is('"'):
		text, ok := v.Text()
		t, err := time.Parse(layout, string(text))
		return t.UnixMicro(), ok && err == nil
	case v.Is('{') && from.Kind == schema.KindTimestamp && from.Unit == 0:
		return protoMicroseconds(v)
	case from.Unit == 0:
		return 0, false
	}
	n, ok := integer(v)
	return scale(n, int64(from.Unit/time.Microsecond), ok)
}

func scale(n, factor int64, ok bool) (int64, bool) {
	return n * factor, ok && n < math.MaxInt64/factor && n > math.MinInt64/factor
}

func protoMicroseconds(v jsondoc.Value) (int64, bool) {
	var seconds, nanos int64
	for m := range v.Children {
		n, ok := integer(m)
		switch key := string(m.RawKey()); {
		case ok && key == `"seconds"`:
			seconds = n
		case ok && key == `"nanos"` && n >= 0 && n < 1e9:
			nanos = n
		default:
			return 0, false
		}
	}
	n, ok := scale(seconds, 1e6, true)
	return n + nanos/1e3, ok
}
