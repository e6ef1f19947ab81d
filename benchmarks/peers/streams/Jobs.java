import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Locale;
import java.util.Properties;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.BinaryEncoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.util.Utf8;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.GlobalKTable;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.Stores;

/**
 * The Kafka Streams side of the benchmark jobs.
 *
 * <p>Usage: Jobs pipeline|pipeline-avro|pipeline-protobuf|total|total-avro|requests|count|regroup|lookup|lookup-memory|lookup-once|rows-filter|rows-sum|rows-join
 * BROKERS STATE_DIR INPUT OUTPUT... [SCHEMA]
 */
public final class Jobs {
    private static final byte[] PAID = "paid".getBytes(UTF_8);

    public static void main(String[] args) {
        String job = args[0];
        String input = args[3];
        Properties config = new Properties();
        config.put("application.id", input + "-app");
        config.put("bootstrap.servers", args[1]);
        config.put("state.dir", args[2]);
        config.put("default.key.serde", Serdes.ByteArraySerde.class);
        config.put("default.value.serde", Serdes.ByteArraySerde.class);
        config.put("num.stream.threads", Runtime.getRuntime().availableProcessors());
        // The default of 16 KiB limits throughput.
        config.put("producer.batch.size", 256 << 10);

        Topology topology;
        switch (job) {
            case "pipeline", "pipeline-avro", "pipeline-protobuf" -> {
                // The producer's own default. Streams raises it to 100 ms, which would dominate the latency.
                config.put("producer.linger.ms", 5);
                topology = new Topology()
                        .addSource("input", input)
                        .addProcessor("clean", () -> switch (job) {
                            case "pipeline" -> new Clean();
                            case "pipeline-avro" -> new CleanAvro(args[6]);
                            default -> new CleanProtobuf();
                        }, "input")
                        .addSink("rest", args[4], "clean")
                        .addSink("eu", args[5], "clean");
            }
            case "total", "total-avro", "requests" -> {
                config.put("producer.linger.ms", 5);
                topology = new Topology()
                        .addSource("input", input)
                        .addProcessor("change", () -> switch (job) {
                            case "total" -> new Total();
                            case "total-avro" -> new TotalAvro(args[5]);
                            default -> new Requests();
                        }, "input")
                        .addSink("output", args[4], "change");
            }
            case "count", "regroup" -> {
                config.put("processing.guarantee", "exactly_once_v2");
                // Both products emit one update per record.
                config.put("statestore.cache.max.bytes", 0);
                StreamsBuilder builder = new StreamsBuilder();
                KStream<byte[], byte[]> events = builder.stream(input);
                (job.equals("count") ? events.groupByKey() : events.groupBy((key, event) -> Join.field(event, "account")))
                        .count().toStream()
                        .mapValues(n -> ("{\"count\":" + n + "}").getBytes(UTF_8))
                        .to(args[4]);
                topology = builder.build();
            }
            case "lookup", "lookup-memory", "lookup-once" -> {
                config.put("producer.linger.ms", 5);
                if (job.equals("lookup-once")) {
                    config.put("processing.guarantee", "exactly_once_v2");
                }
                StreamsBuilder builder = new StreamsBuilder();
                GlobalKTable<byte[], byte[]> customers = builder.globalTable(args[4] + "-table",
                        Materialized.<byte[], byte[]>as(job.equals("lookup-memory")
                                ? Stores.inMemoryKeyValueStore("customers")
                                : Stores.persistentTimestampedKeyValueStore("customers")));
                builder.<byte[], byte[]>stream(input)
                        .leftJoin(customers, (key, event) -> Join.field(event, "customer_id"), Join::withCustomer)
                        .to(args[4]);
                topology = builder.build();
            }
            case "rows-filter", "rows-sum", "rows-join" -> {
                config.put("processing.guarantee", "exactly_once_v2");
                // The source topics then serve as the changelogs of their tables.
                config.put("topology.optimization", "all");
                StreamsBuilder builder = new StreamsBuilder();
                KTable<byte[], byte[]> orders = builder.table(input);
                switch (job) {
                    case "rows-filter" -> orders.filter((key, order) -> Arrays.equals(Join.field(order, "status"), PAID))
                            .toStream().to(args[4]);
                    case "rows-sum" -> orders.groupBy((key, order) -> Sum.of(order), Grouped.with(Serdes.String(), Serdes.Long()))
                            .aggregate(Sum::empty, (shop, cents, sum) -> Sum.add(sum, 1, cents), (shop, cents, sum) -> Sum.add(sum, -1, -cents))
                            .toStream().mapValues(Sum::toJson).to(args[4], Produced.keySerde(Serdes.String()));
                    // A null result makes this an inner join. KTable.join of 4.4.0 keeps a stale result if an order
                    // loses its customer and changes again before the join has responded.
                    default -> orders.leftJoin(builder.<byte[], byte[]>table(args[4] + "-table"),
                                    order -> Join.field(order, "customer_id"),
                                    (order, customer) -> customer == null ? null : Join.withCustomer(order, customer))
                            .toStream().to(args[4]);
                }
                topology = builder.build(config);
            }
            default -> throw new IllegalArgumentException("unknown job " + job);
        }

        KafkaStreams streams = new KafkaStreams(topology, config);
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }

    /** Parses an event only as far as the wanted field, and adds the row without parsing it. */
    private static final class Join {
        private static final JsonFactory JSON = new JsonFactory();
        private static final byte[] NAME = ",\"customer\":".getBytes(UTF_8);

        static byte[] field(byte[] event, String wanted) {
            try (JsonParser parser = JSON.createParser(event)) {
                parser.nextToken();
                for (String name; (name = parser.nextFieldName()) != null; parser.skipChildren()) {
                    parser.nextToken();
                    if (name.equals(wanted)) {
                        return parser.getText().getBytes(UTF_8);
                    }
                }
                return null;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        static byte[] withCustomer(byte[] event, byte[] row) {
            if (row == null) {
                return event;
            }
            int brace = event.length - 1;
            byte[] out = Arrays.copyOf(event, event.length + NAME.length + row.length);
            System.arraycopy(NAME, 0, out, brace, NAME.length);
            System.arraycopy(row, 0, out, brace + NAME.length, row.length);
            out[out.length - 1] = '}';
            return out;
        }
    }

    /** The count and the sum of a group, as two longs. */
    private static final class Sum {
        private static final JsonFactory JSON = new JsonFactory();

        /** Returns the shop and the amount of an order, which it parses only as far as the amount. */
        static KeyValue<String, Long> of(byte[] order) {
            try (JsonParser parser = JSON.createParser(order)) {
                String shop = null;
                parser.nextToken();
                for (String name; (name = parser.nextFieldName()) != null; parser.skipChildren()) {
                    parser.nextToken();
                    if (name.equals("shop")) {
                        shop = parser.getText();
                    } else if (name.equals("cents")) {
                        return KeyValue.pair(shop, parser.getLongValue());
                    }
                }
                throw new IllegalArgumentException("the order has no amount");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        static byte[] empty() {
            return new byte[2 * Long.BYTES];
        }

        static byte[] add(byte[] sum, long count, long cents) {
            ByteBuffer old = ByteBuffer.wrap(sum);
            return ByteBuffer.wrap(empty()).putLong(old.getLong() + count).putLong(old.getLong() + cents).array();
        }

        /** Returns what the other side writes, which is a tombstone for an empty group. */
        static byte[] toJson(byte[] sum) {
            ByteBuffer fields = ByteBuffer.wrap(sum);
            long count = fields.getLong();
            long cents = fields.getLong();
            return count == 0 ? null : ("{\"count\":" + count + ",\"fields\":{\"cents\":{\"count\":" + count
                    + ",\"sum\":" + cents + ",\"avg\":" + (double) cents / count + "}}}").getBytes(UTF_8);
        }
    }

    /** Changes records with Avro's fast reader. It reuses all objects, and asks no schema registry. */
    private abstract static class ChangeAvro extends ContextualProcessor<byte[], byte[], byte[], byte[]> {
        /** The zero byte and the schema id. */
        private static final int PREFIX = 5;

        private final GenericDatumReader<GenericRecord> reader;
        private final GenericDatumWriter<GenericRecord> writer;
        private final ByteArrayOutputStream out = new ByteArrayOutputStream();
        private GenericRecord event;
        private BinaryDecoder decoder;
        private BinaryEncoder encoder;

        ChangeAvro(String text) {
            Schema schema = new Schema.Parser().parse(text);
            GenericData data = new GenericData().setFastReaderEnabled(true);
            reader = new GenericDatumReader<>(schema, schema, data);
            writer = new GenericDatumWriter<>(schema, data);
        }

        /** Returns the sink of the changed event, or null to drop it. */
        abstract String change(GenericRecord event);

        @Override
        public void process(Record<byte[], byte[]> record) {
            byte[] value = record.value();
            String sink;
            try {
                decoder = DecoderFactory.get().binaryDecoder(value, PREFIX, value.length - PREFIX, decoder);
                event = reader.read(event, decoder);
                sink = change(event);
                if (sink == null) {
                    return;
                }
                out.reset();
                out.write(value, 0, PREFIX);
                encoder = EncoderFactory.get().binaryEncoder(out, encoder);
                writer.write(event, encoder);
                encoder.flush();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            context().forward(record.withValue(out.toByteArray()), sink);
        }
    }

    /** Filters, redacts and routes. */
    private static final class CleanAvro extends ChangeAvro {
        private static final Utf8 HEARTBEAT = new Utf8("heartbeat");
        private static final Utf8 EU = new Utf8("eu");
        private static final Utf8 MASK = new Utf8("[redacted]");

        CleanAvro(String schema) {
            super(schema);
        }

        @Override
        String change(GenericRecord event) {
            if (HEARTBEAT.equals(event.get("type"))) {
                return null;
            }
            ((Utf8) event.get("card")).set(MASK);
            ((Utf8) ((GenericRecord) event.get("user")).get("email")).set(MASK);
            return EU.equals(event.get("region")) ? "eu" : "rest";
        }
    }

    /** Masks the customer's address, and sets the total. */
    private static final class TotalAvro extends ChangeAvro {
        private static final Utf8 MASK = new Utf8("***");

        TotalAvro(String schema) {
            super(schema);
        }

        @Override
        String change(GenericRecord event) {
            double total = 0;
            for (Object element : (Iterable<?>) event.get("items")) {
                GenericRecord item = (GenericRecord) element;
                total += (Double) item.get("price") * (Integer) item.get("quantity");
            }
            ((Utf8) ((GenericRecord) event.get("customer")).get("email")).set(MASK);
            event.put("total", Math.round(total * 100) / 100.0);
            return "output";
        }
    }

    /** Masks the customer's address and adds the total, in one pass of Jackson's streaming parser. */
    private static final class Total extends ContextualProcessor<byte[], byte[], byte[], byte[]> {
        private static final JsonFactory JSON = JsonFactory.builder().enable(StreamReadFeature.USE_FAST_DOUBLE_PARSER).build();
        private static final byte[] MASK = "\"***\"".getBytes(UTF_8);

        private final ByteArrayOutputStream out = new ByteArrayOutputStream();
        private int copied;

        @Override
        public void process(Record<byte[], byte[]> record) {
            byte[] value = record.value();
            double total = 0;
            out.reset();
            copied = 0;
            try (JsonParser parser = JSON.createParser(value)) {
                parser.nextToken();
                for (String name; (name = parser.nextFieldName()) != null; parser.skipChildren()) {
                    parser.nextToken();
                    if (name.equals("customer")) {
                        customer(parser, value);
                    } else if (name.equals("items")) {
                        while (parser.nextToken() == JsonToken.START_OBJECT) {
                            total += amount(parser);
                        }
                    }
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            out.write(value, copied, value.length - 1 - copied);
            long cents = Math.round(total * 100);
            out.writeBytes((",\"total\":" + cents / 100 + fraction(cents % 100) + "}").getBytes(UTF_8));
            context().forward(record.withValue(out.toByteArray()));
        }

        /** The shortest form, as the other side writes it. */
        private static String fraction(long cents) {
            return cents == 0 ? "" : cents % 10 == 0 ? "." + cents / 10 : (cents < 10 ? ".0" : ".") + cents;
        }

        private void customer(JsonParser parser, byte[] value) throws IOException {
            for (String name; (name = parser.nextFieldName()) != null; parser.skipChildren()) {
                parser.nextToken();
                if (name.equals("email")) {
                    out.write(value, copied, (int) parser.currentTokenLocation().getByteOffset() - copied);
                    out.writeBytes(MASK);
                    parser.finishToken();
                    copied = (int) parser.currentLocation().getByteOffset();
                }
            }
        }

        private static double amount(JsonParser parser) throws IOException {
            double price = 0;
            double quantity = 0;
            for (String name; (name = parser.nextFieldName()) != null; parser.skipChildren()) {
                parser.nextToken();
                if (name.equals("price")) {
                    price = parser.getDoubleValue();
                } else if (name.equals("quantity")) {
                    quantity = parser.getDoubleValue();
                }
            }
            return price * quantity;
        }
    }

    /** Cleans a request log in one pass of Jackson's streaming parser. It encodes only the strings that change. */
    private static final class Requests extends ContextualProcessor<byte[], byte[], byte[], byte[]> {
        private static final JsonFactory JSON = new JsonFactory();
        private static final String[][] BROWSERS = {{"Edg/", "edge"}, {"Firefox/", "firefox"}, {"Chrome/", "chrome"}, {"Safari/", "safari"}};

        private final JsonStringEncoder strings = JsonStringEncoder.getInstance();
        private final ByteArrayOutputStream out = new ByteArrayOutputStream();
        private int copied;

        @Override
        public void process(Record<byte[], byte[]> record) {
            byte[] value = record.value();
            String browser = "other";
            out.reset();
            copied = 0;
            try (JsonParser parser = JSON.createParser(value)) {
                parser.nextToken();
                for (String name; (name = parser.nextFieldName()) != null; parser.skipChildren()) {
                    if (parser.nextToken() != JsonToken.VALUE_STRING) {
                        continue;
                    }
                    switch (name) {
                        case "url" -> {
                            String url = parser.getText();
                            if (url.startsWith("/health")) {
                                return;
                            }
                            replace(parser, value, before(url, '?'));
                        }
                        case "client_ip" -> {
                            String address = parser.getText();
                            replace(parser, value, address.substring(0, address.lastIndexOf('.')) + ".0");
                        }
                        case "user" -> replace(parser, value, parser.getText().toLowerCase(Locale.ROOT));
                        case "message" -> replace(parser, value, before(parser.getText(), '\n'));
                        case "user_agent" -> browser = browserOf(parser.getText());
                        default -> { }
                    }
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            out.write(value, copied, value.length - 1 - copied);
            out.writeBytes((",\"browser\":\"" + browser + "\"}").getBytes(UTF_8));
            context().forward(record.withValue(out.toByteArray()));
        }

        /** Replaces the text between the quotation marks of the current string. */
        private void replace(JsonParser parser, byte[] value, String text) throws IOException {
            if (!text.equals(parser.getText())) {
                out.write(value, copied, (int) parser.currentTokenLocation().getByteOffset() + 1 - copied);
                out.writeBytes(strings.quoteAsUTF8(text));
                copied = (int) parser.currentLocation().getByteOffset() - 1;
            }
        }

        private static String before(String text, char separator) {
            int end = text.indexOf(separator);
            return end < 0 ? text : text.substring(0, end);
        }

        private static String browserOf(String agent) {
            for (String[] browser : BROWSERS) {
                if (agent.contains(browser[0])) {
                    return browser[1];
                }
            }
            return "other";
        }
    }

    /** Filters, redacts and routes in one pass of Protobuf's stream reader. Unlike generated classes, it builds no objects. */
    private static final class CleanProtobuf extends ContextualProcessor<byte[], byte[], byte[], byte[]> {
        /** The zero byte, the schema id and the message index. */
        private static final int PREFIX = 6;
        private static final int TYPE = 2, USER = 4, CARD = 5, REGION = 6;
        private static final int NAME = 1, EMAIL = 2;
        private static final String MASK = "[redacted]";

        private final byte[] buffer = new byte[1 << 16];

        @Override
        public void process(Record<byte[], byte[]> record) {
            byte[] value = record.value();
            CodedInputStream in = CodedInputStream.newInstance(value, PREFIX, value.length - PREFIX);
            CodedOutputStream out = CodedOutputStream.newInstance(buffer);
            String sink = "rest";
            try {
                int copied = 0;
                for (int from = PREFIX, tag; (tag = in.readTag()) != 0; from = PREFIX + in.getTotalBytesRead()) {
                    switch (WireFormat.getTagFieldNumber(tag)) {
                        case TYPE -> {
                            if (in.readStringRequireUtf8().equals("heartbeat")) {
                                return;
                            }
                        }
                        case REGION -> sink = in.readStringRequireUtf8().equals("eu") ? "eu" : "rest";
                        case USER, CARD -> {
                            out.writeRawBytes(value, copied, from - copied);
                            mask(tag, in, out);
                            copied = PREFIX + in.getTotalBytesRead();
                        }
                        default -> in.skipField(tag);
                    }
                }
                out.writeRawBytes(value, copied, value.length - copied);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            context().forward(record.withValue(Arrays.copyOf(buffer, out.getTotalBytesWritten())), sink);
        }

        private static void mask(int tag, CodedInputStream in, CodedOutputStream out) throws IOException {
            if (WireFormat.getTagFieldNumber(tag) == CARD) {
                in.skipField(tag);
                out.writeString(CARD, MASK);
                return;
            }
            int outer = in.pushLimit(in.readRawVarint32());
            String name = "";
            for (int inner; (inner = in.readTag()) != 0; ) {
                if (WireFormat.getTagFieldNumber(inner) == NAME) {
                    name = in.readStringRequireUtf8();
                } else {
                    in.skipField(inner);
                }
            }
            in.popLimit(outer);
            out.writeUInt32NoTag(tag);
            out.writeUInt32NoTag(CodedOutputStream.computeStringSize(NAME, name) + CodedOutputStream.computeStringSize(EMAIL, MASK));
            out.writeString(NAME, name);
            out.writeString(EMAIL, MASK);
        }
    }

    /** Filters, redacts and routes in one pass of Jackson's streaming parser, without building objects. */
    private static final class Clean extends ContextualProcessor<byte[], byte[], byte[], byte[]> {
        private static final JsonFactory JSON = new JsonFactory();
        private static final byte[] MASK = "\"[redacted]\"".getBytes(UTF_8);

        /** The start and end offset of each value to mask. */
        private int[] spans = new int[4];
        private int used;

        @Override
        public void process(Record<byte[], byte[]> record) {
            String sink = "rest";
            used = 0;
            try (JsonParser parser = JSON.createParser(record.value())) {
                parser.nextToken();
                for (String name; (name = parser.nextFieldName()) != null; ) {
                    JsonToken token = parser.nextToken();
                    if (name.equals("type") && parser.getText().equals("heartbeat")) {
                        return;
                    } else if (name.equals("region") && parser.getText().equals("eu")) {
                        sink = "eu";
                    } else if (name.equals("card")) {
                        mask(parser);
                    } else if (name.equals("user") && token == JsonToken.START_OBJECT) {
                        user(parser);
                    } else {
                        parser.skipChildren();
                    }
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            context().forward(record.withValue(masked(record.value())), sink);
        }

        private void user(JsonParser parser) throws IOException {
            for (String name; (name = parser.nextFieldName()) != null; ) {
                parser.nextToken();
                if (name.equals("email")) {
                    mask(parser);
                } else {
                    parser.skipChildren();
                }
            }
        }

        private void mask(JsonParser parser) throws IOException {
            if (used == spans.length) {
                spans = Arrays.copyOf(spans, 2 * used);
            }
            spans[used++] = (int) parser.currentTokenLocation().getByteOffset();
            parser.skipChildren().finishToken();
            spans[used++] = (int) parser.currentLocation().getByteOffset();
        }

        private byte[] masked(byte[] value) {
            int size = value.length;
            for (int i = 0; i < used; i += 2) {
                size += MASK.length - (spans[i + 1] - spans[i]);
            }
            byte[] out = new byte[size];
            int from = 0;
            int to = 0;
            for (int i = 0; i < used; i += 2) {
                System.arraycopy(value, from, out, to, spans[i] - from);
                to += spans[i] - from;
                System.arraycopy(MASK, 0, out, to, MASK.length);
                to += MASK.length;
                from = spans[i + 1];
            }
            System.arraycopy(value, from, out, to, value.length - from);
            return out;
        }
    }
}
