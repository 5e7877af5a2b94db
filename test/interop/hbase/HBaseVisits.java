import static org.apache.hadoop.hbase.util.Bytes.toBytes;

import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.util.Bytes;

/** The service before the migration. A row key is a salt, the user, # and the reversed time. */
record HBaseVisits(Table table) implements Visits {
  static final byte[] D = toBytes("d"), M = toBytes("m"), HITS = toBytes("hits"), TAG = toBytes("tag");

  static byte[] prefix(String user) {
    return Bytes.add(new byte[] {(byte) Math.floorMod(user.hashCode(), 4)}, toBytes(user + "#"));
  }

  static byte[] rowKey(Key key) {
    return Bytes.add(prefix(key.user()), toBytes(Long.MAX_VALUE - key.time().toEpochMilli()));
  }

  static Map<String, Object> columns(Result result) {
    byte[] key = result.getRow();
    int timeAt = key.length - Long.BYTES;
    Map<String, Object> row = new TreeMap<>();
    row.put("user_id", Bytes.toString(key, 1, timeAt - 2));
    row.put("visited_at", Instant.ofEpochMilli(Long.MAX_VALUE - Bytes.toLong(key, timeAt)));
    for (Workload.Column c : Workload.ALL) {
      byte[] value = result.getValue(c.family(), c.qualifier());
      if (value != null) {
        row.put(Bytes.toString(c.family()) + "_" + c.name(), c.read().apply(value));
      }
    }
    return row;
  }

  public Map<String, Object> get(Key key) throws IOException {
    Result result = table.get(new Get(rowKey(key)));
    return result.isEmpty() ? null : columns(result);
  }

  public List<Map<String, Object>> latest(String user, int count) throws IOException {
    List<Map<String, Object>> rows = new ArrayList<>();
    try (ResultScanner results = table.getScanner(new Scan().setRowPrefixFilter(prefix(user)).setLimit(count))) {
      results.forEach(result -> rows.add(columns(result)));
    }
    return rows;
  }

  public void setCity(Key key, String city) throws IOException {
    table.put(new Put(rowKey(key)).addColumn(D, toBytes("city"), toBytes(city)));
  }

  public void delete(Key key) throws IOException {
    table.delete(new Delete(rowKey(key)));
  }

  public long addHits(Key key, long hits) throws IOException {
    return Bytes.toLong(table.increment(new Increment(rowKey(key)).addColumn(M, HITS, hits)).getValue(M, HITS));
  }

  public boolean replaceTag(Key key, String expected, String tag) throws IOException {
    return table.checkAndMutate(ifTag(key, expected).build(new Put(rowKey(key)).addColumn(M, TAG, toBytes(tag)))).isSuccess();
  }

  public boolean deleteIfTagged(Key key, String tag) throws IOException {
    return table.checkAndMutate(ifTag(key, tag).build(new Delete(rowKey(key)))).isSuccess();
  }

  private static CheckAndMutate.Builder ifTag(Key key, String tag) {
    CheckAndMutate.Builder check = CheckAndMutate.newBuilder(rowKey(key));
    return tag == null ? check.ifNotExists(M, TAG) : check.ifEquals(M, TAG, toBytes(tag));
  }
}
