package setups

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protowire"
)

// event is the value of a record. Its parts are events too, so that the output of a split fits the same schema.
type event struct {
	ID    string  `json:"id"` // unique; a part has its parent's id, a dot and a number
	User  string  `json:"user"`
	Shop  string  `json:"shop"`
	Card  string  `json:"card"` // the planted secret
	Order string  `json:"order"`
	N     int64   `json:"n"` // selects what the stages do with the event
	Parts []event `json:"parts,omitempty"`
	Note  string  `json:"note,omitempty"`
}

func (e *event) texts() []*string { return []*string{&e.ID, &e.User, &e.Shop, &e.Card, &e.Order} }

// schema is one version of the schema of events.
type schema struct {
	name        string
	card, alias string // the current and the previous name of the field Card
	note        bool   // the field Note exists
}

// format encodes events. The encodings are written by hand, so that they share no library with the broker.
type format struct {
	schema func(schema) sr.Schema // nil if values have no schema and no frame
	encode func(schema, event) []byte
	decode func(schema, []byte) (event, error)
}

var formats = table[format]{
	"JSON":     {encode: encodeJSON, decode: decodeJSON},
	"Avro":     {schema: avroSchema, encode: encodeAvro, decode: decodeAvro},
	"Protobuf": {schema: protobufSchema, encode: encodeProtobuf, decode: decodeProtobuf},
}

var errMalformed = errors.New("the value does not fit its schema")

func encodeJSON(_ schema, e event) []byte { return []byte(asJSON(e)) }

func decodeJSON(_ schema, data []byte) (e event, err error) {
	err = json.Unmarshal(data, &e)
	return e, err
}

func asJSON(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func avroSchema(s schema) sr.Schema {
	aliases, note := "", ""
	if s.alias != "" {
		aliases = fmt.Sprintf(`,"aliases":[%q]`, s.alias)
	}
	if s.note {
		note = `,{"name":"note","type":"string","default":""}`
	}
	return sr.Schema{Type: sr.TypeAvro, Schema: fmt.Sprintf(`{"type":"record","name":%[1]q,"fields":[
		{"name":"id","type":"string"},{"name":"user","type":"string"},{"name":"shop","type":"string"},
		{"name":%[2]q,"type":"string"%[3]s},{"name":"order","type":"string"},{"name":"n","type":"long"},
		{"name":"parts","type":{"type":"array","items":%[1]q},"default":[]}%[4]s]}`, s.name, s.card, aliases, note)}
}

func encodeAvro(s schema, e event) (data []byte) {
	text := func(t string) { data = append(binary.AppendVarint(data, int64(len(t))), t...) }
	for _, t := range e.texts() {
		text(*t)
	}
	data = binary.AppendVarint(data, e.N)
	if len(e.Parts) > 0 {
		data = binary.AppendVarint(data, int64(len(e.Parts)))
	}
	for _, part := range e.Parts {
		data = append(data, encodeAvro(s, part)...)
	}
	if data = append(data, 0); s.note {
		text(e.Note)
	}
	return data
}

func decodeAvro(s schema, data []byte) (event, error) {
	r := avroReader{data: data}
	e := r.event(s)
	if r.malformed || len(r.data) > 0 {
		return e, errMalformed
	}
	return e, nil
}

type avroReader struct {
	data      []byte
	malformed bool
}

func (r *avroReader) long() int64 {
	v, n := binary.Varint(r.data)
	r.data, r.malformed = r.data[max(n, 0):], r.malformed || n <= 0
	return v
}

func (r *avroReader) text() (t string) {
	n := r.long()
	if r.malformed = r.malformed || n < 0 || n > int64(len(r.data)); !r.malformed {
		t, r.data = string(r.data[:n]), r.data[n:]
	}
	return t
}

func (r *avroReader) event(s schema) (e event) {
	for _, t := range e.texts() {
		*t = r.text()
	}
	e.N = r.long()
	for count := r.long(); count != 0 && !r.malformed; count = r.long() {
		for ; count > 0 && !r.malformed; count-- {
			e.Parts = append(e.Parts, r.event(s))
		}
	}
	if s.note {
		e.Note = r.text()
	}
	return e
}

// The Protobuf fields that follow event.texts.
const (
	fieldN = 6 + iota
	fieldParts
	fieldNote
)

func protobufSchema(s schema) sr.Schema {
	note := ""
	if s.note {
		note = "string note = 8;"
	}
	return sr.Schema{Type: sr.TypeProtobuf, Schema: fmt.Sprintf(`syntax = "proto3"; message %[1]s {
		string id = 1; string user = 2; string shop = 3; string %[2]s = 4; string order = 5; int64 n = 6;
		repeated %[1]s parts = 7; %[3]s }`, s.name, s.card, note)}
}

// encodeProtobuf starts with the message index.
func encodeProtobuf(_ schema, e event) []byte { return append([]byte{0}, protobufMessage(e)...) }

func protobufMessage(e event) (data []byte) {
	field := func(number int, value []byte) {
		data = protowire.AppendBytes(protowire.AppendTag(data, protowire.Number(number), protowire.BytesType), value)
	}
	for i, t := range e.texts() {
		field(i+1, []byte(*t))
	}
	data = protowire.AppendVarint(protowire.AppendTag(data, fieldN, protowire.VarintType), uint64(e.N))
	for _, part := range e.Parts {
		field(fieldParts, protobufMessage(part))
	}
	if e.Note != "" {
		field(fieldNote, []byte(e.Note))
	}
	return data
}

func decodeProtobuf(_ schema, data []byte) (event, error) {
	if len(data) == 0 || data[0] != 0 {
		return event{}, errMalformed
	}
	return parseProtobuf(data[1:])
}

func parseProtobuf(data []byte) (e event, err error) {
	for len(data) > 0 && err == nil {
		number, _, size := protowire.ConsumeField(data)
		if size < 0 || number > fieldNote {
			return e, errMalformed
		}
		value := data[protowire.SizeTag(number):size]
		content, _ := protowire.ConsumeBytes(value)
		switch data = data[size:]; number {
		case fieldN:
			n, _ := protowire.ConsumeVarint(value)
			e.N = int64(n)
		case fieldParts:
			var part event
			part, err = parseProtobuf(content)
			e.Parts = append(e.Parts, part)
		case fieldNote:
			e.Note = string(content)
		default:
			*e.texts()[number-1] = string(content)
		}
	}
	return e, err
}
