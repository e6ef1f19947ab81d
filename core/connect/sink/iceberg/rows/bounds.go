package rows

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"
)

// boundRunes is the length of a string's bound, as in Iceberg's default metrics mode.
const boundRunes = 16

// boundsOf converts Parquet's statistics to the bounds of appendix D of the Iceberg specification. upper is nil for none.
func boundsOf(c *column, least, greatest []byte) (lower, upper []byte) {
	if len(greatest) == 0 {
		return nil, nil
	}
	switch c.typ.(type) {
	case iceberg.Int32Type, iceberg.DateType, iceberg.Int64Type, iceberg.TimeType, iceberg.TimestampType, iceberg.TimestampTzType:
		return bytes.Clone(least), bytes.Clone(greatest)
	case iceberg.DecimalType:
		return decimalBound(c, least), decimalBound(c, greatest)
	case iceberg.StringType:
		return truncate(least), stringUpperBound(greatest)
	}
	return nil, nil
}

// decimalBound returns the shortest big-endian two's complement.
func decimalBound(c *column, value []byte) []byte {
	b := bytes.Clone(value)
	if c.kind != parquet.FixedLenByteArray {
		slices.Reverse(b)
	}
	for len(b) > 1 && int8(b[0]) == int8(b[1])>>7 {
		b = b[1:]
	}
	return b
}

// truncate returns a copy of the first boundRunes characters.
func truncate(text []byte) []byte {
	end := 0
	for range boundRunes {
		_, size := utf8.DecodeRune(text[end:])
		end += size
	}
	return append([]byte{}, text[:end]...)
}

// stringUpperBound returns a short string that is not less than text, or nil.
func stringUpperBound(text []byte) []byte {
	prefix := truncate(text)
	if len(prefix) == len(text) {
		return prefix
	}
	for len(prefix) > 0 {
		last, size := utf8.DecodeLastRune(prefix)
		prefix = prefix[:len(prefix)-size]
		if utf8.ValidRune(last + 1) {
			return utf8.AppendRune(prefix, last+1)
		}
	}
	return nil
}
