package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A node with one table, on a plain socket, so that a test decides about each byte. */
final class FakeNode implements AutoCloseable {
  static final String WRITTEN = "{\"rows\":1,\"ignored\":0,\"timestamp\":1}";

  /** Handles a POST, after its headers. */
  interface Handler {
    void handle(Socket socket, int bodyBytes) throws IOException, InterruptedException;
  }

  final BlockingQueue<String> bodies = new LinkedBlockingQueue<>();
  final List<Socket> connections = new CopyOnWriteArrayList<>();
  final String columns;
  volatile Handler handler = responding(200, WRITTEN);

  private final ServerSocket listener;

  /** The table has the key id, and a column v of a type. */
  FakeNode(String type) throws IOException {
    this(type, new ServerSocket());
  }

  FakeNode(String type, ServerSocket listener) throws IOException {
    this.listener = listener;
    String fields = type.equals("list<int32>") ? "[{\"name\":\"element\",\"type\":\"int32\"}]" : "[]";
    columns = "\"columns\":[{\"name\":\"id\",\"type\":\"int64\"},{\"name\":\"v\",\"type\":\"" + type + "\",\"fields\":" + fields + "}]";
    listener.setReceiveBufferSize(64 << 10);
    listener.bind(new InetSocketAddress("127.0.0.1", 0));
    new Thread(this::serve).start();
  }

  String address() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  NyalaClient.Builder builder() {
    return NyalaClient.builder(address());
  }

  Table table() {
    return builder().build().table("t");
  }

  Handler responding(int status, String body) {
    return (socket, bytes) -> {
      record(socket, bytes);
      respond(socket, status, body);
    };
  }

  void record(Socket socket, int bytes) throws IOException {
    bodies.add(new String(socket.getInputStream().readNBytes(bytes), UTF_8));
  }

  static void respond(Socket socket, int status, String body) throws IOException {
    send(socket, "HTTP/1.1 " + status + " X\r\nContent-Length: " + body.getBytes(UTF_8).length + "\r\n\r\n" + body);
  }

  static void send(Socket socket, String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(UTF_8));
  }

  @Override
  public void close() throws IOException {
    listener.close();
    for (Socket socket : connections) {
      socket.close();
    }
  }

  private void serve() {
    try (Socket socket = listener.accept()) {
      connections.add(socket);
      new Thread(this::serve).start();
      while (true) {
        String head = readHead(socket.getInputStream());
        Matcher length = Pattern.compile("(?i)content-length: (\\d+)").matcher(head);
        if (head.startsWith("POST") && length.find()) {
          handler.handle(socket, Integer.parseInt(length.group(1)));
        } else {
          respond(socket, 200, "{\"tag\":\"a\",\"primary_key\":[\"id\"]," + columns + "}");
        }
      }
    } catch (IOException | InterruptedException e) {
      // The client or the test has closed the socket.
    }
  }

  private static String readHead(InputStream in) throws IOException {
    var head = new StringBuilder();
    while (head.indexOf("\r\n\r\n") < 0) {
      int next = in.read();
      if (next < 0) {
        throw new EOFException();
      }
      head.append((char) next);
    }
    return head.toString();
  }
}
