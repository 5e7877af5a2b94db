import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.Vector;
import nyala.client.NyalaClient;
import nyala.client.NyalaException;
import nyala.client.Op;
import nyala.client.Query;
import nyala.client.Row;
import nyala.client.Scan;
import nyala.client.Table;
import nyala.client.WriteOptions;
import site.ycsb.ByteIterator;
import site.ycsb.DB;
import site.ycsb.DBException;
import site.ycsb.Status;
import site.ycsb.StringByteIterator;

/**
 * YCSB's binding for Nyala. YCSB creates one for each thread, and they share a client. Reads return all
 * fields, as the core workloads request. The property nyala.server is a node's address, and inserts are
 * held back until there are batchrows of them.
 */
public class NyalaBinding extends DB {
  private static final String KEY = "id";
  private static final int COLUMNS = 11;
  private static NyalaClient client;

  private final List<Row> inserts = new ArrayList<>();
  private Table table;
  private int batchRows;

  @Override
  public void init() {
    batchRows = Integer.parseInt(getProperties().getProperty("batchrows", "1"));
    table = client(getProperties().getProperty("nyala.server")).table(getProperties().getProperty("table"));
  }

  @Override
  public void cleanup() throws DBException {
    if (!inserts.isEmpty() && !sendInserts().isOk()) {
      throw new DBException("the last inserts have failed");
    }
  }

  @Override
  public Status read(String name, String key, Set<String> fields, Map<String, ByteIterator> result) {
    try {
      Row row = table.get(Map.of(KEY, key));
      return row != null && key.equals(row.get(KEY)) ? copy(row, result) : Status.NOT_FOUND;
    } catch (NyalaException e) {
      return failed(e);
    }
  }

  @Override
  public Status scan(String name, String first, int limit, Set<String> fields, Vector<HashMap<String, ByteIterator>> results) {
    try (Scan scan = table.scan(new Query().where(KEY + " >= ?", first).order(Query.Order.KEY).limit(limit))) {
      for (Row row : scan) {
        results.add(new HashMap<>());
        if (!copy(row, results.lastElement()).isOk()) {
          return Status.UNEXPECTED_STATE;
        }
      }
      boolean found = !results.isEmpty() && results.get(0).get(KEY).toString().equals(first); // scans start at stored keys
      return found ? Status.OK : Status.NOT_FOUND;
    } catch (NyalaException e) {
      return failed(e);
    }
  }

  @Override
  public Status update(String name, String key, Map<String, ByteIterator> values) {
    return put(List.of(row(key, values)), Op.MERGE);
  }

  @Override
  public Status insert(String name, String key, Map<String, ByteIterator> values) {
    inserts.add(row(key, values));
    return inserts.size() < batchRows ? Status.OK : sendInserts();
  }

  @Override
  public Status delete(String name, String key) {
    return Status.NOT_IMPLEMENTED; // no core workload deletes
  }

  /** Returns a client with one long attempt, because retries would hide failures. */
  private static synchronized NyalaClient client(String server) {
    if (client == null) {
      client = NyalaClient.builder(server).attempts(1).timeout(Duration.ofMinutes(2)).build();
    }
    return client;
  }

  private Status sendInserts() {
    Status status = put(inserts, Op.UPSERT);
    inserts.clear();
    return status;
  }

  private Status put(List<Row> rows, Op op) {
    try {
      table.put(rows, new WriteOptions().op(op));
      return Status.OK;
    } catch (NyalaException e) {
      return failed(e);
    }
  }

  private static Row row(String key, Map<String, ByteIterator> values) {
    Row row = new Row().with(KEY, key);
    values.forEach((column, value) -> row.put(column, new String(value.toArray(), StandardCharsets.UTF_8)));
    return row;
  }

  /** Copies a row. An incomplete one is an error. */
  private static Status copy(Row row, Map<String, ByteIterator> result) {
    row.forEach((column, value) -> result.put(column, new StringByteIterator((String) value)));
    return row.size() == COLUMNS && !row.containsValue(null) ? Status.OK : Status.UNEXPECTED_STATE;
  }

  private static Status failed(NyalaException e) {
    System.err.println(e);
    return Status.ERROR;
  }
}
