package schema

import (
	"bytes"
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// roundsNeedlessly reports whether a branch of union t would round a number for which another branch is more precise.
func (t *avroType) roundsNeedlessly(branch *avroType, v jsondoc.Value) bool {
	if !t.twins || branch.kind != avroFloat && branch.kind != avroDouble || !v.IsNumber() || branch.holdsNumber(v) {
		return false
	}
	return slices.ContainsFunc(t.branches, func(other *avroType) bool {
		return branch.kind == avroFloat && other.kind == avroDouble || other.holdsNumber(v)
	})
}

// holdsNumber reports whether a value of type t can be read back as the number v.
func (t *avroType) holdsNumber(v jsondoc.Value) (ok bool) {
	switch {
	case t.kind == avroFloat:
		narrow, _ := v.Float(32)
		wide, _ := v.Float(64)
		return printsAs(narrow, 32, v) || narrow == wide && printsAs(wide, 64, v)
	case t.kind == avroDouble:
		f, _ := v.Float(64)
		return printsAs(f, 64, v)
	case t.precision > 0:
		_, ok = t.bytesOf(v, jsondoc.Value{})
		return ok
	}
	return t.holdsInteger(v)
}

func printsAs(f float64, bits int, v jsondoc.Value) bool {
	return bytes.Equal(jsondoc.PlainNumber(jsondoc.AppendFloat(nil, f, bits)), jsondoc.PlainNumber(v.Raw()))
}

// holdsInteger reports whether t is an integer type that is large enough for v.
func (t *avroType) holdsInteger(v jsondoc.Value) (ok bool) {
	switch t.kind {
	case avroInt:
		_, ok = v.Int(32)
	case avroLong:
		_, ok = v.Int(64)
	default:
	}
	return ok
}
