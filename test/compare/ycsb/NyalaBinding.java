import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.Vector;
import site.ycsb.ByteIterator;
import site.ycsb.DB;
import site.ycsb.DBException;
import site.ycsb.Status;
import site.ycsb.StringByteIterator;

/**
 * YCSB's binding for Nyala. YCSB creates one for each thread. Reads return all fields, as the core
 * workloads request. The property nyala.server is a node's address, and inserts are held back until
 * there are batchrows of them.
 */
public class NyalaBinding extends DB {
  private static final JsonFactory JSON = new JsonFactory();
  private static final String KEY = "id";
  private static final int COLUMNS = 11;

  private final ByteArrayOutputStream inserts = new ByteArrayOutputStream();
  private TableConnection connection;
  private int insertedRows;
  private int batchRows;

  @Override
  public void init() throws DBException {
    batchRows = Integer.parseInt(getProperties().getProperty("batchrows", "1"));
    try {
      connection = new TableConnection(getProperties().getProperty("nyala.server"), getProperties().getProperty("table"));
    } catch (IOException e) {
      throw new DBException(e);
    }
  }

  @Override
  public void cleanup() throws DBException {
    try {
      sendInserts();
      connection.close();
    } catch (IOException e) {
      throw new DBException(e);
    }
  }

  @Override
  public Status read(String table, String key, Set<String> fields, Map<String, ByteIterator> row) {
    String request = "{\"keys\":[{\"" + KEY + "\":\"" + key + "\"}]}"; // keys are letters and digits
    try (JsonParser response = JSON.createParser(connection.post("get", request.getBytes(StandardCharsets.UTF_8)))) {
      response.nextToken();
      while (response.nextValue() != null && !"rows".equals(response.currentName())) {
        response.skipChildren();
      }
      return readRow(response, row) ? checkKey(row, key) : Status.NOT_FOUND;
    } catch (IOException e) {
      return failed(e);
    }
  }

  @Override
  public Status scan(String table, String first, int limit, Set<String> fields, Vector<HashMap<String, ByteIterator>> rows) {
    String where = URLEncoder.encode(KEY + " >= '" + first + "'", StandardCharsets.UTF_8);
    try (JsonParser response = JSON.createParser(connection.get("rows?order=key&limit=" + limit + "&where=" + where))) {
      for (var row = new HashMap<String, ByteIterator>(); readRow(response, row); row = new HashMap<>()) {
        rows.add(row);
      }
      return rows.isEmpty() ? Status.NOT_FOUND : checkKey(rows.get(0), first); // scans start at stored keys
    } catch (IOException e) {
      return failed(e);
    }
  }

  @Override
  public Status update(String table, String key, Map<String, ByteIterator> values) {
    try {
      var body = new ByteArrayOutputStream();
      writeRow(body, key, values);
      connection.post("rows?op=merge", body.toByteArray());
      return Status.OK;
    } catch (IOException e) {
      return failed(e);
    }
  }

  @Override
  public Status insert(String table, String key, Map<String, ByteIterator> values) {
    try {
      writeRow(inserts, key, values);
      insertedRows++;
      if (insertedRows % batchRows == 0) {
        sendInserts();
      }
      return Status.OK;
    } catch (IOException e) {
      return failed(e);
    }
  }

  @Override
  public Status delete(String table, String key) {
    return Status.NOT_IMPLEMENTED; // no core workload deletes
  }

  private void sendInserts() throws IOException {
    if (inserts.size() > 0) {
      connection.post("rows", inserts.toByteArray());
      inserts.reset();
    }
  }

  private static void writeRow(ByteArrayOutputStream out, String key, Map<String, ByteIterator> values) throws IOException {
    try (JsonGenerator row = JSON.createGenerator(out)) {
      row.writeStartObject();
      row.writeStringField(KEY, key);
      for (var field : values.entrySet()) {
        byte[] text = field.getValue().toArray();
        row.writeFieldName(field.getKey());
        row.writeUTF8String(text, 0, text.length);
      }
      row.writeEndObject();
    }
    out.write('\n');
  }

  /** Reads the next value, and reports whether it is a row. An incomplete row is an error. */
  private static boolean readRow(JsonParser in, Map<String, ByteIterator> row) throws IOException {
    if (in.nextToken() != JsonToken.START_OBJECT) {
      return false;
    }
    while (in.nextValue() == JsonToken.VALUE_STRING) {
      row.put(in.currentName(), new StringByteIterator(in.getText()));
    }
    if (row.size() != COLUMNS) {
      throw new IOException("got the row " + row + ", want " + COLUMNS + " strings");
    }
    return true;
  }

  private static Status checkKey(Map<String, ByteIterator> row, String want) {
    return row.get(KEY).toString().equals(want) ? Status.OK : Status.NOT_FOUND;
  }

  private static Status failed(IOException e) {
    System.err.println(e);
    return Status.ERROR;
  }
}
