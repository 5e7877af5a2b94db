// Reads a topic of reference events into a Kudu table. doc.go describes the protocol.
// Usage: java KafkaToKudu BROKER TOPIC GROUP PARTITIONS THREADS MASTER REPLICAS VERSION

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.util.List;
import org.apache.kudu.ColumnSchema;
import org.apache.kudu.Schema;
import org.apache.kudu.Type;
import org.apache.kudu.client.CreateTableOptions;
import org.apache.kudu.client.KuduClient;
import org.apache.kudu.client.KuduScanner;
import org.apache.kudu.client.KuduSession;
import org.apache.kudu.client.KuduTable;
import org.apache.kudu.client.OperationResponse;
import org.apache.kudu.client.PartialRow;
import org.apache.kudu.client.SessionConfiguration.FlushMode;
import org.apache.kudu.client.Upsert;

public class KafkaToKudu implements KafkaLoop.Sink {
  static final int TABLETS = 6;
  static final JsonFactory JSON = new JsonFactory();
  static final Schema SCHEMA = new Schema(List.of(
      column("tenant", Type.INT32, true), column("event_time", Type.UNIXTIME_MICROS, true), column("event_id", Type.INT64, true),
      column("user_id", Type.STRING, false), column("session", Type.STRING, false), column("event_name", Type.STRING, false),
      column("url", Type.STRING, false), column("country", Type.STRING, false), column("duration_ms", Type.INT64, false),
      column("value", Type.DOUBLE, false), column("ok", Type.BOOL, false)));

  private final KuduSession session;
  private final KuduTable table;

  KafkaToKudu(KuduSession session, KuduTable table) {
    this.session = session;
    this.table = table;
    session.setFlushMode(FlushMode.MANUAL_FLUSH);
    session.setMutationBufferSpace(2 * KafkaLoop.BATCH_ROWS);
  }

  public static void main(String[] args) {
    KafkaLoop.exitAfter(() -> run(new KafkaLoop(args), args[5], Integer.parseInt(args[6]), args[7]));
  }

  static long run(KafkaLoop loop, String master, int replicas, String version) throws Exception {
    KuduClient kudu = new KuduClient.KuduClientBuilder(master).defaultOperationTimeoutMs(120_000).build();
    while (kudu.listTabletServers().getTabletServersCount() < replicas) {
      Thread.sleep(100);
    }
    KuduTable table = kudu.createTable("events", SCHEMA,
        new CreateTableOptions().setNumReplicas(replicas).addHashPartitions(List.of("event_id"), TABLETS));
    count(kudu, table); // waits for the leaders
    KafkaLoop.step("ready " + version);
    loop.copy(() -> new KafkaToKudu(kudu.newSession(), table));
    KafkaLoop.step("readable");
    KafkaLoop.step("flushed"); // by the caller, since the client cannot
    return count(kudu, table);
  }

  @Override
  public void add(byte[] event) throws IOException {
    Upsert upsert = table.newUpsert();
    decode(event, upsert.getRow());
    session.apply(upsert);
  }

  @Override
  public void flush() throws IOException {
    for (OperationResponse response : session.flush()) {
      if (response.hasRowError()) {
        throw new IOException(response.getRowError().toString());
      }
    }
  }

  static void decode(byte[] value, PartialRow row) throws IOException {
    try (JsonParser parser = JSON.createParser(value)) {
      parser.nextToken();
      while (parser.nextToken() == JsonToken.FIELD_NAME) {
        int index = SCHEMA.getColumnIndex(parser.currentName());
        parser.nextToken();
        switch (SCHEMA.getColumnByIndex(index).getType()) {
          case INT32 -> row.addInt(index, parser.getIntValue());
          case INT64, UNIXTIME_MICROS -> row.addLong(index, parser.getLongValue());
          case DOUBLE -> row.addDouble(index, parser.getDoubleValue());
          case BOOL -> row.addBoolean(index, parser.getBooleanValue());
          default -> row.addString(index, parser.getText());
        }
      }
    }
  }

  static long count(KuduClient kudu, KuduTable table) throws IOException {
    KuduScanner scanner = kudu.newScannerBuilder(table).setProjectedColumnNames(List.of()).build();
    long rows = 0;
    while (scanner.hasMoreRows()) {
      rows += scanner.nextRows().getNumRows();
    }
    return rows;
  }

  static ColumnSchema column(String name, Type type, boolean key) {
    return new ColumnSchema.ColumnSchemaBuilder(name, type).key(key).build();
  }
}
