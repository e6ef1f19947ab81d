package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// totalling masks the customer's address and adds the sum of the items. It takes a nil schema for JSON.
func totalling(schema *eventSchema) logic {
	l := relaying
	l.streams, l.encoding, l.schema, l.result = "total", jsonPurchase, schema, cleaning.result
	if schema != nil {
		l.streams, l.encoding = "total-avro", schema.encoding
		l.result = func(dst []byte, n int, s *shape) []byte { return schema.appendEvent(dst, n, s.redacted) }
	}
	return l
}

// purchase is an order with one to three priced items.
type purchase struct {
	email  string
	items  []item
	prices []float64
	total  float64
}

func purchaseOf(o order, layout *rand.Rand) purchase {
	p, cents := purchase{email: o.email}, 0
	for i := range 1 + layout.IntN(3) {
		it, price := o.items[i%len(o.items)], 50+layout.IntN(20_000)
		p.items, p.prices, cents = append(p.items, it), append(p.prices, float64(price)/100), cents+price*it.qty
	}
	if o.isResult {
		p.email, p.total = "***", float64(cents)/100
	}
	return p
}

func jsonPurchase(o order, layout *rand.Rand) []byte {
	p := purchaseOf(o, layout)
	items := make([]string, len(p.items))
	for i, it := range p.items {
		items[i] = fmt.Sprintf(`{"sku":%q,"price":%v,"quantity":%d}`, it.sku, p.prices[i], it.qty)
	}
	b := fmt.Appendf(nil, `,"at":%d,"type":%q,"customer":{"name":%q,"email":%q},"items":[%s],"session":%q`,
		o.at, o.kind, o.name, p.email, strings.Join(items, ","), o.session)
	if o.isResult {
		b = fmt.Appendf(b, `,"total":%v`, p.total)
	}
	return append(b, '}')
}

const purchaseAvro = `{"type":"record","name":"Purchase","fields":[` +
	`{"name":"id","type":"long"},{"name":"at","type":"long"},{"name":"type","type":"string"},` +
	`{"name":"customer","type":{"type":"record","name":"Customer","fields":[` +
	`{"name":"name","type":"string"},{"name":"email","type":"string"}]}},` +
	`{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[` +
	`{"name":"sku","type":"string"},{"name":"price","type":"double"},{"name":"quantity","type":"int"}]}}},` +
	`{"name":"session","type":"string"},{"name":"total","type":"double"}]}`

func avroPurchase(o order, layout *rand.Rand) []byte {
	p := purchaseOf(o, layout)
	b := appendAvroStrings(binary.AppendVarint(nil, o.at), o.kind, o.name, p.email)
	b = binary.AppendVarint(b, int64(len(p.items)))
	for i, it := range p.items {
		b = binary.LittleEndian.AppendUint64(appendAvroStrings(b, it.sku), math.Float64bits(p.prices[i]))
		b = binary.AppendVarint(b, int64(it.qty))
	}
	return binary.LittleEndian.AppendUint64(appendAvroStrings(append(b, 0), o.session), math.Float64bits(p.total))
}
