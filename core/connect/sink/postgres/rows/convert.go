package rows

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// These errors complete a sentence that begins with the column. They quote no data.
var (
	errType     = errors.New("cannot hold a value of this type")
	errInvalid  = errors.New("cannot hold a string with NUL, invalid UTF-8 or an unpaired surrogate")
	errRounded  = errors.New("would round the number")
	errNotBytes = errors.New("needs a string in Base64")
	errNotTime  = errors.New("needs a string as in RFC 3339, a schema with a time type, or Unix milliseconds after 1973")
)

var (
	untyped      = new(schema.DataType)
	milliseconds = &schema.DataType{Kind: schema.KindTimestamp, Unit: time.Millisecond}
)

// A number without a unit counts as Unix milliseconds only in this range, from 1973 to 9999. Seconds and microseconds of
// recent times lie outside it.
const minMilliseconds, endMilliseconds = 1e11, 253402300800e3

// appendValue appends PostgreSQL's input text for a value that is not null. It refuses what PostgreSQL would silently round
// or misread, and leaves the other checks to it. own is Table.Own.
func (c *Column) appendValue(dst []byte, v jsondoc.Value, from *schema.DataType, own bool) ([]byte, error) {
	switch {
	case !c.Array:
		return c.appendScalar(dst, v, from, own)
	case !v.Is('['):
		return dst, errType
	}
	if from = from.Element; from == nil {
		from = untyped
	}
	dst = append(dst, '{')
	var element []byte
	for child := range v.Children {
		if dst[len(dst)-1] != '{' {
			dst = append(dst, ',')
		}
		var err error
		if child.Is('n') {
			dst = append(dst, "NULL"...)
		} else if child.Is('[') && c.Type != jsonb && c.Type != jsonText {
			dst, err = c.appendValue(dst, child, from, own)
		} else if element, err = c.appendScalar(element[:0], child, from, own); err == nil {
			dst = appendElement(dst, element)
		}
		if err != nil {
			return dst, err
		}
	}
	return append(dst, '}'), nil
}

func appendElement(dst, element []byte) []byte {
	dst = append(dst, '"')
	for _, b := range element {
		if b == '"' || b == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, b)
	}
	return append(dst, '"')
}

func (c *Column) appendScalar(dst []byte, v jsondoc.Value, from *schema.DataType, own bool) ([]byte, error) {
	switch c.Type {
	case smallint, integer, bigint, numeric, float4, float8:
		return c.appendNumber(dst, v, from)
	case date, timeOfDay, timestamp, timestamptz:
		return c.appendTime(dst, v, from)
	case bytea:
		b, ok := v.Bytes()
		if from.Kind == schema.KindString {
			b, ok = v.Text()
		}
		if !ok {
			return dst, errNotBytes
		}
		return appendHex(dst, b), nil
	case jsonText, jsonb:
		// Debezium writes the content of a JSON column as a string.
		if content, ok := v.Text(); ok && !own && len(content) > 0 && (content[0] == '{' || content[0] == '[') && tablesink.IsJSON(content) {
			return append(dst, content...), nil
		}
		return append(dst, v.Raw()...), nil
	case boolean:
		if !v.Is('"') && !v.Is('{') && !v.Is('[') {
			return append(dst, v.Raw()...), nil
		}
	}
	if !v.Is('"') {
		if !c.Textual || !tablesink.IsJSON(v.Raw()) { // an interval, for example, would take any number for seconds
			return dst, errType
		}
		return append(dst, v.Raw()...), nil
	}
	content, ok := v.Text()
	if !ok || bytes.IndexByte(content, 0) >= 0 || tablesink.HasUnpairedSurrogate(v.Raw(), content) {
		return dst, errInvalid
	}
	return append(dst, content...), nil
}

func appendHex(dst, b []byte) []byte { return hex.AppendEncode(append(dst, `\x`...), b) }

