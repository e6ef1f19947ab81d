package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

const (
	// maxConnections bounds those of one sink on one broker, whatever the number of partitions.
	maxConnections = 4
	// responseMargin lets the server report its timeout before the client gives up.
	responseMargin = time.Second
	maxDetailBytes = 300
)

// database has the connections of one sink. It is safe for concurrent use.
type database struct {
	config  *pgconn.Config
	secrets outbound.Secrets
	timeout time.Duration
	slots   chan struct{} // connections in use

	mu   sync.Mutex // guards idle
	idle []*conn
}

// newDatabase makes no connection.
func newDatabase(env sink.Env) (*database, error) {
	config, err := configOf(env)
	if err != nil {
		return nil, err
	}
	timeout := time.Duration(env.Spec.TimeoutMS) * time.Millisecond
	return &database{config: config, secrets: env.Secrets, timeout: timeout, slots: make(chan struct{}, maxConnections)}, nil
}

// use lends a connection. A transaction that work leaves open is rolled back.
func (d *database) use(ctx context.Context, work func(*conn) error) error {
	select {
	case d.slots <- struct{}{}:
		defer func() { <-d.slots }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	c, err := d.take(ctx)
	if err != nil {
		return err
	}
	err = work(c)
	if c.rollBack(ctx) != nil || c.pg.IsClosed() {
		c.close()
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.idle = append(d.idle, c)
	return err
}

func (d *database) take(ctx context.Context) (*conn, error) {
	d.mu.Lock()
	if last := len(d.idle) - 1; last >= 0 {
		defer d.mu.Unlock()
		c := d.idle[last]
		d.idle = d.idle[:last]
		return c, nil
	}
	d.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	pg, err := pgconn.ConnectConfig(ctx, d.config)
	if err == nil {
		return &conn{database: d, pg: pg}, nil
	}
	if strings.Contains(err.Error(), "server refused TLS") { // pgx has no value for this error
		err = fmt.Errorf("%w; enable TLS on the server, or add sslmode=disable to the URL", err)
	}
	return nil, d.secrets.ScrubError(outbound.WithTLSRemedy(err))
}

// close must follow all calls of use.
func (d *database) close() {
	for _, c := range d.idle {
		c.close()
	}
	d.idle = nil
}

// conn is one connection. It keeps no state in the session, so it works through a pooler.
type conn struct {
	*database
	pg *pgconn.PgConn
}

func (c *conn) close() {
	ctx, cancel := context.WithTimeout(context.Background(), responseMargin)
	defer cancel()
	_ = c.pg.Close(ctx) // the socket is closed in any case
}

// script runs statements without parameters.
func (c *conn) script(ctx context.Context, sql string) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout+responseMargin)
	defer cancel()
	return c.explain(c.pg.Exec(ctx, sql).Close())
}

// begin starts a transaction, and runs further statements. The limits free the locks of a broker that hangs or vanishes.
func (c *conn) begin(ctx context.Context, further string) error {
	return c.script(ctx, fmt.Sprintf(`BEGIN ISOLATION LEVEL READ COMMITTED;
		SET LOCAL statement_timeout = %[1]d; SET LOCAL idle_in_transaction_session_timeout = %[1]d;
		SET LOCAL tcp_keepalives_idle = 30; SET LOCAL tcp_keepalives_interval = 10; SET LOCAL tcp_keepalives_count = 3;
		SET LOCAL jit = off; %s`, c.timeout.Milliseconds(), further))
}

func (c *conn) commit(ctx context.Context) error { return c.script(ctx, "COMMIT") }

func (c *conn) rollBack(ctx context.Context) error {
	if c.pg.IsClosed() || c.pg.TxStatus() == 'I' {
		return nil
	}
	return c.script(ctx, "ROLLBACK")
}

// query runs a statement. A parameter is a []byte in binary format, or else is sent as fmt.Print writes it. The results
// are text.
func (c *conn) query(ctx context.Context, sql string, parameters ...any) (*pgconn.Result, error) {
	values, formats := make([][]byte, len(parameters)), make([]int16, len(parameters))
	for i, p := range parameters {
		if binary, ok := p.([]byte); ok {
			values[i], formats[i] = binary, 1
		} else {
			values[i] = fmt.Append([]byte{}, p)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout+responseMargin)
	defer cancel()
	result := c.pg.ExecParams(ctx, sql, values, nil, formats, nil).Read()
	return result, c.explain(result.Err)
}

// value returns the first value of a query's result, or "" if it is null or there is none.
func (c *conn) value(ctx context.Context, sql string, parameters ...any) (string, error) {
	result, err := c.query(ctx, sql, parameters...)
	if err != nil || len(result.Rows) == 0 || len(result.Rows[0]) == 0 {
		return "", err
	}
	return string(result.Rows[0][0]), nil
}

// test returns the result of a query with one boolean.
func (c *conn) test(ctx context.Context, sql string, parameters ...any) (bool, error) {
	text, err := c.value(ctx, sql, parameters...)
	return text == "t", err
}

// The SQLSTATE codes with their own handling.
const foreignKeyViolation, uniqueViolation, queryCanceled = "23503", "23505", "57014"

// rowFaults are the SQLSTATE classes of errors that a row causes: one key twice, invalid data, a constraint, a check option,
// a size limit, and an exception of a trigger.
var rowFaults = map[string]string{
	"21": "two keys name one row", "22": "a value is invalid for its column", "23": "the row violates a constraint",
	"44": "the row violates a check option", "54": "the row is too large", "P0": "a trigger refuses the row",
}

// serverError is an error that the server has reported. Its text has no data of a record; sink.Explain adds that.
type serverError struct {
	*sink.Failure
	code string
}

func (e *serverError) Unwrap() error { return e.Failure }

func (e *serverError) blamesRow() bool { return rowFaults[e.code[:min(len(e.code), 2)]] != "" }

func (c *conn) explain(err error) error {
	pg, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return c.secrets.ScrubError(err)
	}
	excerpt := func(text string) string { return c.secrets.Excerpt([]byte(text), maxDetailBytes) }
	e, summary := &serverError{new(sink.Failure), excerpt(pg.Code)}, excerpt(pg.Message)
	if e.blamesRow() || pg.Where != "" { // a function can quote a row in any error
		summary, e.Detail = cmp.Or(rowFaults[e.code[:min(len(e.code), 2)]], "a statement has failed"), summary
	}
	if name := cmp.Or(pg.ConstraintName, pg.ColumnName); name != "" {
		summary += " (" + excerpt(name) + ")"
	}
	e.Err = fmt.Errorf("PostgreSQL error %s: %s", e.code, summary)
	return e
}
