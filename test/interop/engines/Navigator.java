import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.HashMap;
import java.util.Map;
import java.util.StringJoiner;

/**
 * Uses JDBC as a database tool does. The argument is the URL. Each line of input is "CONNECTION VERB [ARGUMENT]", and gets one line of
 * output. A connection is opened at the first use of its name.
 */
public final class Navigator {
    private final Map<String, Connection> connections = new HashMap<>();
    private final String url;

    private Navigator(String url) {
        this.url = url;
    }

    public static void main(String[] args) throws IOException {
        Navigator navigator = new Navigator(args[0]);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = (line + " ").split(" ", 3);
            try {
                System.out.println(navigator.run(words[0], words[1], words[2].trim()));
            } catch (SQLException e) {
                System.out.println("error: " + e.getMessage().replace('\n', ' '));
            }
        }
    }

    private String run(String name, String verb, String argument) throws SQLException {
        if (!connections.containsKey(name)) {
            connections.put(name, DriverManager.getConnection(url));
        }
        Connection connection = connections.get(name);
        switch (verb) {
            case "tables":
                return join(connection.getMetaData().getTables(connection.getCatalog(), null, "%", null), "TABLE_SCHEM", "TABLE_NAME");
            case "columns":
                return join(connection.getMetaData().getColumns(connection.getCatalog(), null, argument, "%"), "COLUMN_NAME", "TYPE_NAME");
            case "keys":
                return join(connection.getMetaData().getPrimaryKeys(connection.getCatalog(), "main", argument), "COLUMN_NAME");
            case "query":
                try (Statement statement = connection.createStatement()) {
                    return statement.execute(argument) ? joinAll(statement.getResultSet()) : "";
                }
            case "autocommit":
                connection.setAutoCommit(Boolean.parseBoolean(argument));
                return "";
            case "commit":
                connection.commit();
                return "";
            case "close":
                connections.remove(name).close();
                return "";
            default:
                throw new IllegalArgumentException("unknown verb " + verb);
        }
    }

    private static String joinAll(ResultSet rows) throws SQLException {
        String[] labels = new String[rows.getMetaData().getColumnCount()];
        for (int i = 0; i < labels.length; i++) {
            labels[i] = rows.getMetaData().getColumnLabel(i + 1);
        }
        return join(rows, labels);
    }

    /** Separates values by spaces and rows by commas, and closes the result. */
    private static String join(ResultSet rows, String... labels) throws SQLException {
        try (rows) {
            StringJoiner all = new StringJoiner(", ");
            while (rows.next()) {
                StringJoiner row = new StringJoiner(" ");
                for (String label : labels) {
                    row.add(String.valueOf(rows.getObject(label)));
                }
                all.add(row.toString());
            }
            return all.toString();
        }
    }
}
