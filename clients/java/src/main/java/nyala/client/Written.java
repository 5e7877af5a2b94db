package nyala.client;

/** The result of a put. */
public final class Written {
  private final long rows;
  private final long ignored;
  private final long timestamp;

  Written(long rows, long ignored, long timestamp) {
    this.rows = rows;
    this.ignored = ignored;
    this.timestamp = timestamp;
  }

  static Written of(Row response) {
    return new Written(Json.integer(response, "rows"), Json.integer(response, "ignored"), Json.integer(response, "timestamp"));
  }

  /** Returns the number of rows in the put. */
  public long rows() {
    return rows;
  }

  /** Returns how many of them changed nothing. */
  public long ignored() {
    return ignored;
  }

  /** Returns the time from which all of them are visible, in microseconds since 1970. */
  public long timestamp() {
    return timestamp;
  }

  Written plus(Written part) {
    return new Written(rows + part.rows, ignored + part.ignored, Math.max(timestamp, part.timestamp));
  }
}
