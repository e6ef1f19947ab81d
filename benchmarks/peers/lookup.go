package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

const defaultTableRows = 1_000_000

// joining is a left join of events with a table of customers. streams names the topology in Jobs.java.
func joining(streams string, derived bool) logic {
	return logic{
		streams: streams,
		stages: func(outputs []string) []client.Stage {
			config := fmt.Appendf(nil, `{"table": %q, "key": "value.customer_id", "into": "customer"}`, tableOf(outputs))
			return []client.Stage{{Module: "lookup", Config: config}}
		},
		derived: derived,
		outputs: 1,
		output:  func(*shape) int { return 0 },
	}.withTableRows(defaultTableRows)
}

// withTableRows returns a join or a query with tables of another size.
func (l logic) withTableRows(rows int) logic {
	l.tableRows = rows
	if l.query != nil {
		return l
	}
	l.result = func(dst []byte, n int, s *shape) []byte {
		dst = l.appendInput(dst, n, s)
		if id := customerOf(n, rows); id < rows {
			dst = append(appendCustomer(append(dst[:len(dst)-1], `,"customer":`...), id, 0), '}')
		}
		return dst
	}
	return l
}

// appendInput appends event n. The events of a join have the id of a customer as their second field.
func (l *logic) appendInput(dst []byte, n int, s *shape) []byte {
	if l.schema != nil {
		return l.schema.appendEvent(dst, n, s.plain)
	}
	if l.tableRows == 0 {
		return appendEvent(dst, n, s.plain)
	}
	dst = append(appendEvent(dst, n, nil), `,"customer_id":`...)
	return append(strconv.AppendInt(dst, int64(customerOf(n, l.tableRows)), 10), s.plain...)
}

// customerOf visits all rows in a scattered order, so that no cache of hot keys helps. One id in 21 has no row.
func customerOf(n, rows int) int {
	const prime = 2_654_435_761
	return int(uint64(n) * prime % uint64(rows+rows/20))
}

// appendCustomer appends a row of about 55 bytes. Each edit changes its tier.
func appendCustomer(dst []byte, id, edits int) []byte {
	dst = strconv.AppendInt(append(dst, `{"name":"Customer `...), int64(id), 10)
	dst = append(append(dst, `","tier":"`...), [...]string{"basic", "silver", "gold"}[(id+edits)%3]...)
	return append(append(append(dst, `","country":"`...), [...]string{"fr", "de", "us", "jp", "br"}[id%5]...), `"}`...)
}

func tableOf(outputs []string) string { return outputs[0] + "-table" }

// createTable creates and fills the table of a join. It does nothing for any other job.
func (d *deployment) createTable(ctx context.Context, host jobHost, a topicAdmin, j job, input topic) error {
	if j.tableRows == 0 || j.query != nil && !j.query.joins {
		return nil
	}
	t := input
	t.name, t.compact = tableOf(d.outputs), true
	if err := a.create(ctx, t); err != nil {
		return err
	}
	d.undo = append(d.undo, func(ctx context.Context) error { return a.remove(ctx, t) })
	filling, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	s, err := host.sender(ctx, j, t.name, fail)
	if err != nil {
		return err
	}
	for id := 0; id < j.tableRows && err == nil; id++ {
		err = s.sendKeyed(filling, strconv.AppendInt(nil, int64(id), 10), appendCustomer(nil, id, 0))
	}
	return errors.Join(err, s.close(ctx), context.Cause(filling))
}
