package nyala.client;

import java.util.List;

/** One page of a scan. */
public final class Page {
  private final List<Row> rows;
  private final String next;
  private final long timestamp;

  Page(List<Row> rows, String next, long timestamp) {
    this.rows = rows;
    this.next = next;
    this.timestamp = timestamp;
  }

  /** Returns the rows. Any page may have fewer than the limit. */
  public List<Row> rows() {
    return rows;
  }

  /** Returns the cursor of the next page, or null after the last. */
  public String next() {
    return next;
  }

  /** Returns the instant that all pages of the scan show, in microseconds since 1970. */
  public long timestamp() {
    return timestamp;
  }
}
