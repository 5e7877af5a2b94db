import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.Vector;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Result;
import org.apache.hadoop.hbase.client.ResultScanner;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.util.Bytes;
import site.ycsb.ByteArrayByteIterator;
import site.ycsb.ByteIterator;
import site.ycsb.DB;
import site.ycsb.DBException;
import site.ycsb.Status;

/** YCSB's binding for the HBase of hbase-site.xml. It behaves like NyalaBinding. */
public class HBaseBinding extends DB {
  /** All threads share it, as HBase recommends. It ends with the process. */
  private static Connection connection;

  private final List<Put> inserts = new ArrayList<>();
  private Table table;
  private int batchRows;

  /** Connects, which takes seconds. YCSB calls this before it starts its clock, and init afterwards. */
  @Override
  public void setProperties(Properties properties) {
    super.setProperties(properties);
    batchRows = Integer.parseInt(properties.getProperty("batchrows", "1"));
    try {
      table = sharedConnection().getTable(TableName.valueOf(properties.getProperty("table")));
      table.getRegionLocator().getAllRegionLocations();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void cleanup() throws DBException {
    try {
      sendInserts();
      table.close();
    } catch (IOException e) {
      throw new DBException(e);
    }
  }

  @Override
  public Status read(String name, String key, Set<String> fields, Map<String, ByteIterator> row) {
    try {
      Result result = table.get(new Get(Bytes.toBytes(key)));
      if (result.isEmpty()) {
        return Status.NOT_FOUND;
      }
      readRow(result, row);
      return Status.OK;
    } catch (IOException e) {
      return failed(e);
    }
  }

  @Override
  public Status scan(String name, String first, int limit, Set<String> fields, Vector<HashMap<String, ByteIterator>> rows) {
    Scan range = new Scan().withStartRow(Bytes.toBytes(first)).setLimit(limit);
    try (ResultScanner results = table.getScanner(range)) {
      for (Result result : results.next(limit)) {
        rows.add(new HashMap<>());
        readRow(result, rows.lastElement());
      }
      return rows.isEmpty() ? Status.NOT_FOUND : Status.OK;
    } catch (IOException e) {
      return failed(e);
    }
  }

  @Override
  public Status update(String name, String key, Map<String, ByteIterator> values) {
    try {
      table.put(putOf(key, values));
      return Status.OK;
    } catch (IOException e) {
      return failed(e);
    }
  }

  @Override
  public Status insert(String name, String key, Map<String, ByteIterator> values) {
    try {
      inserts.add(putOf(key, values));
      if (inserts.size() >= batchRows) {
        sendInserts();
      }
      return Status.OK;
    } catch (IOException e) {
      return failed(e);
    }
  }

  @Override
  public Status delete(String name, String key) {
    return Status.NOT_IMPLEMENTED; // no core workload deletes
  }

  private static synchronized Connection sharedConnection() throws IOException {
    if (connection == null) {
      connection = ConnectionFactory.createConnection();
    }
    return connection;
  }

  private void sendInserts() throws IOException {
    if (!inserts.isEmpty()) {
      table.put(inserts);
      inserts.clear();
    }
  }

  private static Put putOf(String key, Map<String, ByteIterator> values) {
    Put put = new Put(Bytes.toBytes(key));
    for (var field : values.entrySet()) {
      put.addColumn(HBaseTable.FAMILY, Bytes.toBytes(field.getKey()), field.getValue().toArray());
    }
    return put;
  }

  private static void readRow(Result result, Map<String, ByteIterator> row) {
    for (Cell cell : result.rawCells()) {
      String field = Bytes.toString(cell.getQualifierArray(), cell.getQualifierOffset(), cell.getQualifierLength());
      row.put(field, new ByteArrayByteIterator(cell.getValueArray(), cell.getValueOffset(), cell.getValueLength()));
    }
  }

  private static Status failed(IOException e) {
    System.err.println(e);
    return Status.ERROR;
  }
}
