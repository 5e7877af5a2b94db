package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * One attempt, on one node. The caller's thread times each wait, because the JDK's own timeout ignores an upload's progress, and ends with
 * the response's headers.
 */
final class Exchange implements AutoCloseable {
  private static final boolean JDK_CANCELS = Runtime.version().feature() >= 16;
  private static final int ERROR_BYTES_MAX = 8 << 20; // condition_failed has a row of up to 4 MiB

  private final Cluster cluster;
  private final String node;
  private final Request request;
  private final String token;
  private final Supplier<Deadline> deadline;
  private final Upload upload;
  private final Download download = new Download();
  private HttpResponse.ResponseInfo head;
  private boolean slow;
  private boolean ended;
  private boolean closed;

  // The bytes from start to end are received and unread.
  private byte[] buffer = {};
  private int start;
  private int end;

  Exchange(Cluster cluster, String node, Request request, Supplier<Deadline> deadline) {
    this.cluster = cluster;
    this.node = node;
    this.request = request;
    this.deadline = deadline;
    token = cluster.token();
    upload = new Upload(request.body);
  }

  /** Sends the request, and returns when a successful response begins. slowNanos limits connecting, and the wait of a read. */
  void send(long slowNanos) {
    if (Thread.currentThread().isInterrupted()) {
      throw UnavailableException.interrupted(new InterruptedException());
    }
    requireTime();
    HttpRequest.Builder builder = HttpRequest.newBuilder(URI.create(node + request.target))
        .method(request.method, request.body.length == 0 ? HttpRequest.BodyPublishers.noBody() : upload);
    if (!token.isEmpty()) {
      builder.header("Authorization", "Bearer " + token);
    }
    if (!JDK_CANCELS) { // only this closes a connection that never responds
      builder.timeout(Duration.ofNanos(Math.max(deadline.get().remainingNanos(), 0)).plusSeconds(1));
    }
    download.start(cluster.http(), builder.build());
    while (head == null) {
      awaitHead(slowNanos);
    }
    if (head.statusCode() / 100 != 2) {
      throw readError();
    }
  }

  /** Reports whether the attempt was abandoned before the full timeout. */
  boolean slow() {
    return slow;
  }

  /** Reports, after close, whether the node can have received the entire body. */
  boolean sent() {
    return upload.sent();
  }

  String header(String name) {
    return head.headers().firstValue(name).orElse("");
  }

  /** Reads the body as a JSON object. */
  Row readObject() {
    while (!ended) {
      fill();
    }
    return Json.parse(buffer, start, end - start);
  }

  /** Reads a line as a JSON object. */
  Row readLine() {
    for (int length = 0; ; length++) {
      while (start + length == end) {
        if (ended) {
          throw unavailable("the response is incomplete", null);
        }
        fill();
      }
      if (buffer[start + length] == '\n') {
        Row line = Json.parse(buffer, start, length);
        start += length + 1;
        return line;
      }
    }
  }

  /** Waits briefly for the end of a body whose content is complete, so that its connection can be reused. */
  void finish() {
    try {
      download.poll(TimeUnit.MILLISECONDS.toNanos(100));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    close();
  }

  @Override
  public void close() {
    if (!closed) {
      closed = true;
      upload.abort();
      download.close();
    }
  }

  /** Converts a message with the field "error". */
  ServerException error(int status, Row message) {
    Row body = Json.field(message, "error", Row.class);
    String text = redact(Json.field(body, "message", String.class));
    var error = new ServerException(status, Json.field(body, "code", String.class), node + ": " + text);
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
    return new UnavailableException(node + ": " + redact(message), quotesToken ? null : cause);
  }

  private void awaitHead(long slowNanos) {
    long timeout = cluster.timeout.toNanos();
    boolean connecting = request.body.length > 0 && !upload.started();
    long limit = connecting || request.reads() ? Math.min(slowNanos, timeout) : timeout;
    long allowed = limit + (request.awaitsRecord && !connecting ? Request.RECORD_WAIT.toNanos() : 0);
    long remaining = allowed - (System.nanoTime() - upload.progressNanos());
    head = (HttpResponse.ResponseInfo) poll(remaining);
    if (head == null && remaining <= 0) {
      slow = limit < timeout;
      throw unavailable((connecting ? "no connection" : "no response") + " within " + allowed / 1_000_000 + " ms", null);
    }
  }

  private void fill() {
    Object event = poll(cluster.timeout.toNanos());
    if (event == null) {
      requireTime();
      throw unavailable("the response has stalled for " + cluster.timeout.toMillis() + " ms", null);
    }
    ended = event == Download.END;
    if (!ended) {
      ((List<?>) event).forEach(piece -> append((ByteBuffer) piece));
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

  private Object poll(long nanos) {
    requireTime();
    try {
      Object event = download.poll(Math.min(nanos, deadline.get().remainingNanos()));
      if (event instanceof Throwable) {
        throw unavailable(event.toString(), (Throwable) event);
      }
      return event;
    } catch (InterruptedException e) {
      throw UnavailableException.interrupted(e);
    }
  }

  private void requireTime() {
    if (deadline.get().passed()) {
      throw unavailable("the deadline has passed", null);
    }
  }

  private ServerException readError() {
    while (!ended && end < ERROR_BYTES_MAX) {
      fill();
    }
    ServerException error;
    try {
      error = error(head.statusCode(), Json.parse(buffer, 0, end));
    } catch (Json.Malformed e) {
      String text = redact(new String(buffer, 0, end, UTF_8)).replaceAll("[\\s\\p{Cntrl}]+", " ").strip();
      error = new ServerException(head.statusCode(), "", node + ": " + Text.abbreviate(text, 200));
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
