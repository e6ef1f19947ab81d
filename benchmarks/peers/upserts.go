package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/api"
)

// markers is the number of rows that end a turn. It is large enough for them to reach all partitions.
const markers = 64

// upserter is a product that keeps a table of PostgreSQL equal to a changing topic.
type upserter struct {
	name     string
	pids     []int
	check    func() error // fails if its process has ended
	postgres *postgres
	sender   sender
	rows     *database
	turns    int32
}

// planUpserts is planWorkloads for the comparison of the PostgreSQL sink with Debezium's JDBC sink.
func planUpserts(s settings) (func(context.Context, *contest) error, error) {
	if s.brokers != 1 || s.backlog < 1 || s.tableRows < 1 || s.partitions < 1 {
		return nil, errors.New("-postgres needs -brokers 1, and a -backlog, -table-rows and -partitions of at least 1")
	}
	return func(ctx context.Context, c *contest) (err error) {
		ctx, fail := context.WithCancelCause(ctx)
		defer fail(nil)
		var d deployment
		defer func() { err = errors.Join(err, d.close(context.WithoutCancel(ctx))) }()
		var sides []*upserter
		var entrants []entrant
		for _, p := range c.peers {
			u, t := &upserter{rows: newDatabase(s.tableRows, false)}, topic{name: "orders", partitions: s.partitions, compact: true}
			if err := u.start(ctx, p.(jobHost), t, &d, fail); err != nil {
				return err
			}
			for u.rows.loaded < s.tableRows {
				if _, err := u.turn(ctx, min(loadBurst, s.tableRows-u.rows.loaded)); err != nil {
					return fmt.Errorf("%s: %w", u.name, err)
				}
			}
			sides, entrants = append(sides, u), append(entrants, entrant{u.name, func() (sample, error) { return u.turn(ctx, s.backlog) }})
		}
		toDebezium := ratio{0, 1}
		r, err := c.method.run(entrants, []ratio{toDebezium})
		if err != nil {
			return err
		}
		fmt.Printf("`-postgres`: %d changes of %d rows in %d partitions, from the producer to the table. %d rounds.\n\n",
			s.backlog, s.tableRows, s.partitions, r.rounds)
		fmt.Println("| System | Changes per second | Ratio to Debezium | CPU of all servers per change, µs | CPU ratio to Debezium " +
			"| Of that in PostgreSQL, µs | Memory without PostgreSQL, MB |\n" + strings.Repeat("|---", 7) + "|")
		ratios := [][2]string{{r.ratioCell(toDebezium), r.cell(toDebezium, processorOf)}, {"-", "-"}}
		for i, u := range sides {
			fmt.Println("|", strings.Join([]string{
				u.name, median(r.samples[i], rateOf, "k") + r.coldMark(i), ratios[i][0], median(r.samples[i], processorOf, ""), ratios[i][1],
				median(r.samples[i], func(s sample) float64 { return s.database }, ""), median(r.samples[i], memoryOf, ""),
			}, " | "), "|")
		}
		return nil
	}, nil
}

// start creates the topic, the server and the sink. The caller closes d even if it fails.
func (u *upserter) start(ctx context.Context, host jobHost, t topic, d *deployment, fail func(error)) (err error) {
	if u.postgres, err = startPostgres(ctx); err != nil {
		return err
	}
	d.undo = append(d.undo, func(context.Context) error { return u.postgres.stop() })
	switch host := host.(type) {
	case *wasmill:
		t.sync = true
		u.name, u.pids, u.check = "Wasmill, fsync, exactly once", host.pids(t), func() error { return nil }
		if err := host.create(ctx, t); err != nil {
			return err
		}
		spec := api.SinkSpec{Topic: t.name, Postgres: &api.PostgresDestination{URL: u.postgres.url(), Table: "orders"}}
		if _, err := host.Client.Sinks().Put(ctx, t.name, spec); err != nil {
			return err
		}
		d.undo = append(d.undo, func(ctx context.Context) error { return host.Client.Sinks().Delete(ctx, t.name) })
	case *kafka:
		if err := host.createEmpty(ctx, t); err != nil {
			return err
		}
		var worker *thirdparty.Server
		if worker, err = startJDBCSink(ctx, filepath.Join(filepath.Dir(host.nodes[0].Data), "connect"), host, t, u.postgres.address); err != nil {
			return err
		}
		u.name = fmt.Sprintf("%s + Debezium %s, no fsync, at least once", host.name(), debeziumVersion)
		u.pids, u.check = append(host.pids(t), worker.Pid()), worker.Check
		d.undo = append(d.undo, func(context.Context) error { return worker.Stop() })
	}
	if u.sender, err = host.sender(ctx, job{}, t.name, fail); err == nil {
		d.undo = append(d.undo, u.sender.close)
	}
	return err
}

