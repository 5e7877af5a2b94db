import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.avro.io.BinaryEncoder;
import org.apache.avro.io.EncoderFactory;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.CellUtil;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.replication.BaseReplicationEndpoint;
import org.apache.hadoop.hbase.replication.ReplicationPeerConfig;
import org.apache.hadoop.hbase.wal.WAL;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Replaces the Kafka proxy where its source is not available. It is a replication endpoint that
 * runs in the region server, and writes the proxy's records to the topic that has the table's name.
 * Its main method takes the proxy's arguments, and adds the peer.
 */
public class Feed extends BaseReplicationEndpoint {
  private final UUID id = UUID.randomUUID();
  private KafkaProducer<byte[], byte[]> producer;

  public static void main(String[] arguments) throws IOException {
    List<String> args = List.of(arguments);
    try (Connection connection = ConnectionFactory.createConnection()) {
      connection.getAdmin().addReplicationPeer(args.get(args.indexOf("-p") + 1), ReplicationPeerConfig.newBuilder()
          .setReplicationEndpointImpl("Feed").setClusterKey("").putConfiguration("brokers", args.get(args.indexOf("-b") + 1)).build());
    }
  }

  @Override
  public boolean replicate(ReplicateContext batch) {
    try {
      List<Future<?>> sent = new ArrayList<>();
      for (WAL.Entry entry : batch.getEntries()) {
        for (Cell cell : entry.getEdit().getCells()) {
          var table = entry.getKey().getTableName();
          // The proxy's key is the same expression. Here it is the entire cell, so a row is in many partitions.
          sent.add(producer.send(new ProducerRecord<>(table.getNameAsString(), cell.getRowArray(), encode(table.toBytes(), cell))));
        }
      }
      for (Future<?> record : sent) {
        record.get();
      }
      return true;
    } catch (IOException | InterruptedException | ExecutionException e) {
      throw new IllegalStateException(e); // HBase logs it, and sends the batch again
    }
  }

  private static byte[] encode(byte[] table, Cell cell) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    BinaryEncoder avro = EncoderFactory.get().directBinaryEncoder(out, null);
    avro.writeBytes(CellUtil.cloneRow(cell));
    avro.writeLong(cell.getTimestamp());
    avro.writeBoolean(CellUtil.isDelete(cell));
    avro.writeBytes(CellUtil.cloneValue(cell));
    avro.writeBytes(CellUtil.cloneQualifier(cell));
    avro.writeBytes(CellUtil.cloneFamily(cell));
    avro.writeBytes(table);
    return out.toByteArray();
  }

  @Override
  protected void doStart() {
    producer = new KafkaProducer<>(Map.of("bootstrap.servers", ctx.getPeerConfig().getConfiguration().get("brokers")),
        new ByteArraySerializer(), new ByteArraySerializer());
    notifyStarted();
  }

  @Override
  protected void doStop() {
    producer.close();
    notifyStopped();
  }

  @Override
  public void start() {
    startAsync();
  }

  @Override
  public void stop() {
    stopAsync();
  }

  @Override
  public UUID getPeerUUID() {
    return id;
  }
}
