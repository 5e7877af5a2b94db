import java.math.BigDecimal;
import java.sql.*;
import java.time.Instant;
import java.util.HexFormat;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.CellUtil;
import org.apache.phoenix.util.PhoenixRuntime;

/**
 * Prints phoenix.txt: what Phoenix would send to HBase. It needs no server, only
 * org.apache.phoenix:phoenix-client-embedded-hbase-2.4:5.1.3 and log4j on its class path.
 *
 * <p>A line has a type, a value, its cell, and two salted row keys that have the value twice:
 * ascending and then descending, and the reverse.
 */
public class PhoenixRows {
  static final String TIMES = " 2026-03-01T12:00:00.123Z 1969-12-31T23:59:59.999Z";
  static final String[] SAMPLES = {
    "TINYINT -128 0 127", "SMALLINT -2 300", "INTEGER -2147483648 3", "BIGINT -1 9223372036854775807", "BOOLEAN true false",
    "FLOAT 0 12.5 -12.5 -0.1", "DOUBLE 0 12.5 -12.5 1e300", "VARCHAR a Zürich", "CHAR(3) abc a", "DATE" + TIMES, "TIME" + TIMES,
    "TIMESTAMP 2026-03-01T12:00:00.123456Z 1969-12-31T23:59:59.000001Z",
    "DECIMAL(38,5) 0 1 -1 100 12.5 -12.5 0.00001 -0.001 10000.01 -" + "9".repeat(33) + ".99999 " + "1".repeat(33) + ".12345",
    "UNSIGNED_INT 7", "UNSIGNED_LONG 7", "UNSIGNED_DOUBLE 12.5", "UNSIGNED_DATE 2026-03-01T12:00:00.123Z",
    "UNSIGNED_TIMESTAMP 2026-03-01T12:00:00.123456Z",
  };
  static int tables;

  public static void main(String[] args) throws Exception {
    try (Connection c = DriverManager.getConnection("jdbc:phoenix:none")) {
      for (String sample : SAMPLES) {
        String[] words = sample.split(" ");
        for (int i = 1; i < words.length; i++) {
          Cell first = upsert(c, words[0], words[i], "a, b desc"), second = upsert(c, words[0], words[i], "a desc, b");
          HexFormat hex = HexFormat.of();
          System.out.println(String.join(" ", words[0], words[i], hex.formatHex(CellUtil.cloneValue(first)),
              hex.formatHex(CellUtil.cloneRow(first)), hex.formatHex(CellUtil.cloneRow(second))));
        }
      }
    }
  }

  static Cell upsert(Connection c, String type, String text, String key) throws SQLException {
    String table = "t" + tables++;
    c.createStatement().execute(
        "create table %s (a %s not null, b %<s not null, v %<s constraint k primary key (%s)) salt_buckets=7".formatted(table, type, key));
    PreparedStatement upsert = c.prepareStatement("upsert into " + table + " values (?, ?, ?)");
    for (int i = 1; i <= 3; i++) {
      upsert.setObject(i, parse(type.replace("UNSIGNED_", ""), text));
    }
    upsert.execute();
    Cell cell = PhoenixRuntime.getUncommittedDataIterator(c).next().getSecond().stream()
        .filter(each -> CellUtil.matchingQualifier(each, new byte[] {(byte) 0x80, 0x0b})).findFirst().orElseThrow();
    c.rollback();
    return cell;
  }

  static Object parse(String type, String text) {
    return switch (type) {
      case "BOOLEAN" -> Boolean.valueOf(text);
      case "FLOAT" -> Float.valueOf(text);
      case "DOUBLE" -> Double.valueOf(text);
      case "VARCHAR", "CHAR(3)" -> text;
      case "DATE", "TIME" -> new Date(Instant.parse(text).toEpochMilli());
      case "TIMESTAMP" -> Timestamp.from(Instant.parse(text));
      default -> new BigDecimal(text);
    };
  }
}
