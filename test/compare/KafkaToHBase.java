// Reads a topic of reference events into an HBase table. doc.go describes the protocol.
// Usage: java KafkaToHBase BROKER TOPIC GROUP PARTITIONS THREADS

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.BufferedMutator;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.io.encoding.DataBlockEncoding;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.hbase.util.VersionInfo;

public class KafkaToHBase implements KafkaLoop.Sink {
  static final TableName TABLE = TableName.valueOf("events");
  static final JsonFactory JSON = new JsonFactory();
  static final byte[][] SPLITS = {{1}, {2}, {3}};

  /** A field's qualifier is its index, because each cell repeats it. */
  static final List<String> FIELDS = List.of("user_id", "session", "event_name", "url", "country", "duration_ms", "value", "ok");

  // The positions in a row key, which starts with a byte of salt.
  static final int TENANT = 1;
  static final int TIME = TENANT + Integer.BYTES;
  static final int ID = TIME + Long.BYTES;

  private final BufferedMutator mutator;

  KafkaToHBase(BufferedMutator mutator) {
    this.mutator = mutator;
  }

  public static void main(String[] args) {
    KafkaLoop.exitAfter(() -> run(new KafkaLoop(args)));
  }

  static long run(KafkaLoop loop) throws Exception {
    Connection connection = ConnectionFactory.createConnection();
    Admin admin = connection.getAdmin();
    var family = ColumnFamilyDescriptorBuilder.newBuilder(HBaseTable.FAMILY).setDataBlockEncoding(DataBlockEncoding.FAST_DIFF);
    admin.createTable(TableDescriptorBuilder.newBuilder(TABLE).setColumnFamily(family.build()).setSplitEnabled(false).build(), SPLITS);
    HBaseTable.count(connection, TABLE); // waits for the regions
    KafkaLoop.step("ready " + VersionInfo.getVersion());
    loop.copy(() -> new KafkaToHBase(connection.getBufferedMutator(TABLE)));
    KafkaLoop.step("readable");
    admin.flush(TABLE);
    KafkaLoop.step("flushed");
    return HBaseTable.count(connection, TABLE);
  }

  @Override
  public void add(byte[] event) throws IOException {
    ByteBuffer key = ByteBuffer.allocate(ID + Long.BYTES);
    byte[][] values = new byte[FIELDS.size()][];
    try (JsonParser parser = JSON.createParser(event)) {
      parser.nextToken();
      while (parser.nextToken() == JsonToken.FIELD_NAME) {
        String name = parser.currentName();
        parser.nextToken();
        switch (name) {
          case "tenant" -> key.putInt(TENANT, parser.getIntValue());
          case "event_time" -> key.putLong(TIME, parser.getLongValue());
          case "event_id" -> key.putLong(ID, parser.getLongValue());
          default -> values[FIELDS.indexOf(name)] = encode(name, parser);
        }
      }
    }
    key.put(0, (byte) Math.floorMod(key.getLong(ID), SPLITS.length + 1));
    Put put = new Put(key.array(), true);
    for (int i = 0; i < values.length; i++) {
      put.addColumn(HBaseTable.FAMILY, new byte[] {(byte) i}, values[i]);
    }
    mutator.mutate(put);
  }

  @Override
  public void flush() throws IOException {
    mutator.flush();
  }

  static byte[] encode(String name, JsonParser parser) throws IOException {
    return switch (name) {
      case "duration_ms" -> Bytes.toBytes(parser.getLongValue());
      case "value" -> Bytes.toBytes(parser.getDoubleValue());
      case "ok" -> Bytes.toBytes(parser.getBooleanValue());
      default -> Bytes.toBytes(parser.getText());
    };
  }
}
