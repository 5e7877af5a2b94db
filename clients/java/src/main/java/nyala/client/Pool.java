package nyala.client;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import javax.net.ssl.SSLContext;

/** One node's address, and the idle connections to it. Threads share it. */
final class Pool {
  /** Shorter than the timeouts of nodes and of most proxies. Programs for release 0.5.0 may set the property of the JDK's client. */
  private static final Duration IDLE_MAX = Duration.ofSeconds(Integer.getInteger("jdk.httpclient.keepalive.timeout", 30));

  final URI url;

  private final SSLContext tls; // null for http
  private final Deque<Connection> idle = new ArrayDeque<>(); // guarded by this; the most recently used is first
  private boolean closed; // guarded by this; reset by the next request

  /** With https, a null context means the JVM's. */
  Pool(String url, SSLContext tls) {
    this.url = URI.create(URI.create(url).toASCIIString());
    try {
      this.tls = tls == null && url.startsWith("https:") ? SSLContext.getDefault() : tls;
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Returns a connection for one request, or throws SocketTimeoutException at the deadline. */
  Connection take(Deadline until) throws IOException {
    for (Connection connection = poll(); connection != null; connection = poll()) {
      if (connection.isQuiet()) {
        return connection;
      }
      connection.close();
    }
    int port = url.getPort() > 0 ? url.getPort() : tls == null ? 80 : 443;
    Connection connection = tls == null ? new Connection() : new TlsConnection(tls, url.getHost(), port);
    try {
      connection.connect(new InetSocketAddress(url.getHost(), port), until);
      return connection;
    } catch (IOException | RuntimeException e) {
      connection.close();
      throw e;
    }
  }

  /** Keeps a connection whose request and response are complete. */
  synchronized void put(Connection connection) {
    if (closed) {
      connection.close();
    } else {
      connection.idleUntil = Deadline.after(IDLE_MAX);
      idle.addFirst(connection);
    }
  }

  /** Closes the idle connections, and the others when their requests end. */
  synchronized void close() {
    closed = true;
    idle.forEach(Connection::close);
    idle.clear();
  }

  private synchronized Connection poll() {
    closed = false;
    while (!idle.isEmpty() && idle.getLast().idleUntil.passed()) {
      idle.removeLast().close();
    }
    return idle.pollFirst();
  }
}
