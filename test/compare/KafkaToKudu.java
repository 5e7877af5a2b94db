// Reads a topic of reference events into a Kudu table. doc.go describes the protocol.
// Usage: java KafkaToKudu.java MASTER BROKER TOPIC GROUP PARTITIONS THREADS REPLICAS VERSION

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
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

public class KafkaToKudu {
  static final int BATCH_ROWS = 20_000;
  static final int TABLETS = 6;
  static final JsonFactory JSON = new JsonFactory();
  static final Schema SCHEMA = new Schema(List.of(
      column("tenant", Type.INT32, true), column("event_time", Type.UNIXTIME_MICROS, true), column("event_id", Type.INT64, true),
      column("user_id", Type.STRING, false), column("session", Type.STRING, false), column("event_name", Type.STRING, false),
      column("url", Type.STRING, false), column("country", Type.STRING, false), column("duration_ms", Type.INT64, false),
      column("value", Type.DOUBLE, false), column("ok", Type.BOOL, false)));

  public static void main(String[] args) {
    try {
      run(args[0], args[1], args[2], args[3], Integer.parseInt(args[4]), Integer.parseInt(args[5]), Integer.parseInt(args[6]), args[7]);
      System.exit(0);
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1); // the clients' threads would keep the process alive
    }
  }

  static void run(String master, String broker, String topic, String group, int partitions, int threads, int replicas, String version)
      throws Exception {
    KuduClient kudu = new KuduClient.KuduClientBuilder(master).defaultOperationTimeoutMs(120_000).build();
    while (kudu.listTabletServers().getTabletServersCount() < replicas) {
      Thread.sleep(100);
    }
    KuduTable table = kudu.createTable("events", SCHEMA,
        new CreateTableOptions().setNumReplicas(replicas).addHashPartitions(List.of("event_id"), TABLETS));
    count(kudu, table); // waits for the leaders
    step("ready " + version);

    CompletionService<Void> workers = new ExecutorCompletionService<>(Executors.newFixedThreadPool(threads));
    for (int i = 0; i < threads; i++) {
      List<TopicPartition> share = new ArrayList<>();
      for (int partition = i; partition < partitions; partition += threads) {
        share.add(new TopicPartition(topic, partition));
      }
      workers.submit(() -> copy(broker, group, share, kudu.newSession(), table));
    }
    for (int i = 0; i < threads; i++) {
      workers.take().get();
    }
    step("readable");

    System.out.println("rows " + count(kudu, table));
  }

  /** Upserts the partitions up to their ends. Offsets are committed only after Kudu has acknowledged their rows. */
  static Void copy(String broker, String group, List<TopicPartition> share, KuduSession session, KuduTable table) throws IOException {
    Map<String, Object> settings = Map.of("bootstrap.servers", broker, "group.id", group, "enable.auto.commit", false,
        "auto.offset.reset", "earliest", "max.poll.records", BATCH_ROWS / 2, "max.partition.fetch.bytes", 4 << 20);
    KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    consumer.assign(share);
    session.setFlushMode(FlushMode.MANUAL_FLUSH);
    session.setMutationBufferSpace(2 * BATCH_ROWS);
    long left = consumer.endOffsets(share).values().stream().mapToLong(Long::longValue).sum();
    while (left > 0) {
      for (int rows = 0; rows < BATCH_ROWS && left > 0; ) {
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) {
          Upsert upsert = table.newUpsert();
          decode(record.value(), upsert.getRow());
          session.apply(upsert);
          rows++;
          left--;
        }
      }
      for (OperationResponse response : session.flush()) {
        if (response.hasRowError()) {
          throw new IOException(response.getRowError().toString());
        }
      }
      consumer.commitAsync();
    }
    return null;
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

  /** Reports a step, and waits for permission to continue. */
  static void step(String line) throws IOException {
    System.out.println(line);
    System.in.read();
  }

  static ColumnSchema column(String name, Type type, boolean key) {
    return new ColumnSchema.ColumnSchemaBuilder(name, type).key(key).build();
  }
}
