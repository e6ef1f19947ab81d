import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.annotation.DataTypeHint;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;

/** Runs one query in a local Flink cluster: Query SQL NAME PRIMARY_KEY BROKER EVENT_FILE SETTING=VALUE... */
public class Query {
    private static final Map<String, String> SOURCES = Map.of(
        "persons", "id BIGINT, name STRING, email_address STRING, credit_card STRING, city STRING, state STRING",
        "auctions", "id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, expires BIGINT, "
            + "seller BIGINT, category BIGINT",
        "bids", "auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING");

    private static final String SOURCE = """
        CREATE TABLE %1$s (%2$s, date_time BIGINT, extra STRING, ts TIMESTAMP(3) METADATA FROM 'timestamp',
            WATERMARK FOR ts AS ts - INTERVAL '4' SECOND)
        WITH ('connector' = 'kafka', 'topic' = '%1$s', 'format' = 'json', 'scan.startup.mode' = 'earliest-offset',
            'properties.bootstrap.servers' = '%3$s', 'properties.group.id' = '%4$s',
            'properties.isolation.level' = 'read_committed', 'properties.max.poll.records' = '5000')""";

    private static final String SINK = """
        CREATE TABLE results %3$s
        WITH (%4$s, 'topic' = '%1$s', 'value.format' = 'json', 'value.json.encode.decimal-as-plain-number' = 'true',
            'sink.delivery-guarantee' = 'exactly-once', 'sink.transactional-id-prefix' = '%1$s',
            'properties.bootstrap.servers' = '%2$s', 'properties.transaction.timeout.ms' = '900000',
            'properties.batch.size' = '524288', 'properties.linger.ms' = '20')""";

    public static void main(String[] args) {
        try {
            run(args);
        } catch (Exception e) {
            while (e.getCause() instanceof Exception cause) {
                System.err.println(e);
                e = cause;
            }
            System.err.println(e);
        }
        System.exit(1); // a query never ends
    }

    private static void run(String[] args) throws Exception {
        String sql = args[0], name = args[1], key = args[2], broker = args[3];
        Configuration settings = new Configuration();
        for (int i = 5; i < args.length; i++) {
            String[] setting = args[i].split("=", 2);
            settings.setString(setting[0], setting[1]);
        }
        TableEnvironment tables = TableEnvironment.create(settings);
        tables.createTemporarySystemFunction("millis", Millis.class);
        tables.createTemporarySystemFunction("count_char", CountChar.class);
        tables.createTemporarySystemFunction("side_value", new SideValue(args[4]));
        SOURCES.forEach((topic, columns) -> tables.executeSql(SOURCE.formatted(topic, columns, broker, name)));
        for (String statement : sql.split(";\n")) {
            if (!statement.contains("CREATE VIEW q") || statement.contains("CREATE VIEW " + name + " ")) {
                tables.executeSql(statement);
            }
        }
        String columns = tables.from(name).getResolvedSchema().getColumns().stream()
            .map(column -> "`" + column.getName() + "` " + column.getDataType())
            .collect(Collectors.joining(", ", "(", key.isEmpty() ? ")" : ", PRIMARY KEY (" + key + ") NOT ENFORCED)"));
        String connector = key.isEmpty() ? "'connector' = 'kafka'" : "'connector' = 'upsert-kafka', 'key.format' = 'json'";
        tables.executeSql(SINK.formatted(name, broker, columns, connector));
        tables.executeSql("INSERT INTO results SELECT * FROM " + name).await();
    }

    /** Converts a time to Unix milliseconds. */
    public static class Millis extends ScalarFunction {
        public long eval(@DataTypeHint("TIMESTAMP(3)") LocalDateTime time) {
            return time.toInstant(ZoneOffset.UTC).toEpochMilli();
        }
    }

    /** Counts the occurrences of a character. */
    public static class CountChar extends ScalarFunction {
        public long eval(String text, String character) {
            long count = 0;
            for (int at = text.indexOf(character); at >= 0; at = text.indexOf(character, at + 1)) {
                count++;
            }
            return count;
        }
    }

    /** Looks up the side input in memory. The Kafka connector has no lookup source. */
    public static class SideValue extends ScalarFunction {
        private final String file;
        private final HashMap<Long, String> rows = new HashMap<>();

        public SideValue(String file) {
            this.file = file;
        }

        @Override
        public void open(FunctionContext context) throws IOException {
            ObjectMapper json = new ObjectMapper();
            try (var lines = Files.newBufferedReader(Path.of(file))) {
                for (String line = lines.readLine(); line.startsWith("side\t"); line = lines.readLine()) {
                    String[] columns = line.split("\t");
                    rows.put(Long.valueOf(columns[2]), json.readTree(columns[3]).get("value").asText());
                }
            }
        }

        public String eval(Long key) {
            return rows.get(key);
        }
    }
}
