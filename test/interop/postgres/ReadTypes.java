import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.StringJoiner;

/** Prints the table everything as types_test.go expects, through a cursor, and finds each value again as a parameter. */
public final class ReadTypes {
    private ReadTypes() {
    }

    public static void main(String[] args) throws SQLException {
        try (Connection connection = DriverManager.getConnection(args[0])) {
            connection.setAutoCommit(false);
            PreparedStatement all = connection.prepareStatement("select * from everything order by id");
            all.setFetchSize(2);
            ResultSet rows = all.executeQuery();
            while (rows.next()) {
                StringJoiner line = new StringJoiner(",");
                for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) {
                    String type = rows.getMetaData().getColumnTypeName(i);
                    Object value = switch (type) {
                        case "date" -> rows.getObject(i, LocalDate.class);
                        case "timestamptz" -> rows.getObject(i, OffsetDateTime.class);
                        default -> rows.getObject(i);
                    };
                    line.add(value == null ? "null" : HexFormat.of().formatHex(text(value).getBytes(StandardCharsets.UTF_8)));
                    if (value != null && !type.equals("json")) {
                        find(connection, rows.getLong("id"), rows.getMetaData().getColumnName(i), value);
                    }
                }
                System.out.println(line);
            }
        }
    }

    private static String text(Object value) {
        if (value instanceof OffsetDateTime time) {
            return DateTimeFormatter.ISO_INSTANT.format(time);
        }
        return value instanceof byte[] bytes ? "\\x" + HexFormat.of().formatHex(bytes) : value.toString();
    }

    private static void find(Connection connection, long id, String column, Object value) throws SQLException {
        try (PreparedStatement query = connection.prepareStatement("select 1 from everything where " + column + " = ? and id = ?")) {
            query.setObject(1, value);
            query.setLong(2, id);
            if (!query.executeQuery().next()) {
                throw new SQLException("no row with " + column + " = " + value);
            }
        }
    }
}
