package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * One attempt, on one node, entirely in the caller's thread. It never repeats a request. The JDK's HttpClient takes more CPU for a get than
 * the node does, HttpURLConnection cannot interrupt or time an upload, and a library would be missing from existing class paths.
 */
final class Exchange implements AutoCloseable {
  private static final int ERROR_BYTES_MAX = 8 << 20; // condition_failed has a row of up to 4 MiB

  private final Cluster cluster;
  private final Pool node;
  private final Request request;
  private final String token;
  private final Supplier<Deadline> deadline;
  private final Upload upload;
  private final Response response = new Response(this::append);
  private Connection connection; // null until it is connected; another exchange may have it after close
  private boolean slow;
  private boolean closed;

  // The bytes from start to end are received and unread.
  private byte[] buffer = {};
  private int start;
  private int end;
  private int lineBytes; // how many of them are known to be complete lines

  Exchange(Cluster cluster, Pool node, Request request, Supplier<Deadline> deadline) {
    this.cluster = cluster;
    this.node = node;
    this.request = request;
    this.deadline = deadline;
    token = cluster.token();
    upload = new Upload(node.url, request, token);
  }

  /** Sends the request, and returns when a successful response begins. slowNanos limits connecting, and the wait of a read. */
  void send(long slowNanos) {
    long timeout = cluster.timeout.toNanos();
    long limit = Math.min(slowNanos, timeout);
    try {
      connect(limit);
      awaitHead(request.reads() ? limit : timeout);
    } catch (IOException e) {
      throw broken(e);
    }
    if (response.status / 100 != 2) {
      throw readError();
    }
  }

  /** Reports whether the attempt was abandoned before the full timeout. */
  boolean slow() {
    return slow;
  }

  /** Reports, after close, whether the node can have received the entire body. */
  boolean sent() {
    return request.body.length > 0 && upload.taken();
  }

  String header(String name) {
    return response.header(name);
  }

  /** Reads the body as a JSON object. */
  Row readObject() {
    while (!response.ended()) {
      fill();
    }
    return Json.parse(buffer, start, end - start);
  }

  /** Reads a line as a JSON object. */
  Row readLine() {
    if (lineBytes == 0) {
      lineBytes = awaitLines();
    }
    var parser = new Parser(buffer, start, lineBytes);
    Row line = Json.asObject(parser.line());
    lineBytes -= parser.position() - start;
    start = parser.position();
    return line;
  }

  /** Waits briefly for the end of a body whose content is complete, so that its connection can be reused. */
  void finish() {
    Deadline until = deadline.get().within(TimeUnit.MILLISECONDS.toNanos(100));
    try {
      while (!response.ended() && !until.passed()) {
        receive(until);
      }
    } catch (IOException e) {
      // Only the connection is lost.
    }
    close();
  }

  /** Releases the connection. The rest of an incomplete request is never sent. */
  @Override
  public synchronized void close() {
    if (closed || connection == null) {
      return;
    }
    closed = true;
    if (response.reusable() && uploaded()) {
      node.put(connection);
    } else {
      connection.close();
    }
  }

  /** Converts a message with the field "error". */
  ServerException error(int status, Row message) {
    Row body = Json.field(message, "error", Row.class);
    String text = redact(Json.field(body, "message", String.class));
    var error = new ServerException(status, Json.field(body, "code", String.class), node.url + ": " + text);
    error.details = body;
    error.rejected = body.get("rejected") == null ? 0 : Json.integer(body, "rejected");
    if (body.get("rows") != null) {
      for (Row row : Json.objects(body, "rows")) {
        error.badRows.put((int) Json.integer(row, "position") - 1, redact(Json.field(row, "message", String.class)));
      }
    }
    return error;
  }

  /** Returns an error without the token, which a proxy may echo and the JDK or Jackson may then quote. */
  UnavailableException unavailable(String message, Throwable cause) {
    boolean quotesToken = false;
    for (Throwable t = cause; t != null; t = t.getCause()) {
      quotesToken |= !redact(t.toString()).equals(t.toString());
    }
    return new UnavailableException(node.url + ": " + redact(message), quotesToken ? null : cause);
  }

  private void connect(long limit) throws IOException {
    requireTime();
    try {
      connection = node.take(deadline.get().within(limit));
    } catch (SocketTimeoutException e) {
      throw timedOut("no connection", limit, limit);
    }
  }

