import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Drives the Java client. clients_test.go describes the commands. */
public class Driver {
    static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in));

    public static void main(String[] args) throws Exception {
        var config = new Properties();
        config.put("bootstrap.servers", args[1]);
        if (args[0].equals("produce")) {
            produce(config, args[2], args[3]);
        } else {
            consume(config, args[2], args[3], Arrays.asList(args).subList(4, args.length));
        }
    }

    static void produce(Properties config, String topic, String transactionalId) throws Exception {
        config.put("compression.type", "zstd");
        if (!transactionalId.isEmpty()) {
            config.put("transactional.id", transactionalId);
            config.put("transaction.timeout.ms", "600000");
        }
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            if (!transactionalId.isEmpty()) {
                producer.initTransactions();
            }
            for (String line; (line = INPUT.readLine()) != null; ) {
                switch (line) {
                    case "begin" -> producer.beginTransaction();
                    case "commit" -> producer.commitTransaction();
                    case "abort" -> producer.abortTransaction();
                    case "flush" -> producer.flush();
                    default -> {
                        var fields = line.split(" ", 2);
                        producer.send(new ProducerRecord<>(topic, fields[0], fields[1]), (sent, error) -> {
                            if (error != null) {
                                error.printStackTrace();
                                Runtime.getRuntime().halt(1);
                            }
                        });
                        continue;
                    }
                }
                System.out.println(line);
            }
        }
    }

    static void consume(Properties config, String group, String protocol, List<String> topics) {
        config.put("group.id", group);
        if (protocol.equals("cooperative")) {
            config.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
        } else {
            config.put("group.protocol", protocol);
        }
        config.put("auto.offset.reset", "earliest");
        config.put("isolation.level", "read_committed");
        var end = CompletableFuture.supplyAsync(() -> INPUT.lines().count());
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(topics);
            while (!end.isDone()) {
                for (var r : consumer.poll(Duration.ofMillis(200))) {
                    System.out.println(r.topic() + " " + r.partition() + " " + r.offset() + " " + r.value());
                }
            }
            consumer.commitSync();
        }
    }
}
