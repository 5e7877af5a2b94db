package nyala.client;

import java.util.List;

/** Reads one response to a scan. */
final class Messages {
  final Exchange response;
  final long timestamp;
  String resume; // continues after the rows so far; null if there is no such token
  String cursor;
  boolean ended;

  private final Column type;
  private long rowCount;

  /** Reads the head. */
  Messages(Exchange response, Warnings warnings) {
    this.response = response;
    Row message = read();
    while (message.isEmpty()) {
      message = read();
    }
    Row head = Json.field(message, "head", Row.class);
    timestamp = Json.integer(head, "timestamp");
    type = Column.rowOf(head);
    warnings.log(head);
    resume = Json.optionalText(message, "resume");
  }

  /** Reads a message, and returns its rows, which may be none. */
  List<Row> next() {
    Row message = read();
    List<Row> rows = message.get("rows") == null ? List.of() : Json.objects(message, "rows");
    rows.forEach(row -> Decoder.STRICT.decode(type, row));
    rowCount += rows.size();
    if (!rows.isEmpty() || message.containsKey("resume")) {
      resume = Json.optionalText(message, "resume");
    }
    if (message.containsKey("end")) {
      Row end = Json.field(message, "end", Row.class);
      if (Json.integer(end, "rows") != rowCount) {
        resume = null; // it would skip the missing rows
        throw new Json.Malformed("got " + rowCount + " rows of " + end.get("rows"));
      }
      cursor = Json.optionalText(end, "cursor");
      ended = true;
      response.finish();
    }
    return rows;
  }

  private Row read() {
    Row message = response.readLine();
    if (message.containsKey("error")) {
      throw response.error((int) Json.integer(message, "status"), message);
    }
    return message;
  }
}
