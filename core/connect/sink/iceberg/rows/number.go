package rows

import (
	"bytes"
	"math"
	"math/big"
	"strconv"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// The precisions up to which decimals are stored as integers.
const int32Digits, int64Digits = 9, 18

// maxNumberBytes bounds the text of a number that is converted exactly.
const maxNumberBytes = 100

func isNumeric(t iceberg.Type) bool {
	switch t.(type) {
	case iceberg.Int32Type, iceberg.Int64Type, iceberg.Float32Type, iceberg.Float64Type, iceberg.DecimalType:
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

func floatConverter(from *schema.DataType, bits int) converter {
	if from.Kind == schema.KindFloat32 {
		bits = 32
	}
	safeDigits := map[int]int{32: 6, 64: 15}[bits] // every number with so many digits survives the rounding
	fixedPoint := from.Kind == schema.KindInt32 || from.Kind == schema.KindInt64 || from.Kind == schema.KindDecimal
	return func(v jsondoc.Value) (datum, fit) {
		f, ok := v.Float(bits)
		d, text := datum{number: int64(math.Float64bits(f))}, v.Raw()
		switch {
		case !ok:
			return d, unfit
		case fixedPoint:
			return d, heldIf(equals(v, new(big.Rat).SetFloat64(f)))
		case v.Is('"') || len(text) <= safeDigits && bytes.IndexByte(text, 'e') < 0 && bytes.IndexByte(text, 'E') < 0:
			return d, held
		}
		return d, floatFit(v, f, bits)
	}
}

// floatFit compares a number with the nearest floating-point number. An integer must be equal to it. Any other number is held
// if it is equal to the shortest text of that number, as 0.1 is.
func floatFit(v jsondoc.Value, nearest float64, bits int) fit {
	shortest := jsondoc.AppendFloat(make([]byte, 0, 32), nearest, bits)
	sameText := bytes.Equal(shortest, v.Raw())
	if !bytes.ContainsAny(v.Raw(), ".eE") {
		isExact := equals(v, new(big.Rat).SetFloat64(nearest))
		if !isExact && sameText {
			return heldIfDecoded
		}
		return heldIf(isExact)
	}
	if sameText {
		return held
	}
	if r, _ := new(big.Rat).SetString(string(shortest)); equals(v, r) {
		return held
	}
	return approximated
}

// equals is false for nil.
func equals(v jsondoc.Value, number *big.Rat) bool {
	r, ok := exact(v)
	return ok && number != nil && r.Cmp(number) == 0
}

// decimalBytes returns the least size of a two's complement with so many digits.
func decimalBytes(precision int) int { return powerOfTen(precision).BitLen()/8 + 1 }

func powerOfTen(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }

func decimalConverter(to iceberg.DecimalType) converter {
	limit, factor, size := powerOfTen(to.Precision()), new(big.Rat).SetInt(powerOfTen(to.Scale())), decimalBytes(to.Precision())
	modulus := new(big.Int).Lsh(big.NewInt(1), uint(8*size))
	unscaled, buffer := new(big.Int), make([]byte, size)
	return func(v jsondoc.Value) (datum, fit) {
		if n, ok := smallDecimal(v.Raw(), to.Scale()); ok {
			unscaled.SetInt64(n)
		} else if r, ok := exact(v); ok && r.Mul(r, factor).IsInt() {
			unscaled.Set(r.Num())
		} else {
			return datum{}, unfit
		}
		switch {
		case unscaled.CmpAbs(limit) >= 0:
			return datum{}, unfit
		case to.Precision() <= int64Digits:
			return datum{number: unscaled.Int64()}, held
		case unscaled.Sign() < 0:
			unscaled.Add(unscaled, modulus)
		}
		return datum{bytes: unscaled.FillBytes(buffer)}, held
	}
}