// turn measures some changes, from the first send until the table has them. The CPU time includes the vacuum that they cause.
func (u *upserter) turn(ctx context.Context, changes int) (sample, error) {
	serverBefore, err := u.postgres.processorTimes(ctx)
	if err != nil {
		return sample{}, err
	}
	before := usageOf(u.pids)
	if err := u.deliver(ctx, changes); err != nil {
		return sample{}, errors.Join(err, context.Cause(ctx))
	}
	used, memory := usageOf(u.pids).since(before), measure.ResidentBytes(u.pids...)
	_, vacuumErr := u.postgres.query(ctx, "VACUUM ANALYZE")
	_, checkpointErr := u.postgres.query(ctx, "CHECKPOINT")
	serverAfter, err := u.postgres.processorTimes(ctx)
	var server time.Duration
	for pid, now := range serverAfter {
		server += now - serverBefore[pid]
	}
	perChange := func(d time.Duration) float64 { return d.Seconds() * 1e6 / float64(changes) }
	return sample{
		rate: float64(changes) / used.elapsed.Seconds() / 1e3, processor: perChange(used.processor + server), database: perChange(server),
		compiling: used.compiler.Seconds() / used.elapsed.Seconds(), memory: float64(memory) / 1e6,
	}, errors.Join(vacuumErr, checkpointErr, err, u.compare(ctx), settle(ctx))
}

// deliver sends changes and then the markers, and waits for those.
func (u *upserter) deliver(ctx context.Context, changes int) error {
	u.turns++
	first := int32(len(u.rows.orders))
	for i := range int32(changes + markers) {
		c := rowChange{id: first + i - int32(changes), order: orderRow{cents: u.turns}}
		if int(i) < changes {
			c = u.rows.next()
		}
		var value []byte
		if !c.deletes {
			value = c.appendRow(nil)
		}
		if err := u.sender.sendKeyed(ctx, fmt.Appendf(nil, `{"id":%d}`, c.id), value); err != nil {
			return err
		}
	}
	arrived := fmt.Sprintf("SELECT count(*) FROM orders WHERE id BETWEEN %d AND %d AND cents = %d", first, first+markers, u.turns)
	for deadline := time.Now().Add(copyPatience); ; pause(ctx, 20*time.Millisecond) {
		count, err := u.postgres.query(ctx, arrived)
		if err = errors.Join(err, u.check()); err != nil || count == strconv.Itoa(markers) {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the table has %s of the last %d rows after %v", count, markers, copyPatience)
		}
	}
}

// compare checks the number of rows, and a weighted sum of their columns.
func (u *upserter) compare(ctx context.Context) error {
	var count, sum int64
	for _, c := range u.rows.orders {
		if o := c.order; !c.deletes {
			columns := int64(o.customer) + 3*int64(o.shop) + 5*int64(o.cents)
			if o.paid {
				columns++
			}
			count, sum = count+1, sum+int64(c.id%1000+1)*columns
		}
	}
	got, err := u.postgres.query(ctx, "SELECT count(*), sum((id % 1000 + 1) * (customer_id + 3 * shop + 5 * cents + (status = 'paid')::integer)) "+
		"FROM orders WHERE id < "+strconv.Itoa(len(u.rows.orders)))
	if want := fmt.Sprint(count, sum); err == nil && got != want {
		return fmt.Errorf("the table has the count and sum %s instead of %s", got, want)
	}
	return err
}
