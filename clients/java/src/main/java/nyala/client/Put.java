package nyala.client;

import java.util.Collection;
import java.util.List;
import java.util.Map;

/** One call of put. */
final class Put extends Parts {
  static final int ROWS_MAX = 250_000;

  private final WriteOptions options;
  private Written written = new Written(0, 0, 0);
  private boolean uncertain;

  Put(Routes routes, Collection<? extends Map<String, ?>> rows, WriteOptions options, Deadline deadline) {
    super(routes, rows, deadline);
    this.options = options;
  }

  Written run() {
    try {
      sendAll(ROWS_MAX, options.source == null);
      return written;
    } catch (RuntimeException e) {
      if (done > 0) {
        String stored = "the first " + done + " of " + items.size() + " rows are stored, and the request for the next ones failed: ";
        throw new UnknownOutcomeException(stored + e.getMessage(), e);
      }
      throw uncertain ? UnknownOutcomeException.of(e) : e;
    }
  }

  @Override
  byte[] encode(Map<String, ?> row, int index) {
    return schema.encodeRow(row, index + 1);
  }

  @Override
  void send(List<byte[]> lines) {
    if (options.source != null && (lines.size() > ROWS_MAX || lines.stream().mapToLong(line -> line.length).sum() > BYTES_MAX)) {
      throw new ServerException(413, "too_large", "a put with a source holds at most 16 MiB and 250,000 rows: use a writer");
    }
    Call call = routes.write(schema, lines, options, deadline);
    try {
      written = written.plus(call.run(Routes::readWritten));
    } finally {
      uncertain |= call.uncertain();
    }
  }
}
