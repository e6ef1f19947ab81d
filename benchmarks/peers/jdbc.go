package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
)

//go:embed jdbc/pom.xml
var jdbcPOM []byte

// debeziumVersion is that of jdbc/pom.xml.
const debeziumVersion = "3.6.0"

// The converters get the schemas as settings, so that both products read the same plain JSON.
const (
	orderKeySchema = `{"type":"struct","fields":[{"field":"id","type":"int64"}]}`
	orderSchema    = `{"type":"struct","fields":[{"field":"id","type":"int64"},{"field":"customer_id","type":"int32"},` +
		`{"field":"shop","type":"int32"},{"field":"cents","type":"int32"},{"field":"currency","type":"string"},{"field":"status","type":"string"}]}`
)

// installJDBCSink returns the folders of Kafka Connect's libraries and of its plugins.
func installJDBCSink(ctx context.Context, tools string) (jars, plugins string, _ error) {
	jars = filepath.Join(tools, "connect-"+thirdparty.KafkaVersion+"-debezium-"+debeziumVersion)
	if err := thirdparty.InstallJars(ctx, jars, jdbcPOM); err != nil {
		return "", "", err
	}
	plugins = filepath.Join(jars, "plugins")
	return jars, plugins, thirdparty.Install(plugins, func(part string) error {
		archive := filepath.Join(jars, "debezium-connector-jdbc-"+debeziumVersion+".Final-plugin.tar.gz")
		return thirdparty.Run(exec.CommandContext(ctx, "tar", "-xzf", archive, "-C", part))
	})
}

// startJDBCSink writes a topic to the table "orders", with one task per partition. Its batches are as large as Wasmill's, and
// like those, each is one statement with only the last change of a key.
func startJDBCSink(ctx context.Context, dir string, source *kafka, t topic, database string) (*thirdparty.Server, error) {
	java, err := thirdparty.Need("java", "JDK 25")
	if err != nil {
		return nil, err
	}
	jars, plugins, err := installJDBCSink(ctx, source.tools)
	if err != nil {
		return nil, err
	}
	rest, err := thirdparty.FreeAddress()
	if err != nil {
		return nil, err
	}
	const converter = "org.apache.kafka.connect.json.JsonConverter"
	worker := []string{
		"bootstrap.servers=" + source.nodes[0].Address, "listeners=http://" + rest, "plugin.path=" + plugins, "plugin.discovery=service_load",
		"offset.storage.file.filename=" + filepath.Join(dir, "offsets"),
		"key.converter=" + converter, "key.converter.schema.content=" + orderKeySchema,
		"value.converter=" + converter, "value.converter.schema.content=" + orderSchema,
		"consumer.max.poll.records=10000", "consumer.receive.buffer.bytes=-1",
	}
	connector := []string{
		"name=" + t.name, "connector.class=io.debezium.connector.jdbc.JdbcSinkConnector", "topics=" + t.name,
		"tasks.max=" + strconv.Itoa(t.partitions), "connection.url=jdbc:postgresql://" + database, "connection.username=postgres",
		"connection.password=unused", "collection.name.format=orders", "insert.mode=upsert", "primary.key.mode=record_key",
		"delete.enabled=true", "batch.size=10000", "use.reduction.buffer=true", "dialect.postgres.unnest.insert.enabled=true",
	}
	args := slices.Concat(connectJVM, []string{"-cp", filepath.Join(jars, "*"), "org.apache.kafka.connect.cli.ConnectStandalone"})
	err = os.Mkdir(dir, 0o700)
	for i, settings := range [][]string{worker, connector} {
		args = append(args, filepath.Join(dir, fmt.Sprintf("%d.properties", i)))
		err = errors.Join(err, os.WriteFile(args[len(args)-1], []byte(strings.Join(settings, "\n")), 0o600))
	}
	if err != nil {
		return nil, err
	}
	return thirdparty.Spawn(ctx, dir, java, args...)
}
