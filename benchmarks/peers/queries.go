package main

import (
	"bytes"
	"fmt"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// query is the logic of a job that keeps a table up to date with changing rows. The keys of its results are numbers.
type query struct {
	joins bool // it also reads the customers
	// evaluate passes on each result of the query over the current rows. The callee does not retain the value.
	evaluate func(d *database, result func(key int32, value []byte))
}

// following returns a job with one built-in stage. streams names the topology in Jobs.java.
func following(streams, module string, config func(outputs []string) []byte, q query) logic {
	return logic{
		streams: streams, derived: true, outputs: 1, tableRows: defaultTableRows, query: &q,
		stages: func(outputs []string) []client.Stage {
			return []client.Stage{{Module: module, Config: config(outputs)}}
		},
	}
}

var filteringRows = following("rows-filter", "filter",
	func([]string) []byte { return []byte(`{"keep": "value.status == 'paid'"}`) },
	query{evaluate: func(d *database, result func(int32, []byte)) {
		var value []byte
		for _, o := range d.orders {
			if !o.deletes && o.order.paid {
				value = o.appendRow(value[:0])
				result(o.id, value)
			}
		}
	}})

var summingRows = following("rows-sum", "aggregate",
	func([]string) []byte { return []byte(`{"by": "value.shop", "fields": ["cents"], "extremes": false}`) },
	query{evaluate: func(d *database, result func(int32, []byte)) {
		var totals [shops]struct{ count, sum int64 }
		for _, o := range d.orders {
			if t := &totals[o.order.shop]; !o.deletes {
				t.count, t.sum = t.count+1, t.sum+int64(o.order.cents)
			}
		}
		for shop, t := range totals {
			if t.count > 0 {
				result(int32(shop), fmt.Appendf(nil, `{"count":%d,"fields":{"cents":{"count":%[1]d,"sum":%d`, t.count, t.sum))
			}
		}
	}})

// comparedPart returns a result without its average, whose digits depend on the kind of arithmetic.
func comparedPart(value []byte) []byte {
	value, _, _ = bytes.Cut(value, []byte(`,"avg":`))
	return value
}

var joiningRows = following("rows-join", "lookup",
	func(outputs []string) []byte {
		return fmt.Appendf(nil, `{"table": %q, "key": "value.customer_id", "into": "customer", "missing": "drop"}`, tableOf(outputs))
	},
	query{joins: true, evaluate: func(d *database, result func(int32, []byte)) {
		var value []byte
		for _, o := range d.orders {
			if c := &d.customers[o.order.customer]; !o.deletes && !c.deletes {
				value = o.appendRow(value[:0])
				value = append(c.appendRow(append(value[:len(value)-1], `,"customer":`...)), '}')
				result(o.id, value)
			}
		}
	}})
