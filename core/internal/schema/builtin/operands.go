package builtin

import (
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/internal/schema"
)

// Operands are the parts of a record that a setting of compute can read.
type Operands struct {
	Fields  [][]string // of the value; a path without keys stands for all of it
	Outside bool       // the key, a header, the timestamp or the partition
	Copied  bool       // the result is the only field, unchanged
}

// OperandsOf returns the operands of an expression, or of a list or map of them, in a decoded configuration.
func OperandsOf(setting any) (o Operands) {
	for _, expression := range texts(setting, true) {
		all := tokens(expression)
		o.Copied = slices.Equal(all, []string{"json", "(", "value", ")"})
		for _, t := range all {
			if !isValueOperand(t) {
				o.Outside = o.Outside || namesRecordPart(t) || t == "timestamp" || t == "partition"
				continue
			}
			path, err := schema.ParsePath(t)
			if isWholeValue(t) || err != nil || path.OnlyLiteral != nil || strings.Contains(t, `\`) { // expressions have other escapes
				o.Fields = append(o.Fields, nil)
			} else {
				o.Fields, o.Copied = append(o.Fields, path.Readings[len(path.Readings)-1]), len(all) == 1
			}
		}
	}
	_, single := setting.(string)
	o.Copied = o.Copied && single
	return o
}
