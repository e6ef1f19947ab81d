package schema

import "slices"

// Unwrapped returns the type of the row in a Debezium change event, or of the payload in Kafka Connect's envelope. It
// returns nil if t is neither.
func (t *DataType) Unwrapped() *DataType {
	var content *DataType
	switch {
	case t.field("op") != nil:
		content = t.field("after")
	case t.field("schema") != nil:
		content = t.field("payload")
	}
	if content == nil || content.Kind != KindStruct {
		return nil
	}
	row := *content
	row.Fields = slices.Clone(row.Fields)
	for i, f := range row.Fields {
		if f.avro != nil && f.avro.isEncodedDecimal() { // unwrap may have converted it to a number
			row.Fields[i].DataType = &DataType{run: f.run}
		}
	}
	return &row
}

func (t *DataType) field(name string) *DataType {
	if at := slices.IndexFunc(t.Fields, func(f Field) bool { return f.Name == name }); at >= 0 {
		return t.Fields[at].DataType
	}
	return nil
}

// isEncodedDecimal reports whether t can be a decimal whose JSON form is not a number.
func (t *avroType) isEncodedDecimal() bool {
	return t.bytesScale != "" || t.name == "io.debezium.data.VariableScaleDecimal" ||
		slices.ContainsFunc(t.branches, (*avroType).isEncodedDecimal)
}
