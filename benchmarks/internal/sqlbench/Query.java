import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.stream.Collectors;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.annotation.DataTypeHint;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;

/** Runs one query in a local Flink cluster: Query SQL NAME PRIMARY_KEY BROKER SETTING=VALUE... */
public class Query {
    private static final String SOURCE = """
        'value.format' = 'json', 'properties.bootstrap.servers' = '%s', 'properties.group.id' = '%s',
        'properties.isolation.level' = 'read_committed', 'properties.max.poll.records' = '5000'""";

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
        for (int i = 4; i < args.length; i++) {
            String[] setting = args[i].split("=", 2);
            settings.setString(setting[0], setting[1]);
        }
        TableEnvironment tables = TableEnvironment.create(settings);
        tables.createTemporarySystemFunction("millis", Millis.class);
        tables.createTemporarySystemFunction("count_char", CountChar.class);
        tables.createTemporarySystemFunction("side_value", SideValue.class);
        for (String statement : sql.replace("{kafka}", SOURCE.formatted(broker, name)).split(";\n")) {
            if (!statement.contains("CREATE VIEW q") || statement.contains("CREATE VIEW " + name + " ")) {
                tables.executeSql(statement);
            }
        }
        String columns = tables.from(name).getResolvedSchema().getColumns().stream()
            .map(column -> "`" + column.getName() + "` " + column.getDataType())
            .collect(Collectors.joining(", ", "(", key.isEmpty() ? ")" : ", PRIMARY KEY (" + key + ") NOT ENFORCED)"));
        String connector = key.isEmpty() ? "'connector' = 'kafka'" : "'connector' = 'upsert-kafka', 'key.format' = 'json'";
        if (key.equals("`key`")) { // the result has no key of its own
            connector += ", 'value.fields-include' = 'EXCEPT_KEY'";
        }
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

    /** Looks up Nexmark's side input in memory. The Kafka connector has no lookup source. */
    public static class SideValue extends ScalarFunction {
        private final HashMap<Long, String> rows = new HashMap<>();

        @Override
        public void open(FunctionContext context) throws IOException {
            ObjectMapper json = new ObjectMapper();
            try (var lines = Files.newBufferedReader(Path.of(System.getProperty("nexmark.events")))) {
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
