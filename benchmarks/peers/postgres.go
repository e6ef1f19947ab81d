package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/tests/launch"
)

// postgres is a PostgreSQL server with the table "orders". Each product has its own, so that its background work is not mixed up.
type postgres struct {
	server  *thirdparty.Server
	address string // with the database
	conn    *pgconn.PgConn
}

// startPostgres starts a server with its default settings, except for a cache that holds the tables. The caller vacuums.
func startPostgres(ctx context.Context) (*postgres, error) {
	address, err := thirdparty.FreeAddress()
	if err != nil {
		return nil, err
	}
	data, err := launch.InitPostgres(ctx)
	if err != nil {
		return nil, err
	}
	host, port, _ := net.SplitHostPort(address) // it is that of a listener
	line := data.Command("postgres", "-h", host, "-p", port, "-k", "", "-c", "shared_buffers=1GB", "-c", "autovacuum=off")
	p := &postgres{address: address + "/postgres"}
	if p.server, err = thirdparty.Serve(ctx, data.Dir, address, line[0], line[1:]...); err != nil {
		return nil, err
	}
	for p.conn == nil && err == nil { // it listens before it accepts sessions
		if p.conn, _ = pgconn.Connect(ctx, p.url()); p.conn == nil {
			pause(ctx, 50*time.Millisecond)
			err = errors.Join(ctx.Err(), p.server.Check())
		}
	}
	if err == nil {
		_, err = p.query(ctx, "CREATE TABLE orders (id bigint PRIMARY KEY, customer_id integer, shop integer, cents integer, currency text, status text)")
	}
	if err != nil {
		return nil, errors.Join(err, p.stop())
	}
	return p, nil
}

func (p *postgres) url() string { return "postgres://postgres@" + p.address + "?sslmode=disable" }

// stop follows the end of all other sessions, for which the server would wait.
func (p *postgres) stop() (err error) {
	if p.conn != nil {
		err = p.conn.Close(context.Background())
	}
	return errors.Join(err, p.server.Stop())
}

// query returns the values of all rows, separated by spaces.
func (p *postgres) query(ctx context.Context, sql string) (string, error) {
	result := p.conn.ExecParams(ctx, sql, nil, nil, nil, nil).Read()
	var values []string
	for _, row := range result.Rows {
		for _, value := range row {
			values = append(values, string(value))
		}
	}
	return strings.Join(values, " "), result.Err
}

// processorTimes returns the CPU time of each process of the server.
func (p *postgres) processorTimes(ctx context.Context) (map[int]time.Duration, error) {
	list, err := p.query(ctx, "SELECT pid FROM pg_stat_activity")
	times := map[int]time.Duration{}
	for text := range strings.FieldsSeq(list) {
		var pid int
		if _, err := fmt.Sscan(text, &pid); err != nil {
			return nil, err
		}
		times[pid] = measure.ProcessorTime(pid)
	}
	return times, err
}
