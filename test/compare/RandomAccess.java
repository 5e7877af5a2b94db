// The operations of random.go on a Kudu table. It prints "rate NAME: OPERATIONS_PER_SECOND" for each.
// Usage: java RandomAccess.java MASTER load|measure ROWS SECONDS

import static org.apache.kudu.client.KuduPredicate.newComparisonPredicate;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.LongStream;
import org.apache.kudu.ColumnSchema;
import org.apache.kudu.ColumnSchema.ColumnSchemaBuilder;
import org.apache.kudu.Schema;
import org.apache.kudu.Type;
import org.apache.kudu.client.CreateTableOptions;
import org.apache.kudu.client.KuduClient;
import org.apache.kudu.client.KuduException;
import org.apache.kudu.client.KuduPredicate;
import org.apache.kudu.client.KuduPredicate.ComparisonOp;
import org.apache.kudu.client.KuduScanner;
import org.apache.kudu.client.KuduSession;
import org.apache.kudu.client.KuduTable;
import org.apache.kudu.client.OperationResponse;
import org.apache.kudu.client.SessionConfiguration.FlushMode;
import org.apache.kudu.client.Upsert;

public class RandomAccess {
  static final long WARM_UP_NANOS = 4_000_000_000L; // for the JIT compiler
  static final ColumnSchema ID = new ColumnSchemaBuilder("id", Type.INT64).key(true).build();
  static final ColumnSchema USER = new ColumnSchemaBuilder("user", Type.INT64).build();
  static KuduClient client;
  static KuduTable table;
  static long rows;
  static long seconds;

  interface Operation {
    void run(KuduSession session, long id) throws KuduException;
  }

  public static void main(String[] args) {
    try {
      client = new KuduClient.KuduClientBuilder(args[0]).build();
      rows = Long.parseLong(args[2]);
      seconds = Long.parseLong(args[3]);
      if (args[1].equals("load")) {
        load();
      } else {
        measureAll();
      }
      System.exit(0);
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1); // the client's threads would keep the process alive
    }
  }

  static void load() throws Exception {
    Schema schema = new Schema(List.of(ID, USER, new ColumnSchemaBuilder("name", Type.STRING).build(),
        new ColumnSchemaBuilder("url", Type.STRING).build(), new ColumnSchemaBuilder("value", Type.DOUBLE).build()));
    while (client.listTabletServers().getTabletServersCount() < 3) {
      Thread.sleep(100);
    }
    table = client.createTable("t", schema, new CreateTableOptions().setNumReplicas(3).addHashPartitions(List.of("id"), 4));
    KuduSession session = client.newSession();
    session.setFlushMode(FlushMode.AUTO_FLUSH_BACKGROUND);
    session.setMutationBufferSpace(20_000);
    for (long id = 0; id < rows; id++) {
      put(session, id);
    }
    session.flush();
    if (session.countPendingErrors() > 0) {
      throw new IllegalStateException(session.getPendingErrors().getRowErrors()[0].toString());
    }
  }

  static void measureAll() throws Exception {
    table = client.openTable("t");
    Operation get = (session, id) -> scan(1, newComparisonPredicate(ID, ComparisonOp.EQUAL, id));
    measure("get, 16 clients", 16, get);
    measure("get, 1 client", 1, get);
    measure("100 keys", 1, (session, id) -> scan(100,
        KuduPredicate.newInListPredicate(ID, LongStream.range(0, 100).map(i -> (id + i * (rows / 100)) % rows).boxed().toList())));
    measure("50 rows by key range", 1, (session, id) -> scan(50, newComparisonPredicate(ID, ComparisonOp.GREATER_EQUAL, id),
        newComparisonPredicate(ID, ComparisonOp.LESS, id + 50)));
    measure("10 rows by another column", 1, (session, id) -> scan(10, newComparisonPredicate(USER, ComparisonOp.EQUAL, id / 10)));
    measure("put, 16 clients", 16, RandomAccess::put);
    measure("put, 1 client", 1, RandomAccess::put);
  }

  static void measure(String name, int clients, Operation operation) throws Exception {
    long begin = System.nanoTime() + WARM_UP_NANOS;
    Callable<Long> loop = () -> {
      KuduSession session = client.newSession();
      long count = 0;
      for (long now = System.nanoTime(); now - begin < seconds * 1_000_000_000L; now = System.nanoTime()) {
        operation.run(session, ThreadLocalRandom.current().nextLong(rows - 50));
        count += now > begin ? 1 : 0;
      }
      return count;
    };
    double total = 0;
    for (Future<Long> count : Executors.newFixedThreadPool(clients).invokeAll(new ArrayList<>(Collections.nCopies(clients, loop)))) {
      total += count.get();
    }
    System.out.println("rate " + name + ": " + total / seconds);
  }

  static void put(KuduSession session, long id) throws KuduException {
    Upsert upsert = table.newUpsert();
    upsert.getRow().addLong("id", id);
    upsert.getRow().addLong("user", id * 7919 % (rows / 10));
    upsert.getRow().addString("name", "page_" + id % 20);
    upsert.getRow().addString("url", "https://shop.example/p/" + id * 31 % 50_000);
    upsert.getRow().addDouble("value", id % 9973 / 4.0);
    OperationResponse response = session.apply(upsert);
    if (response != null && response.hasRowError()) {
      throw new IllegalStateException(response.getRowError().toString());
    }
  }

  static void scan(int want, KuduPredicate... predicates) throws KuduException {
    KuduScanner.KuduScannerBuilder builder = client.newScannerBuilder(table);
    for (KuduPredicate predicate : predicates) {
      builder.addPredicate(predicate);
    }
    int got = 0;
    for (KuduScanner scanner = builder.build(); scanner.hasMoreRows(); ) {
      got += scanner.nextRows().getNumRows();
    }
    if (got != want) {
      throw new IllegalStateException("got " + got + " rows, want " + want);
    }
  }
}
