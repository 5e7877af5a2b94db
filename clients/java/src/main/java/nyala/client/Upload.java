package nyala.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;

/** The bytes of a request, and how many of them a connection has taken. */
final class Upload {
  /** The JDK copies all that it is offered, however little of it the kernel takes. */
  private static final int PIECE_BYTES = 64 << 10;

  private final byte[] body;
  private ByteBuffer piece; // the first also has the head, so that a small request is one packet
  private int offset; // of the body, after the piece

  Upload(URI node, Request request, String token) {
    body = request.body;
    byte[] head = (request.method + " " + node.getRawPath() + request.target + " HTTP/1.1\r\nHost: " + host(node)
        + (token.isEmpty() ? "" : "\r\nAuthorization: Bearer " + token)
        + "\r\nUser-Agent: nyala-java\r\nContent-Length: " + body.length + "\r\n\r\n").getBytes(ISO_8859_1);
    offset = Math.min(body.length, PIECE_BYTES);
    piece = ByteBuffer.allocate(head.length + offset).put(head).put(body, 0, offset).flip();
  }

  /** Reports whether the connection has taken the last byte. */
  boolean taken() {
    return offset == body.length && !piece.hasRemaining();
  }

  /** Sends some bytes without waiting, and reports whether it has made progress. */
  boolean send(Connection connection) throws IOException {
    if (!piece.hasRemaining()) {
      piece = ByteBuffer.wrap(body, offset, Math.min(PIECE_BYTES, body.length - offset));
      offset += piece.remaining();
    }
    return connection.send(piece);
  }

  /** Omits a default port, because some proxies route by the exact text. */
  private static String host(URI node) {
    return node.getPort() == (node.getScheme().equals("https") ? 443 : 80) ? node.getHost() : node.getRawAuthority();
  }
}