func (c *Column) appendNumber(dst []byte, v jsondoc.Value, from *schema.DataType) ([]byte, error) {
	given := v.Raw()
	if v.Is('"') && from.Kind != schema.KindBytes { // Base64 can consist of digits
		if given, _ = v.Text(); string(given) == "NaN" || string(given) == "Infinity" || string(given) == "-Infinity" {
			return append(dst, given...), nil
		}
	}
	with, ok := jsondoc.AppendNumber(dst, given)
	if !ok {
		return dst, errType
	}
	plain := with[len(dst):]
	switch c.Type {
	case numeric:
		if scale, limited := c.scale(); limited && scaleOf(plain) > scale && string(plain) != "0" {
			return dst, errRounded
		}
		return append(dst, given...), nil // with its trailing zeros
	case float4, float8:
		if !bytes.ContainsAny(given, ".eE") && !isFloat(plain, c.Type) {
			return dst, errRounded
		}
	default:
		if scaleOf(plain) > 0 {
			return dst, errRounded
		}
	}
	return with, nil
}

// scale decodes the modifier of numeric, which has a signed scale in 11 bits.
func (c *Column) scale() (_ int, limited bool) {
	const header, sign = 4, 1 << 10
	return ((c.Modifier-header)&(2*sign-1) ^ sign) - sign, c.Modifier >= header
}

// scaleOf returns the position of the last digit that is not 0 in a result of jsondoc.AppendNumber: 2 for 0.25, -2 for 300.
func scaleOf(plain []byte) int {
	exponent := 0
	if e := bytes.IndexAny(plain, "eE"); e >= 0 {
		exponent, _ = strconv.Atoi(string(plain[e+1:]))
		plain = plain[:e]
	}
	if point := bytes.IndexByte(plain, '.'); point >= 0 {
		return len(plain) - point - 1 - exponent
	}
	return len(bytes.TrimRight(plain, "0")) - len(plain) - exponent
}

// isFloat reports whether an integer is a floating-point number, or the shortest text of one.
func isFloat(plain []byte, sqlType string) bool {
	bits := 64
	if sqlType == float4 {
		bits = 32
	}
	f, _ := strconv.ParseFloat(string(plain), bits) // infinity has another text
	is := func(precision int) bool {
		return bytes.Equal(jsondoc.PlainNumber(strconv.AppendFloat(nil, f, 'f', precision, bits)), plain)
	}
	return is(-1) || is(0)
}

// timeLayouts has the layouts of the strings that a column takes. The first is also the one that PostgreSQL gets.
var timeLayouts = map[string][]string{
	date:        {time.DateOnly},
	timeOfDay:   {time.TimeOnly + ".999999"},
	timestamp:   {time.RFC3339Nano, tablesink.LocalLayout, time.DateTime},
	timestamptz: {time.RFC3339Nano, time.DateTime + "Z07:00", time.DateTime + "Z07"},
}

// appendTime parses strings itself. PostgreSQL would drop a zone or a time of day, guess the order in 01/02/2026, and
// evaluate "now".
func (c *Column) appendTime(dst []byte, v jsondoc.Value, from *schema.DataType) ([]byte, error) {
	if raw := string(v.Raw()); raw == `"infinity"` || raw == `"-infinity"` {
		return append(dst, raw[1:len(raw)-1]...), nil
	}
	if from.Unit == 0 && v.IsNumber() {
		if n, _ := v.Int(64); n >= minMilliseconds && n < endMilliseconds {
			from = milliseconds
		}
	}
	if !v.Is('"') && (c.Type == timeOfDay) != (from.Kind == schema.KindTime) || c.Type == timestamptz && from.Kind == schema.KindLocalTimestamp {
		return dst, errNotTime
	}
	layouts := timeLayouts[c.Type]
	if c.Type == timeOfDay {
		layouts = []string{time.TimeOnly}
	}
	for _, layout := range layouts {
		n, fit := tablesink.Microseconds(v, from, layout)
		if fit != tablesink.Unfit && (c.Type != date || n%tablesink.DayMicroseconds == 0) {
			return time.UnixMicro(n).UTC().AppendFormat(dst, timeLayouts[c.Type][0]), nil
		}
	}
	return dst, errNotTime
}
