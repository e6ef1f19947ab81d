//go:build linux

package postgres

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/harness"
)

func testAccess(f *fixture) {
	f.run(harness.Options{Args: []string{"--log-level", "debug"}})
	f.topic("t", compact, 1)
	f.secret("wrong", "a wrong battery")
	must(f.query(f.database, "CREATE SCHEMA closed; GRANT USAGE ON SCHEMA closed TO writer; CREATE TABLE other (id int PRIMARY KEY)"))(f.t)
	f.sql("CREATE TABLE heap (id int); CREATE VIEW v AS SELECT 1")
	for flags, reason := range map[string]string{
		"--postgres " + strings.Replace(f.url(), "@", ":battery@", 1):         "must not contain a password",
		"--postgres " + strings.Replace(f.url(), "127.0.0.1", "127.0.0.2", 1): "--allow-outbound",
		"--postgres " + f.url() + "?passfile=" + f.ca:                         "only the parameters",
		"--postgres " + f.url() + "x":                                         "does not exist",
		"--password-secret wrong":                                             "password authentication failed",
		"--table a.b.c":                                                       "SCHEMA.NAME",
		"--table closed.t":                                                    "grant CREATE",
		"--table other":                                                       "grant SELECT, INSERT, UPDATE, DELETE",
		"--table heap":                                                        "no primary key",
		"--table v":                                                           "not a table",
		"--batch-size 5":                                                      "does not apply to a PostgreSQL sink",
	} {
		f.refuses(f.creation("t", flags), reason)
	}
	f.expect("SELECT to_regclass('wasmill_positions')", "NULL")

	f.sink("t", "")
	f.secret("db", "another wrong battery")
	f.awaitState("t", api.ConnectorFailing, "password authentication failed")
	f.write("t", `a => {"n":1}`)
	shown := f.wasmill("sink get t") + f.wasmill("sink get t --json")
	f.secret("db", password)
	f.awaitRows("SELECT * FROM t", "a|1")
	f.awaitState("t", api.ConnectorRunning, "")
	if text := shown + f.broker.Log(); strings.Contains(text, "battery") || !strings.Contains(shown, "rows, which replace") {
		f.t.Errorf("a password is shown, or the mode is not:\n%s", text)
	}
}

// A sink gets nothing from the variables and files with which libpq would log the broker in.
func testBrokerSettings(f *fixture) {
	home := f.t.TempDir()
	check(f.t, os.WriteFile(filepath.Join(home, ".pgpass"), []byte("*:*:*:*:"+password+"\n"), 0o600))
	f.run(harness.Options{Env: []string{
		"HOME=" + home, "PGPASSWORD=" + password, "PGSERVICE=missing", "PGSSLMODE=verify-full", "PGOPTIONS=-c default_transaction_read_only=on",
		"PGTARGETSESSIONATTRS=standby",
	}})
	f.topic("t", compact, 1)
	f.refuses(f.creation("t", "--password-secret="), "password authentication failed")
	f.sink("t", "")
	f.write("t", `a => {"n":1}`)
	f.awaitRows("SELECT * FROM t", "a|1")
}

func testTLS(f *fixture) {
	f.run(harness.Options{})
	f.sql("CREATE TABLE t (n int, secure boolean); CREATE FUNCTION secure() RETURNS boolean RETURN (SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid());" +
		"ALTER TABLE t ALTER secure SET DEFAULT secure()")
	f.topic("t", keep, 1)
	f.refuses(f.creation("t", "--postgres "+f.url()+"?sslmode=verify-full"), "check tls.ca")
	f.refuses(f.creation("t", "--remote-ca "+f.ca+" --remote-server-name other.test"), "certificate")
	for n, flags := range []string{"", "--remote-ca " + f.ca, "--postgres " + f.url() + "?sslmode=require&channel_binding=require"} {
		f.sink("t", flags+" --request-timeout 1m")
		f.wasmill("sink pause t")
		f.awaitRows("SELECT count(*) FROM pg_stat_activity WHERE usename = 'writer' AND datname = current_database()", "0")
		f.wasmill("sink resume t")
		f.write("t", fmt.Sprintf(`{"n":%d}`, n))
		f.drain("t")
	}
	f.expect("SELECT * FROM t ORDER BY n", "0|f", "1|t", "2|t")
}

func testHalt(f *fixture) {
	f.run(harness.Options{Args: []string{"--log-level", "debug"}})
	f.topic("t", compact, 1)
	f.sql("CREATE TABLE t (id int PRIMARY KEY, u uuid, n int)")
	f.write("t", `1 => {"n":1}`, `2 => {"u":"confidential"}`, `3 => {"n":1.5}`, `4 => {"n":4}`)
	f.sink("t", "")
	s := f.awaitState("t", api.ConnectorHalted, "partition 0, offset 1: PostgreSQL error 22P02")
	if strings.Contains(s.LastError+f.broker.Log(), "confidential") || !strings.Contains(s.LastError, "wasmill sink skip t --partition 0 --offset 1") {
		f.t.Errorf("the error is %s, and the log is:\n%s", s.LastError, f.broker.Log())
	}
	f.await("t", "shows the server's message", func(s *api.Sink) bool { return strings.Contains(s.Status.Partitions[0].Error, "confidential") })
	f.expect("SELECT id FROM t", "1")

	f.wasmill("sink skip t --partition 0 --offset 1")
	f.awaitState("t", api.ConnectorHalted, `partition 0, offset 2: column "n" of type integer would round the number`)
	f.sql("ALTER TABLE t ALTER n TYPE numeric")
	f.wasmill("sink resume t")
	if counts := f.drain("t"); counts != (api.SinkCounts{Delivered: 3, Skipped: 1}) {
		f.t.Errorf("the counts are %+v", counts)
	}
	f.expect("SELECT id, n FROM t ORDER BY 1", "1|1", "3|1.5", "4|4")
}

// A row waits for the row that it refers to, which another sink delivers.
func testForeignKey(f *fixture) {
	f.run(harness.Options{})
	f.sql("CREATE TABLE customers (id int PRIMARY KEY); CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customers)")
	f.topic("customers", compact, 1)
	f.topic("orders", compact, 1)
	f.topic("failed", keep, 1)
	f.write("orders", `1 => {}`, `2 => {"customer":7}`)
	f.sink("customers", "")
	f.sink("orders", "--dead-letter-topic failed")
	f.awaitState("orders", api.ConnectorFailing, "partition 0, offset 1: PostgreSQL error 23503")
	f.write("customers", `7 => {}`)
	f.awaitRows("SELECT * FROM orders ORDER BY 1", "1|NULL", "2|7")
	f.awaitState("orders", api.ConnectorRunning, "")
}
