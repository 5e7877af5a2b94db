package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The forms in which nodes and proxies respond. */
class ResponseTest {
  private static final String OK = "HTTP/1.1 200 OK\r\n";
  private static final String CHUNKED = OK + "Transfer-Encoding: Chunked\r\n\r\n";

  /** Returns the status, the body, and whether the connection is reusable. */
  private static String parse(String text, int pieceBytes) throws IOException {
    var body = new StringBuilder();
    var response = new Response(piece -> body.append(UTF_8.decode(piece)));
    ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(UTF_8)).limit(0);
    while (bytes.limit() < bytes.capacity()) {
      response.parse(bytes.limit(Math.min(bytes.limit() + pieceBytes, bytes.capacity())));
    }
    if (!response.ended()) {
      response.parseEnd();
    }
    return response.status + " " + body + " " + response.reusable();
  }

  @Test
  void parsesInPiecesOfAnySize() throws IOException {
    Map<String, String> cases = Map.of(
        OK + "content-length:3\r\n\r\nabc", "200 abc true",
        CHUNKED + "1;x=y\r\na\r\nA\r\n01234\r\n789\r\n0\r\nTrailer: 1\r\n\r\n", "200 a01234\r\n789 true",
        "HTTP/1.1 100 Continue\r\nContent-Length: 7\r\n\r\nHTTP/1.1 503\nContent-Length: 0\n\n", "503  true",
        OK + "Connection: x\r\nConnection: Close\r\nContent-Length: 1\r\n\r\na", "200 a false",
        "HTTP/1.0 200 OK\r\nContent-Length: 1\r\n\r\na", "200 a false",
        "HTTP/1.1 204 No Content\r\n\r\n", "204  true",
        OK + "\r\nabc", "200 abc false");
    for (var c : cases.entrySet()) {
      for (int size = 1; size <= c.getKey().length(); size++) {
        assertEquals(c.getValue(), parse(c.getKey(), size));
      }
    }
  }

  @Test
  void rejectsIncompleteAndInvalidResponses() {
    for (String text : List.of("", OK, "SSH-2.0\r\n", OK + "Content-Length: 2\r\n\r\na", OK + "Content-Length: -1\r\n\r\n",
        OK + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab", OK + "Transfer-Encoding: gzip\r\n\r\n", CHUNKED + "1\r\na\r\n",
        CHUNKED + "1\r\nab\r\n0\r\n\r\n", CHUNKED + "x\r\n", OK + "a".repeat(20_000) + ": b\r\n\r\n")) {
      assertThrows(IOException.class, () -> parse(text, 1000), text);
    }
  }
}
