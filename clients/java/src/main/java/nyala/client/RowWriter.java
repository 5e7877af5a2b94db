package nyala.client;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * Stores rows in batches, in order and exactly once, in the role of HBase's BufferedMutator. Threads may share it.
 *
 * <p>Rows are stored only once {@link #flush} or {@link #close} has returned. The writer holds one batch, and {@link #write} waits while
 * that is being sent. A batch that has failed stays, and is sent again in the background and by each later call. If the JVM exits first, a
 * shutdown hook flushes it, or reports the loss on stderr.
 */
public final class RowWriter implements AutoCloseable {
  static final Logger LOG = System.getLogger("nyala.client");

  private final Routes routes;
  private final Duration flushAge;
  private final Rejections rejections;
  private final ReentrantLock lock = new ReentrantLock(); // guards the fields below, and is held while a batch is sent
  private final Source source;
  private final Batch batch;
  private Flusher flusher;
  private boolean warnedOfExit;
  private volatile boolean exiting;
  private volatile boolean closed;

  RowWriter(Routes routes, WriterOptions options, Deadline deadline) {
    Arguments.require(!options.replay || options.source != null, "replay needs a source");
    Arguments.require(!options.replay || options.onRejected == null, "a writer with replay skips no bad row, so it takes no callback");
    this.routes = routes;
    routes.schema(deadline);
    flushAge = options.flushAge;
    rejections = new Rejections(routes.table, options.onRejected);
    source = new Source(routes, options, deadline);
    batch = new Batch(routes, source, rejections, options);
  }

  /**
   * Validates and copies a row, after sending the batch if that is full. After an exception, the row was not added.
   *
   * @throws IllegalStateException if the writer is closed
   */
  public void write(Map<String, ?> row) {
    writeBy(row, null);
  }

  /** Like {@link #write(Map)}, with a deadline for the entire call. */
  public void write(Map<String, ?> row, Duration deadline) {
    writeBy(row, start(deadline));
  }

  /**
   * Returns once each row so far is stored, or passed to the callback. Without a callback, it stores the good rows, and then throws an
   * exception with the others in {@link NyalaException#rejectedRows}.
   */
  public void flush() {
    flushBy(null);
  }

  /** Like {@link #flush()}, with a deadline for the entire call. */
  public void flush(Duration deadline) {
    flushBy(start(deadline));
  }

  /** Flushes the writer and ends it. After an exception, {@link #pending} has the remaining rows, and another close sends them again. */
  @Override
  public void close() {
    closeBy(null);
  }

  /** Like {@link #close()}, with a deadline for the entire call. */
  public void close(Duration deadline) {
    closeBy(start(deadline));
  }

  /** Returns the number of rows that the source has stored, including those of its earlier writers. */
  public long position() {
    return source.position;
  }

  /**
   * Returns the rows that are not known to be stored: the latest that were skipped without a callback, and then the current batch. After
   * an unknown outcome, merging them elsewhere may count twice. Another close does not.
   */
  public List<Row> pending() {
    List<Line> lines = batch.lines();
    List<Row> rows = rejections.rows();
    lines.forEach(line -> rows.add(line.decode()));
    return rows;
  }

  private static Deadline start(Duration deadline) {
    return Deadline.after(Arguments.positive(deadline, "deadline"));
  }

  private void writeBy(Map<String, ?> row, Deadline deadline) {
    Line line = routes.encode(schema -> new Line(schema, row, position() + batch.size() + 1), deadline);
    while (!tryAdd(line, deadline)) {
      send(deadline, () -> !batch.accepts(line));
    }
  }

  private boolean tryAdd(Line line, Deadline deadline) {
    routes.cluster.deadline(deadline, 0).acquire(lock);
    try {
      if (closed) {
        throw new IllegalStateException("the writer is closed");
      }
      if (batch.size() > 0 && !batch.accepts(line)) {
        return false;
      }
      if (flusher == null) {
        flusher = new Flusher(flushAge, this::flushInBackground, this::flushAtExit);
        exiting = !flusher.register();
      }
      if (exiting && !warnedOfExit) {
        warnedOfExit = true;
        System.err.println("nyala: table " + routes.table + ": the JVM is exiting, so further rows are lost unless their writer is closed");
      }
      batch.add(line);
      return true;
    } finally {
      lock.unlock();
    }
  }

  private void flushBy(Deadline deadline) {
    send(deadline, () -> true);
    rejections.report();
  }

  private void closeBy(Deadline deadline) {
    try {
      send(deadline, () -> true); // the callback may still write
    } catch (RuntimeException e) {
      closed = true;
      if (lock.tryLock()) { // otherwise the thread that is sending stops the flusher
        unlock();
      }
      throw e;
    }
    closed = true;
    flushBy(deadline);
  }

  /** Sends the batch if that is still due once the lock is acquired, and then runs the callback. */
  private void send(Deadline deadline, Supplier<Boolean> due) {
    try {
      routes.cluster.deadline(deadline, 0).acquire(lock);
    } catch (UnavailableException e) { // another thread may be sending the rows
      throw UnknownOutcomeException.of(e);
    }
    try {
      if (due.get()) {
        batch.flush(deadline);
        if (closed) {
          source.release(deadline);
        }
      }
    } finally {
      unlock();
      rejections.deliver(routes.cluster.deadline(deadline, 0));
    }
  }

  private void unlock() {
    if (flusher != null && (closed || batch.size() == 0 && !rejections.hasUndelivered())) {
      flusher.stop();
      flusher = null;
    }
    lock.unlock();
  }

  private void flushInBackground() {
    try {
      send(null, () -> !closed && batch.size() >= source.redoRows);
    } catch (RuntimeException e) {
      LOG.log(Level.WARNING, "table " + routes.table + ": a background flush has failed, and the writer keeps its rows: " + e.getMessage());
    }
  }

  /** Reports on stderr, because the loggers' own hooks may have closed them. */
  private void flushAtExit() {
    exiting = true;
    try {
      flushBy(routes.cluster.deadline(null, 0));
    } catch (RuntimeException e) {
      int rows = batch.size() + (e instanceof NyalaException ? ((NyalaException) e).rejectedRows().size() : 0);
      System.err.println("nyala: table " + routes.table + ": a writer was not closed, and may lose " + rows + " rows: " + e.getMessage());
    }
  }
}
