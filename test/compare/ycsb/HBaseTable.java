import java.io.IOException;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.ResultScanner;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.filter.FirstKeyOnlyFilter;
import org.apache.hadoop.hbase.util.Bytes;

/** Does what YCSB leaves to HBase's shell. Its arguments are create, flush or count, and a table. */
public class HBaseTable {
  static final byte[] FAMILY = Bytes.toBytes("f");

  /** Four regions of about equal size. A key is "user" and a random positive long. */
  private static final String[] SPLITS = {"user305", "user51", "user715"};

  public static void main(String[] args) throws IOException {
    TableName name = TableName.valueOf(args[1]);
    try (Connection connection = ConnectionFactory.createConnection(); Admin admin = connection.getAdmin()) {
      switch (args[0]) {
        case "create" -> create(admin, name);
        case "flush" -> admin.flush(name);
        case "count" -> System.out.println(count(connection, name));
        default -> throw new IllegalArgumentException("unknown command " + args[0]);
      }
    }
  }

  private static void create(Admin admin, TableName name) throws IOException {
    var table = TableDescriptorBuilder.newBuilder(name).setColumnFamily(ColumnFamilyDescriptorBuilder.of(FAMILY));
    admin.createTable(table.build(), Bytes.toByteArrays(SPLITS));
  }

  static long count(Connection connection, TableName name) throws IOException {
    long count = 0;
    Scan keys = new Scan().setFilter(new FirstKeyOnlyFilter()).setCacheBlocks(false);
    try (Table table = connection.getTable(name); ResultScanner rows = table.getScanner(keys)) {
      while (rows.next() != null) {
        count++;
      }
    }
    return count;
  }
}
