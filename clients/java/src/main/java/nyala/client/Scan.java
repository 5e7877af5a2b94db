package nyala.client;

import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * The rows of a scan, for one thread and one iteration. If its node fails, the scan continues on another at the same timestamp. The
 * iteration ends normally only after the last row, and otherwise throws a {@link NyalaException}.
 */
public final class Scan implements Iterable<Row>, AutoCloseable {
  private final Routes routes;
  private final Row fields;
  private final Request request;
  private final Call call;
  private Messages messages;
  private Iterator<Row> rows = Collections.emptyIterator();
  private boolean iterated;
  private RuntimeException failure;

  Scan(Routes routes, Row fields, Deadline deadline) {
    this.routes = routes;
    this.fields = fields.with("resume", "start");
    request = routes.scan(fields);
    call = new Call(routes.cluster, request, deadline);
    fetch();
  }

  /** Returns the instant that the scan shows, in microseconds since 1970. */
  public long timestamp() {
    return messages.timestamp;
  }

  /** Returns the rows, or throws {@link IllegalStateException} the second time. */
  @Override
  public Iterator<Row> iterator() {
    if (iterated) {
      throw new IllegalStateException("a scan can be iterated only once");
    }
    iterated = true;
    return new Iterator<>() {
      @Override
      public boolean hasNext() {
        if (failure != null) {
          throw failure;
        }
        while (!rows.hasNext() && !messages.ended) {
          fetch();
        }
        return rows.hasNext();
      }

      @Override
      public Row next() {
        if (!hasNext()) {
          throw new NoSuchElementException();
        }
        return rows.next();
      }
    };
  }

  /** Returns the rows as a stream, whose close closes the scan. */
  public Stream<Row> stream() {
    return StreamSupport.stream(Spliterators.spliteratorUnknownSize(iterator(), Spliterator.ORDERED), false).onClose(this::close);
  }

  /** Abandons the remaining rows. */
  @Override
  public void close() {
    call.close();
    failure = new IllegalStateException("the scan is closed");
  }

  private void fetch() {
    call.restart();
    try {
      rows = call.read(this::readProgress).iterator();
    } catch (RuntimeException e) {
      failure = e;
      throw e;
    }
  }

  /** Reads up to the next rows, the next new token, or the end. */
  private List<Row> readProgress(Exchange response) {
    if (messages == null || messages.response != response) {
      if (messages != null && messages.resume == null) {
        throw new NyalaException("the scan's response is incomplete, and cannot be resumed", null);
      }
      messages = new Messages(response, routes.scanWarnings);
      recordToken();
    }
    while (true) {
      List<Row> received = messages.next();
      if (recordToken() || !received.isEmpty() || messages.ended) {
        return received;
      }
    }
  }

  /** Makes the next attempt continue after the last message, and reports whether its token is new. */
  private boolean recordToken() {
    if (messages.resume == null || messages.resume.equals(fields.get("resume"))) {
      return false;
    }
    request.body = routes.scan(fields.with("resume", messages.resume)).body;
    return true;
  }
}
