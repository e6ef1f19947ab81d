package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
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

const (
	// orderSchemaID is the id of the first schema in a registry.
	orderSchemaID = 1
	orderSchema   = `{"type":"record","name":"Order","fields":[` +
		`{"name":"id","type":"long"},{"name":"type","type":"string"},{"name":"at","type":"long"},` +
		`{"name":"user","type":{"type":"record","name":"User","fields":[` +
		`{"name":"name","type":"string"},{"name":"email","type":"string"}]}},` +
		`{"name":"card","type":"string"},{"name":"region","type":"string"},{"name":"total","type":"double"},` +
		`{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[` +
		`{"name":"sku","type":"string"},{"name":"qty","type":"int"}]}}},` +
		`{"name":"session","type":"string"},{"name":"agent","type":"string"}]}`
)

// avroOrder encodes the fields of orderSchema. Avro's integers are those of binary.AppendVarint.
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

// appendAvroEvent is appendEvent in the framing of Confluent's serializers.
func appendAvroEvent(dst []byte, n int, rest []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, 0), orderSchemaID)
	return append(binary.AppendVarint(dst, int64(n)), rest...)
}
