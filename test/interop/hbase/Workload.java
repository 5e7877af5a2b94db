import static org.apache.hadoop.hbase.util.Bytes.toBytes;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.Stream;
import nyala.client.NyalaClient;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hbase.thirdparty.com.google.gson.Gson;

/**
 * The application and the administrator of the table visits. Its argument is a seed. It reads one
 * command from each line of its input, and prints a line when the command is complete.
 *
 * <p>It avoids the histories that the proxy's records cannot express: two puts of a cell with one
 * timestamp, and a delete that uncovers an older version.
 */
public class Workload {
  static final TableName VISITS = TableName.valueOf("visits");
  static final byte[] D = toBytes("d"), M = toBytes("m");
  static final String[] CITIES = {"Oslo", "Nairobi", "São Paulo", "東京", "Portland", "Rome"};
  // The last third of the rows is not written once the feed runs, so only the old files have it.
  static final int ROWS = 1500, ACTIVE_ROWS = 1000, USERS = 150;
  static final Instant START = Instant.ofEpochMilli(System.currentTimeMillis());

  record Column(byte[] family, String name, Function<Random, byte[]> random, Function<byte[], Object> read) {
    byte[] qualifier() {
      return toBytes(name);
    }
  }

  static final List<Column> PLAIN = List.of(
      new Column(D, "url", r -> toBytes("/page/" + r.nextInt(2000)), Bytes::toString),
      new Column(D, "city", r -> toBytes(CITIES[r.nextInt(CITIES.length)]), Bytes::toString),
      new Column(D, "age", r -> toBytes(r.nextInt(100)), Bytes::toInt),
      new Column(M, "score", r -> toBytes(r.nextGaussian() * 100), Bytes::toDouble),
      new Column(M, "balance", r -> toBytes(r.nextLong(-1_000_000, 10_000_000_000L)), Bytes::toLong));
  static final Column HITS = new Column(M, "hits", null, Bytes::toLong);
  // It never has two live versions, so deleting the newest one uncovers none.
  static final Column TAG = new Column(M, "tag", r -> toBytes("t" + r.nextInt(9)), Bytes::toString);
  static final List<Column> ALL = Stream.concat(PLAIN.stream(), Stream.of(HITS, TAG)).toList();

  final Random random;
  final Admin admin;
  final Table table;
  final List<Long> unusedTimestamps = new ArrayList<>(); // all are after the start of the feed
  int rows = ROWS;

  Workload(long seed, Connection connection) throws IOException {
    random = new Random(seed);
    admin = connection.getAdmin();
    table = connection.getTable(VISITS);
  }

  public static void main(String[] args) throws Exception {
    try (Connection connection = ConnectionFactory.createConnection()) {
      Workload w = new Workload(Long.parseLong(args[0]), connection);
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
      for (String line; (line = input.readLine()) != null; System.out.println("done")) {
        String[] words = line.split(" ", 2);
        switch (words[0]) {
          case "create" -> w.create();
          case "replicate" -> w.replicate();
          case "await-peer" -> w.awaitPeer();
          case "write" -> w.write(Integer.parseInt(words[1]));
          case "mark" -> w.table.put(new Put(HBaseVisits.rowKey(new Visits.Key("marker", START))).addColumn(D, toBytes("url"),
              toBytes("/")));
          case "scan" -> w.scan(words[1]);
          case "compare-reads" -> w.compare(words[1], false);
          case "compare-writes" -> w.compare(words[1], true);
          default -> throw new IllegalArgumentException(line);
        }
      }
    }
  }

  void create() throws IOException {
    admin.createTable(TableDescriptorBuilder.newBuilder(VISITS)
        .setColumnFamilies(List.of(ColumnFamilyDescriptorBuilder.of(D), ColumnFamilyDescriptorBuilder.of(M))).build(),
        new byte[][] {{2}});
  }

  /** Does what the guide's alter command does in HBase's shell. */
  void replicate() throws IOException {
    admin.modifyTable(TableDescriptorBuilder.newBuilder(admin.getDescriptor(VISITS)).setReplicationScope(1).build());
  }

  void awaitPeer() throws Exception {
    while (admin.listReplicationPeers().isEmpty()) {
      Thread.sleep(200);
    }
    rows = ACTIVE_ROWS;
    unusedTimestamps.clear();
  }

  void write(int count) throws Exception {
    for (int i = 0; i < count; i++) {
      if (random.nextInt(8) == 0) {
        unusedTimestamps.add(nextMillisecond());
      }
      nextMillisecond();
      mutate(HBaseVisits.rowKey(key(random.nextInt(rows))));
    }
  }

  /** Each user's visits are spread over four days. */
  static Visits.Key key(int id) {
    return new Visits.Key("user" + id % USERS, START.minus(Duration.ofMillis(230_003L * id)));
  }

  void compare(String node, boolean writes) throws Exception {
    try (NyalaClient client = NyalaClient.builder(node).build()) {
      new Comparison(new HBaseVisits(table), new NyalaVisits(client.table("visits")), random).run(writes);
    }
  }

  static long nextMillisecond() throws InterruptedException {
    long was = System.currentTimeMillis(), now;
    while ((now = System.currentTimeMillis()) == was) {
      Thread.sleep(1);
    }
    return now;
  }

  void mutate(byte[] row) throws IOException {
    Column c = PLAIN.get(random.nextInt(PLAIN.size()));
    int kind = random.nextInt(100);
    if (kind < 55) {
      long timestamp = timestamp();
      Put put = new Put(row);
      for (Column other : PLAIN) {
        if (other == c || random.nextInt(3) == 0) {
          put.addColumn(other.family, other.qualifier(), timestamp, other.random.apply(random));
        }
      }
      table.put(put);
    } else if (kind < 70) {
      table.increment(new Increment(row).addColumn(M, HITS.qualifier(), 1 + random.nextInt(5)));
    } else if (kind < 80) {
      Put put = new Put(row).addColumn(M, TAG.qualifier(), TAG.random.apply(random));
      if (!table.checkAndMutate(CheckAndMutate.newBuilder(row).ifNotExists(M, TAG.qualifier()).build(put)).isSuccess()) {
        table.delete(new Delete(row).addColumn(M, TAG.qualifier())); // the marker has the put's timestamp
      }
    } else if (kind < 88) {
      table.delete(new Delete(row).addColumns(c.family, c.qualifier(), timestamp()));
    } else if (kind < 94) {
      table.delete(new Delete(row).addFamily(c.family, timestamp()));
    } else {
      table.delete(new Delete(row, timestamp()));
    }
  }

  /** Usually lets the server choose the timestamp, and sometimes returns an older one. */
  long timestamp() {
    if (random.nextInt(6) > 0 || unusedTimestamps.isEmpty()) {
      return Long.MAX_VALUE;
    }
    return unusedTimestamps.remove(random.nextInt(unusedTimestamps.size()));
  }

  /** Writes each row as a line of JSON, without the cells that it lacks. */
  void scan(String file) throws IOException {
    Gson gson = new Gson();
    try (PrintWriter out = new PrintWriter(file, StandardCharsets.UTF_8); ResultScanner results = table.getScanner(new Scan())) {
      for (Result result : results) {
        Map<String, Object> row = HBaseVisits.columns(result);
        row.put("visited_at", row.get("visited_at").toString());
        out.println(gson.toJson(row));
      }
    }
  }
}
