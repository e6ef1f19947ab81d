//go:build linux

package kafka

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/tests/launch"
)

const postgresPort = "15432"

// postgres is a running server.
type postgres struct{ bin, host string }

// startPostgres starts a server from WASMILL_TEST_POSTGRES, or from Debian's package.
func startPostgres(t *testing.T) postgres {
	t.Helper()
	data, err := launch.InitPostgres(t.Context())
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(data.Dir)) })
	bin, host := data.Bin, loopbackHost()
	server := start(t, "postgres", data.Command("postgres", "-h", host, "-p", postgresPort, "-k", data.Dir, "-c", "wal_level=logical")...)
	t.Cleanup(func() {
		_ = server.cmd.Process.Signal(syscall.SIGQUIT) // unlike a kill, this ends its children first
		<-server.exited
	})
	eventually(t, func() error {
		return exec.Command(filepath.Join(bin, "pg_isready"), "-h", host, "-p", postgresPort).Run()
	}, server)
	return postgres{bin, host}
}

// psql starts statements, which print one line per row.
func (db postgres) psql(t *testing.T, statements string) *program {
	t.Helper()
	return start(t, "psql", filepath.Join(db.bin, "psql"), "-X", "-At", "-h", db.host, "-p", postgresPort, "-U", "postgres", "-c", statements)
}

func (db postgres) sql(t *testing.T, statements string) []string {
	t.Helper()
	return completeLines(db.psql(t, statements).finish(t))
}

// startDebezium starts a worker that captures the schema public exactly once, into the topics shop.public.TABLE.
func startDebezium(t *testing.T, c *cluster, db postgres) *program {
	t.Helper()
	command, rest := connectWorker(t, c, "plugin.path="+filepath.Join(installed, "debezium"))
	worker := start(t, "Connect", command...)
	const converter = "org.apache.kafka.connect.json.JsonConverter"
	putConnector(t, worker, rest+"/connectors/shop", map[string]string{
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
		"database.hostname": db.host, "database.port": postgresPort, "database.user": "postgres",
		"database.dbname": "postgres", "topic.prefix": "shop", "schema.include.list": "public", "exactly.once.support": "required",
		"key.converter": converter, "key.converter.schemas.enable": "false",
		"value.converter": converter, "value.converter.schemas.enable": "false",
	})
	return worker
}

// change formats the key, operation and new address of a change event.
func change(r *kgo.Record) string {
	if r.Value == nil {
		return string(r.Key) + " tombstone"
	}
	var event struct {
		Op    string
		After struct{ Email string }
	}
	if err := json.Unmarshal(r.Value, &event); err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s %s %s", r.Key, event.Op, event.After.Email)
}

// TestDebezium captures a table's snapshot and changes through a pipeline that masks addresses.
func TestDebezium(t *testing.T) {
	needPrograms(t)
	db := startPostgres(t)
	const topic = "shop.public.customers"
	c := startCluster(t, 3, nil)
	c.createTopics(t, topic)
	c.wasmill(t, "module", "push", "--builtin", "pii")
	c.wasmill(t, "pipeline", "set", topic, "--stage", "pii")
	var want []string
	expect := func(first, last int, event string) {
		for id := first; id <= last; id++ {
			want = append(want, fmt.Sprintf(`{"id":%d} %s`, id, event))
		}
	}
	db.sql(t, `CREATE TABLE customers (id int PRIMARY KEY, email text);
		INSERT INTO customers SELECT n, n || '@example.org' FROM generate_series(1, 100) n`)
	expect(1, 100, "r [email]")

	worker := startDebezium(t, c, db)
	c.await(t, topic, want, change, worker)

	c.Kill(t, 0)
	db.sql(t, `INSERT INTO customers SELECT n, n || '@example.org' FROM generate_series(101, 200) n;
		UPDATE customers SET email = 'now ' || email WHERE id <= 50;
		DELETE FROM customers WHERE id > 190`)
	expect(101, 200, "c [email]")
	expect(1, 50, "u now [email]")
	expect(191, 200, "d ")
	expect(191, 200, "tombstone")
	c.await(t, topic, want, change, worker)
}
