package nyala.client;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;

/** Passes the rows that a writer has skipped to its callback, or keeps them for its next flush. */
final class Rejections {
  // These bound the rows that are kept. Further ones are only logged and counted.
  private static final int ROWS_MAX = 10_000;
  private static final int BYTES_MAX = 16 << 20;

  private final String table;
  private final BiConsumer<Row, NyalaException> callback;
  private final Queue<Map.Entry<Line, NyalaException>> undelivered = new ConcurrentLinkedQueue<>(); // emptied after each batch
  private final ReentrantLock delivering = new ReentrantLock(); // never acquired while the writer's lock is held

  // Guarded by this.
  private final List<RejectedRow> kept = new ArrayList<>();
  private long keptBytes;
  private long unreported;
  private NyalaException worst;

  Rejections(String table, BiConsumer<Row, NyalaException> callback) {
    this.table = table;
    this.callback = callback;
  }

  void add(Line line, NyalaException error) {
    if (callback == null) {
      keep(line, error);
    } else {
      undelivered.add(Map.entry(line, error));
    }
  }

  boolean hasUndelivered() {
    return !undelivered.isEmpty();
  }

  /** Returns once the callback has received all rows so far, also those that another thread is delivering. */
  void deliver(Deadline deadline) {
    if (delivering.isHeldByCurrentThread()) { // the callback is using the writer, and its own loop will continue
      return;
    }
    if (!delivering.tryLock()) { // an interrupted thread still delivers
      deadline.acquire(delivering);
    }
    try {
      for (var next = undelivered.poll(); next != null; next = undelivered.poll()) {
        try {
          callback.accept(next.getKey().decode(), next.getValue());
        } catch (RuntimeException e) {
          RowWriter.LOG.log(Level.ERROR, "table " + table + ": the writer's callback has failed", e);
          keep(next.getKey(), next.getValue());
        }
      }
    } finally {
      delivering.unlock();
    }
  }

  synchronized List<Row> rows() {
    return kept.stream().map(RejectedRow::row).collect(Collectors.toCollection(ArrayList::new));
  }

  /** Throws if rows were kept since the last time. */
  synchronized void report() {
    if (unreported == 0) {
      return;
    }
    String message = "the writer has skipped " + unreported + " of its rows, and stored the others: " + worst.getMessage();
    unreported = 0;
    if (worst instanceof UnknownOutcomeException) {
      throw new UnknownOutcomeException(message, worst).carrying(kept);
    }
    boolean overflow = worst.code().equals("overflow");
    throw (overflow ? new ServerException(worst.status(), worst.code(), message) : ServerException.badRow(message)).carrying(kept);
  }

  private void keep(Line line, NyalaException error) {
    RowWriter.LOG.log(Level.WARNING, "table " + table + ": the writer skips a row: " + error.getMessage());
    synchronized (this) {
      if (unreported == 0) {
        kept.clear();
        keptBytes = 0;
      }
      if (unreported == 0 || error instanceof UnknownOutcomeException) {
        worst = error;
      }
      unreported++;
      if (kept.size() < ROWS_MAX && keptBytes < BYTES_MAX) {
        kept.add(new RejectedRow(line.decode(), error));
        keptBytes += line.bytes.length;
      }
    }
  }
}
