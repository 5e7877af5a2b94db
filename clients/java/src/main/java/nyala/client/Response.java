package nyala.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.EOFException;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

/** Parses an HTTP/1.1 response (RFC 9112) as its bytes arrive. Its errors quote none of them, because a proxy may echo the token. */
final class Response {
  private static final int LINE_BYTES_MAX = Connection.BUFFER_BYTES / 4;
  private static final int HEAD_BYTES_MAX = 384 << 10;

  /** What the next bytes are. */
  private enum Part { STATUS, HEADER, BODY, BODY_UNTIL_CLOSED, CHUNK_SIZE, CHUNK, CHUNK_END, TRAILER, NONE }

  int status;

  private final Consumer<ByteBuffer> body;
  private final Map<String, String> headers = new HashMap<>(); // by lower-case name
  private Part next = Part.STATUS;
  private long remaining; // bytes of the body or of its chunk
  private int headBytes;
  private boolean keepAlive;

  /** Passes each piece of the body to a consumer, which must copy it. */
  Response(Consumer<ByteBuffer> body) {
    this.body = body;
  }

  boolean hasHead() {
    return next != Part.STATUS && next != Part.HEADER;
  }

  boolean ended() {
    return next == Part.NONE;
  }

  /** Reports whether the connection can carry another request. */
  boolean reusable() {
    return ended() && keepAlive;
  }

  /** Returns the first header with a name, or "". */
  String header(String name) {
    return headers.getOrDefault(name.toLowerCase(Locale.ROOT), "");
  }

  /** Consumes all bytes, except for an incomplete line and whatever follows the response. */
  void parse(ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining() && !ended()) {
      if (next == Part.BODY || next == Part.BODY_UNTIL_CLOSED || next == Part.CHUNK) {
        parseContent(bytes);
        continue;
      }
      String line = takeLine(bytes);
      if (line == null) {
        return;
      }
      next = parseLine(line);
    }
  }

  /** Handles the end of the stream. */
  void parseEnd() throws IOException {
    if (next != Part.BODY_UNTIL_CLOSED) {
      throw new EOFException("the connection was closed " + (next == Part.STATUS ? "without a response" : "during the response"));
    }
    next = Part.NONE;
    keepAlive = false;
  }

  private void parseContent(ByteBuffer bytes) {
    int count = (int) Math.min(remaining, bytes.remaining());
    body.accept(bytes.slice().limit(count));
    bytes.position(bytes.position() + count);
    remaining -= count;
    if (remaining == 0) {
      next = next == Part.CHUNK ? Part.CHUNK_END : Part.NONE;
    }
  }

  private Part parseLine(String line) throws IOException {
    switch (next) {
      case STATUS:
        require(line.startsWith("HTTP/1.") && line.length() >= 12, "status line");
        status = (int) number(line.substring(9, 12), 10, "status line");
        keepAlive = line.startsWith("HTTP/1.1");
        headers.clear();
        return Part.HEADER;
      case HEADER:
        return line.isEmpty() ? beginBody() : parseHeader(line);
      case CHUNK_SIZE:
        remaining = number(line.split(";", 2)[0].trim(), 16, "chunk size");
        return remaining == 0 ? Part.TRAILER : Part.CHUNK;
      case CHUNK_END:
        require(line.isEmpty(), "chunk");
        return Part.CHUNK_SIZE;
      default:
        return line.isEmpty() ? Part.NONE : Part.TRAILER;
    }
  }

  private Part parseHeader(String line) throws IOException {
    headBytes += line.length();
    require(headBytes <= HEAD_BYTES_MAX, "size of its headers");
    int colon = line.indexOf(':');
    String name = line.substring(0, Math.max(colon, 0)).toLowerCase(Locale.ROOT);
    String value = line.substring(colon + 1).trim();
    String first = headers.putIfAbsent(name, value);
    require(first == null || first.equals(value) || !name.equals("content-length"), "Content-Length");
    if (name.equals("connection") && value.toLowerCase(Locale.ROOT).contains("close")) {
      keepAlive = false;
    }
    return Part.HEADER;
  }

  private Part beginBody() throws IOException {
    if (status / 100 == 1) { // an interim response
      return Part.STATUS;
    }
    if (status == 204 || status == 304) {
      return Part.NONE;
    }
    String encoding = headers.get("transfer-encoding");
    if (encoding != null) {
      require(encoding.equalsIgnoreCase("chunked"), "Transfer-Encoding");
      return Part.CHUNK_SIZE;
    }
    String length = headers.get("content-length");
    if (length == null) {
      remaining = Long.MAX_VALUE;
      return Part.BODY_UNTIL_CLOSED;
    }
    remaining = number(length, 10, "Content-Length");
    return remaining == 0 ? Part.NONE : Part.BODY;
  }

  /** Returns a line without its line break, or null if it is incomplete. */
  private static String takeLine(ByteBuffer bytes) throws IOException {
    byte[] array = bytes.array();
    int start = bytes.position();
    for (int i = start; i < bytes.limit(); i++) {
      require(i - start < LINE_BYTES_MAX, "line length");
      if (array[i] == '\n') {
        bytes.position(i + 1);
        return new String(array, start, (i > start && array[i - 1] == '\r' ? i - 1 : i) - start, ISO_8859_1);
      }
    }
    return null;
  }

  private static long number(String text, int radix, String what) throws IOException {
    long value;
    try {
      value = Long.parseLong(text, radix);
    } catch (NumberFormatException e) {
      value = -1;
    }
    require(value >= 0, what);
    return value;
  }

  private static void require(boolean valid, String what) throws IOException {
    if (!valid) {
      throw new ProtocolException("the response has an invalid " + what);
    }
  }
}
