// Prints what JDBC's DatabaseMetaData reports. The arguments are a URL and a user.

import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Types;
import java.util.List;

public class Metadata {
  public static void main(String[] args) throws SQLException {
    try (Connection connection = DriverManager.getConnection(args[0], args[1], "")) {
      DatabaseMetaData meta = connection.getMetaData();
      System.out.println(connection.getCatalog() + " " + connection.getSchema() + " " + meta.getDatabaseMajorVersion());
      System.out.println(meta.getMaxColumnsInIndex() + " " + meta.getMaxTableNameLength() + " " + meta.getDefaultTransactionIsolation());
      System.out.println("keywords " + meta.getSQLKeywords().contains("ilike"));
      print("catalog", meta.getCatalogs());
      print("schema", meta.getSchemas());
      print("table", meta.getTables(null, null, "%", new String[] {"TABLE", "VIEW"}));
      print("escaped", meta.getTables("nyala", "main", "pg\\_e%", null));
      print("column", meta.getColumns(null, "main", "%", "%"));
      print("key", meta.getPrimaryKeys(null, "main", "events"));
      print("index", meta.getIndexInfo(null, "main", "events", false, true), "CARDINALITY", "PAGES");
      print("identifier", meta.getBestRowIdentifier(null, "main", "events", DatabaseMetaData.bestRowSession, false));
      print("imported", meta.getImportedKeys(null, "main", "events"));
      print("exported", meta.getExportedKeys(null, "main", "events"));
      print("privilege", meta.getTablePrivileges(null, "main", "events"));
      print("column privilege", meta.getColumnPrivileges(null, "main", "events", "url"));
      print("function", meta.getFunctions(null, "main", "%"));
      print("procedure", meta.getProcedures(null, "main", "%"));
      print("domain", meta.getUDTs(null, "main", "%", new int[] {Types.DISTINCT}));
      try (ResultSet types = meta.getTypeInfo()) {
        while (types.next()) {
          if (types.getString("TYPE_NAME").matches("int8|numeric|timestamptz|uuid|_text")) {
            System.out.println("type " + types.getString("TYPE_NAME") + " " + types.getInt("DATA_TYPE"));
          }
        }
      }
    }
  }

  private static void print(String label, ResultSet rows, String... omitted) throws SQLException {
    try (rows) {
      while (rows.next()) {
        StringBuilder line = new StringBuilder(label);
        for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) {
          String name = rows.getMetaData().getColumnLabel(i);
          if (!List.of(omitted).contains(name)) {
            line.append(" ").append(name).append("=").append(rows.getString(i));
          }
        }
        System.out.println(line);
      }
    }
  }
}
