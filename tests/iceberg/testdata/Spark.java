import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HashMap;
import java.util.Map;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import scala.jdk.javaapi.CollectionConverters;

/** Reads tables with Apache Spark. Its one function is read, with the arguments of tables.py. See launch.IcebergScript. */
public final class Spark {
    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        SparkSession.Builder builder = SparkSession.builder().master("local[1]")
                .config("spark.ui.enabled", false)
                .config("spark.sql.datetime.java8API.enabled", true)
                .config("spark.sql.catalog.lake", "org.apache.iceberg.spark.SparkCatalog");
        Map<String, String> catalog = new HashMap<>(Map.of("type", "rest", "cache-enabled", "false",
                "io-impl", "org.apache.iceberg.aws.s3.S3FileIO", "s3.path-style-access", "true"));
        json.readerForUpdating(catalog).readValue(args[0]);
        catalog.forEach((name, value) -> builder.config("spark.sql.catalog.lake." + name, value));
        SparkSession spark = builder.getOrCreate();

        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] call = json.readValue(line, String[].class);
            Object response;
            try {
                var rows = spark.table("lake." + call[1]).where(call[2]).collectAsList();
                response = Map.of("result", rows.stream().map(Spark::plain).toList());
            } catch (Exception e) {
                response = Map.of("error", "Spark: " + e);
            }
            System.out.writeBytes(json.writeValueAsBytes(response));
            System.out.println();
        }
        System.exit(0);
    }

    /** Converts a value to the JSON that tables.py gives it. */
    private static Object plain(Object value) {
        Map<Object, Object> members = new HashMap<>();
        return switch (value) {
            case Row row -> {
                for (String name : row.schema().fieldNames()) {
                    members.put(name, plain(row.getAs(name)));
                }
                yield members;
            }
            case scala.collection.Map<?, ?> map -> {
                CollectionConverters.asJava(map).forEach((key, member) -> members.put(key, plain(member)));
                yield members;
            }
            case scala.collection.Seq<?> list -> CollectionConverters.asJava(list).stream().map(Spark::plain).toList();
            case byte[] bytes -> "b:" + new String(bytes, StandardCharsets.ISO_8859_1);
            case Instant instant -> plain(LocalDateTime.ofInstant(instant, ZoneOffset.UTC)) + "Z";
            case LocalDateTime time ->
                time.format(DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSSSS")).replace(".000000", "");
            case BigDecimal _, LocalDate _ -> value.toString();
            case null, default -> value;
        };
    }
}
