import java.io.OutputStream;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.TimeWindows;

/** Counts orders per customer and minute, and joins orders with payments, until its input ends. */
public class Shop {
    public static void main(String[] args) throws Exception {
        var config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("state.dir", args[1]);
        config.put("application.id", "shop");
        config.put("processing.guarantee", "exactly_once_v2");
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        config.put("statestore.cache.max.bytes", "0"); // emit every count
        config.put("commit.interval.ms", "1000"); // a kill should find an open transaction
        config.put("transaction.timeout.ms", "60000");
        config.put("group.instance.id", "only"); // a restart need not wait for the old session to expire

        var minute = Duration.ofMinutes(1);
        var grace = Duration.ofHours(2);
        var builder = new StreamsBuilder();
        KStream<String, String> orders = builder.stream("orders");
        KStream<String, String> payments = builder.stream("payments");
        orders.groupBy((order, customer) -> customer)
            .windowedBy(TimeWindows.ofSizeAndGrace(minute, grace))
            .count()
            .toStream()
            .map((window, count) -> KeyValue.pair(window.key() + "@" + window.window().start(), count.toString()))
            .to("counts");
        orders.join(payments, (customer, amount) -> customer + ":" + amount,
            JoinWindows.ofTimeDifferenceAndGrace(minute, grace)).to("paid");

        try (var streams = new KafkaStreams(builder.build(), config)) {
            streams.setUncaughtExceptionHandler(error -> {
                error.printStackTrace();
                Runtime.getRuntime().halt(1);
                return null;
            });
            streams.start();
            System.in.transferTo(OutputStream.nullOutputStream());
        }
    }
}
