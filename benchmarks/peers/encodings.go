package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// encoding returns an event from after its id to its end. layout makes the choices that the order leaves open.
type encoding func(o order, layout *rand.Rand) []byte

// uniformJSON gives all events the same fields in the same order.
func uniformJSON(o order, _ *rand.Rand) []byte {
	return fmt.Appendf(nil, `,"type":%q,"at":%d,"user":{"name":%q,"email":%q},"card":%q,"region":%q,"total":%d.%02d,`+
		`"items":[{"sku":%q,"qty":%d},{"sku":%q,"qty":%d}],"session":%q,"agent":%q}`,
		o.kind, o.at, o.name, o.email, o.card, o.region, o.cents/100, o.cents%100,
		o.items[0].sku, o.items[0].qty, o.items[1].sku, o.items[1].qty, o.session, o.agent)
}

// variedJSON shuffles the fields of each object, omits some and adds others. The events have about the size of
// uniformJSON's.
func variedJSON(o order, layout *rand.Rand) []byte {
	join := func(fields ...string) string {
		layout.Shuffle(len(fields), func(i, j int) { fields[i], fields[j] = fields[j], fields[i] })
		return strings.Join(fields, ",")
	}
	text := func(name, value string) string { return fmt.Sprintf("%q:%q", name, value) }
	var items []string
	for _, it := range o.items[:layout.IntN(len(o.items)+1)] {
		items = append(items, "{"+join(text("sku", it.sku), fmt.Sprintf(`"qty":%d`, it.qty))+"}")
	}
	fields := []string{
		text("type", o.kind), text("region", o.region), fmt.Sprintf(`"at":%d`, o.at),
		`"user":{` + join(text("name", o.name), text("email", o.email)) + "}",
		fmt.Sprintf(`"total":%d.%02d`, o.cents/100, o.cents%100), `"items":[` + strings.Join(items, ",") + "]",
	}
	for _, optional := range []struct {
		percent int
		field   string
	}{
		{80, text("card", o.card)}, {80, text("session", o.session)}, {80, text("agent", o.agent)},
		{30, `"coupon":null`}, {30, `"gift":true`}, {30, `"tags":["new","mobile"]`},
		{30, `"ship":{"city":"Zürich","geo":[47.37,8.54]}`}, {30, `"note":"Ring \"twice\"\nat the caf\u00e9"`},
	} {
		if layout.IntN(100) < optional.percent {
			fields = append(fields, optional.field)
		}
	}
	return []byte("," + join(fields...) + "}")
}

// eventSchema is a schema of orders.
type eventSchema struct {
	id             int // its place in eventSchemas, from 1, which is also its id in a new registry
	language, text string
	encoding       encoding
	appendID       func(dst []byte, id int) []byte // what precedes the encoding in a payload
}

var (
	avroOrders = &eventSchema{1, "AVRO", orderAvro, avroOrder, func(dst []byte, id int) []byte {
		return binary.AppendVarint(dst, int64(id))
	}}
	protobufOrders = &eventSchema{2, "PROTOBUF", orderProto, protobufOrder, func(dst []byte, id int) []byte {
		return appendProtoInteger(append(dst, 0), 1, int64(id)) // the zero selects the first message
	}}
	avroPurchases = &eventSchema{3, "AVRO", purchaseAvro, avroPurchase, avroOrders.appendID}
	eventSchemas  = []*eventSchema{avroOrders, protobufOrders, avroPurchases}
)

// appendEvent is the function appendEvent in the framing of Confluent's serializers.
func (s *eventSchema) appendEvent(dst []byte, n int, rest []byte) []byte {
	return append(s.appendID(binary.BigEndian.AppendUint32(append(dst, 0), uint32(s.id)), n), rest...)
}

const (
	orderProto = `syntax = "proto3";
message Order {
  int64 id = 1; string type = 2; int64 at = 3; User user = 4; string card = 5; string region = 6; double total = 7;
  repeated Item items = 8; string session = 9; string agent = 10;
}
message User { string name = 1; string email = 2; }
message Item { string sku = 1; int32 qty = 2; }`
	orderAvro = `{"type":"record","name":"Order","fields":[` +
		`{"name":"id","type":"long"},{"name":"type","type":"string"},{"name":"at","type":"long"},` +
		`{"name":"user","type":{"type":"record","name":"User","fields":[` +
		`{"name":"name","type":"string"},{"name":"email","type":"string"}]}},` +
		`{"name":"card","type":"string"},{"name":"region","type":"string"},{"name":"total","type":"double"},` +
		`{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[` +
		`{"name":"sku","type":"string"},{"name":"qty","type":"int"}]}}},` +
		`{"name":"session","type":"string"},{"name":"agent","type":"string"}]}`
)

// avroOrder encodes the fields of orderAvro. Avro's integers are those of binary.AppendVarint.
func avroOrder(o order, _ *rand.Rand) []byte {
	b := binary.AppendVarint(appendAvroStrings(nil, o.kind), o.at)
	b = appendAvroStrings(b, o.name, o.email, o.card, o.region)
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(float64(o.cents)/100))
	b = binary.AppendVarint(b, int64(len(o.items)))
	for _, it := range o.items {
		b = binary.AppendVarint(appendAvroStrings(b, it.sku), int64(it.qty))
	}
	return appendAvroStrings(append(b, 0), o.session, o.agent) // an empty block ends the array
}

func appendAvroStrings(dst []byte, all ...string) []byte {
	for _, s := range all {
		dst = append(binary.AppendVarint(dst, int64(len(s))), s...)
	}
	return dst
}

// protobufOrder encodes the fields of orderProto. No string of an order is empty.
func protobufOrder(o order, _ *rand.Rand) []byte {
	b := appendProtoInteger(appendProtoStrings(nil, 2, o.kind), 3, o.at)
	b = appendProtoStrings(b, 4, string(appendProtoStrings(nil, 1, o.name, o.email)), o.card, o.region)
	if o.cents != 0 {
		b = protowire.AppendFixed64(protowire.AppendTag(b, 7, protowire.Fixed64Type), math.Float64bits(float64(o.cents)/100))
	}
	for _, it := range o.items {
		b = appendProtoStrings(b, 8, string(appendProtoInteger(appendProtoStrings(nil, 1, it.sku), 2, int64(it.qty))))
	}
	return appendProtoStrings(b, 9, o.session, o.agent)
}

// appendProtoStrings appends fields with consecutive numbers.
func appendProtoStrings(dst []byte, first protowire.Number, all ...string) []byte {
	for i, s := range all {
		dst = protowire.AppendString(protowire.AppendTag(dst, first+protowire.Number(i), protowire.BytesType), s)
	}
	return dst
}

func appendProtoInteger(dst []byte, field protowire.Number, n int64) []byte {
	if n == 0 {
		return dst
	}
	return protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.VarintType), uint64(n))
}
