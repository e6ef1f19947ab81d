package main

import (
	"math/rand/v2"
	"strconv"
)

const shops = 1000

// orderRow is a version of a row of the table of orders.
type orderRow struct {
	customer, shop, cents int32
	paid                  bool
}

// rowChange is a record for one of the tables.
type rowChange struct {
	id      int32
	table   int8 // toInput or toTable
	deletes bool
	order   orderRow
	edits   int32 // of a customer
}

// database holds the current rows, and draws an endless, seeded sequence of changes. The first ones insert the orders.
// Each later one picks an id at random. It inserts the row if there is none, and otherwise deletes it once in ten
// times or updates it. There are 11 ids for 10 rows, so the size of a table is stable.
type database struct {
	rng    *rand.Rand
	rows   int
	loaded int // orders
	// orders and customers have the last change of each id. Only a join has customers.
	orders, customers []rowChange
}

// newDatabase starts without orders, and with the customers of createTable if joins is set.
func newDatabase(rows int, joins bool) *database {
	d := &database{rng: rand.New(rand.NewPCG(3, 3)), rows: rows}
	for id := range int32(rows + rows/10) {
		d.orders = append(d.orders, rowChange{id: id, table: toInput, deletes: true})
		if joins {
			d.customers = append(d.customers, rowChange{id: id, table: toTable, deletes: int(id) >= rows})
		}
	}
	return d
}

// next applies a change and returns it. In a join, one change in ten is that of a customer.
func (d *database) next() rowChange {
	c := &d.orders[d.rng.IntN(len(d.orders))]
	if d.loaded < d.rows {
		c = &d.orders[d.loaded]
		d.loaded++
	} else if d.customers != nil && d.rng.IntN(10) == 0 {
		c = &d.customers[c.id]
	}
	inserts := c.deletes
	c.deletes = !inserts && d.rng.IntN(10) == 0
	if c.table == toTable {
		c.edits++
		return *c
	}
	if inserts || d.rng.IntN(4) == 0 { // most updates keep the foreign key and the group
		c.order.customer, c.order.shop = d.rng.Int32N(int32(len(d.orders))), d.rng.Int32N(shops)
	}
	c.order.cents, c.order.paid = 1+d.rng.Int32N(50_000), d.rng.IntN(2) == 0
	return *c
}

// appendRow appends the row that a change writes. An order has about 90 bytes.
func (c *rowChange) appendRow(dst []byte) []byte {
	if c.table == toTable {
		return appendCustomer(dst, int(c.id), int(c.edits))
	}
	dst = strconv.AppendInt(append(appendEvent(dst, int(c.id), nil), `,"customer_id":`...), int64(c.order.customer), 10)
	dst = strconv.AppendInt(append(dst, `,"shop":`...), int64(c.order.shop), 10)
	dst = strconv.AppendInt(append(dst, `,"cents":`...), int64(c.order.cents), 10)
	if c.order.paid {
		return append(dst, `,"currency":"EUR","status":"paid"}`...)
	}
	return append(dst, `,"currency":"EUR","status":"open"}`...)
}