  /** Sends the request until the response begins, which a rejection may do early. The limit restarts with each progress of the upload. */
  private void awaitHead(long limit) throws IOException {
    long allowed = limit + (request.awaitsRecord ? Request.RECORD_WAIT.toNanos() : 0);
    Deadline until = deadline.get().within(allowed);
    while (!response.hasHead()) {
      requireTime();
      boolean late = until.passed(); // it still looks once, because this process may have been paused
      if (uploaded()) {
        receive(until);
      } else if (sendSome()) {
        until = deadline.get().within(allowed);
        continue;
      } else if (!receive(Deadline.PASSED)) {
        connection.awaitReady(until);
      }
      if (late && !response.hasHead()) {
        throw timedOut("no response", limit, allowed);
      }
    }
  }

  private boolean uploaded() {
    return upload.taken() && connection.flushed();
  }

  private boolean sendSome() throws IOException {
    try {
      return upload.send(connection);
    } catch (IOException e) { // a response may explain why the connection was closed
      if (receive(Deadline.PASSED)) {
        return true;
      }
      throw e;
    }
  }

  /** Parses the next bytes, and reports whether any have arrived in time. */
  private boolean receive(Deadline until) throws IOException {
    int count = connection.receive(until);
    if (count < 0) {
      response.parseEnd();
    }
    response.parse(connection.received);
    return count != 0;
  }

  private void fill() {
    requireTime();
    Deadline until = deadline.get().within(cluster.timeout.toNanos());
    try {
      while (!receive(until)) {
        requireTime();
        if (until.passed()) {
          throw unavailable("the response has stalled for " + cluster.timeout.toMillis() + " ms", null);
        }
      }
    } catch (IOException e) {
      throw broken(e);
    }
  }

  /** Waits for a complete line, and returns the number of unread bytes up to the last line break. It searches from the end. */
  private int awaitLines() {
    int searched = 0;
    while (true) {
      for (int length = end - start; length > searched; length--) {
        if (buffer[start + length - 1] == '\n') {
          return length;
        }
      }
      if (response.ended()) {
        throw unavailable("the response is incomplete", null);
      }
      searched = end - start;
      fill();
    }
  }

  private void append(ByteBuffer piece) {
    int length = piece.remaining();
    if (length > buffer.length - end) {
      end -= start;
      buffer = Arrays.copyOfRange(buffer, start, start + 2 * end + length);
      start = 0;
    }
    piece.get(buffer, end, length);
    end += length;
  }

  private UnavailableException timedOut(String what, long limit, long waited) {
    requireTime();
    slow = limit < cluster.timeout.toNanos();
    return unavailable(what + " within " + waited / 1_000_000 + " ms", null);
  }

  private UnavailableException broken(IOException cause) {
    requireNoInterrupt(); // an interrupt closes the channel
    return unavailable(cause.toString(), cause);
  }

  private static void requireNoInterrupt() {
    if (Thread.currentThread().isInterrupted()) {
      throw UnavailableException.interrupted(new InterruptedException());
    }
  }

  private void requireTime() {
    requireNoInterrupt();
    if (deadline.get().passed()) {
      throw unavailable("the deadline has passed", null);
    }
  }

  private ServerException readError() {
    while (!response.ended() && end < ERROR_BYTES_MAX) {
      fill();
    }
    ServerException error;
    try {
      error = error(response.status, Json.parse(buffer, 0, end));
    } catch (Json.Malformed e) {
      String text = redact(new String(buffer, 0, end, UTF_8)).replaceAll("[\\s\\p{Cntrl}]+", " ").strip();
      error = new ServerException(response.status, "", node.url + ": " + Text.abbreviate(text, 200));
    }
    error.retryAfter = retryAfter(header("Retry-After"));
    return error;
  }

  private static Duration retryAfter(String text) {
    if (text.matches("\\d{1,9}")) {
      return Duration.ofSeconds(Long.parseLong(text));
    }
    try {
      return Duration.between(Instant.now(), ZonedDateTime.parse(text, DateTimeFormatter.RFC_1123_DATE_TIME));
    } catch (DateTimeException e) {
      return Duration.ZERO;
    }
  }

  private String redact(String text) {
    return token.isEmpty() ? text : text.replace(token, "***");
  }
}
