import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.zip.CRC32;
import org.apache.kafka.common.record.internal.MemoryRecords;

/** Reads one hex-encoded batch per line and prints the CRC-32 of its values, or the error. */
public class ReadBatches {
    public static void main(String[] args) {
        new BufferedReader(new InputStreamReader(System.in)).lines().map(ReadBatches::read).forEach(System.out::println);
    }

    private static String read(String hex) {
        try {
            CRC32 sum = new CRC32();
            for (var record : MemoryRecords.readableRecords(ByteBuffer.wrap(HexFormat.of().parseHex(hex))).records()) {
                if (record.hasValue()) {
                    sum.update(record.value());
                }
            }
            return Long.toString(sum.getValue());
        } catch (RuntimeException e) {
            return (e + ": " + e.getCause()).replace('\n', ' ');
        }
    }
}
