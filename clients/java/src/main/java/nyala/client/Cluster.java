package nyala.client;

import java.net.URI;
import java.net.URISyntaxException;
import java.net.http.HttpClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;

/** A client's nodes, limits and connections. */
final class Cluster {
  final List<String> nodes = new ArrayList<>();
  final Duration timeout;
  final int attempts;

  private final Duration deadline;
  private final boolean defaultDeadline;
  private final Supplier<String> token;
  private final SSLContext tls;
  private final AtomicInteger current;
  private HttpClient http; // guarded by this; null until it is needed

  Cluster(NyalaClient.Builder settings, SSLContext tls) {
    this.tls = tls;
    token = settings.token;
    timeout = settings.timeout;
    attempts = Objects.requireNonNullElse(settings.attempts, 10);
    Duration retries = Arguments.positive(timeout.multipliedBy(Objects.requireNonNullElse(settings.attempts, 2)), "timeout");
    defaultDeadline = settings.deadline == null;
    deadline = defaultDeadline ? Collections.max(List.of(retries, Duration.ofSeconds(30))) : settings.deadline;
    Arguments.require(!settings.nodes.isEmpty(), "want at least one node");
    for (String node : settings.nodes) {
      nodes.add(url(node, token != null || tls != null ? "https" : "http"));
    }
    current = new AtomicInteger(ThreadLocalRandom.current().nextInt(nodes.size()));
    http(); // loading its classes should not count against the first call's deadline
  }

  int current() {
    return current.get();
  }

  /** Moves on from a node that has failed, unless another thread has done so. */
  void leave(int node) {
    current.compareAndSet(node, (node + 1) % nodes.size());
  }

  /** Returns a call's deadline, or the client's for one request if that is null. */
  Deadline deadline(Deadline ofCall, int bodyBytes) {
    if (ofCall != null) {
      return ofCall;
    }
    return Deadline.after(defaultDeadline ? deadline.plusSeconds(bodyBytes / (128 << 10)) : deadline);
  }

  String token() {
    if (token == null) {
      return "";
    }
    String text = Objects.requireNonNullElse(token.get(), "").strip();
    // The JDK's own error would quote the token.
    Arguments.require(text.chars().allMatch(c -> c >= ' ' && c <= '~'), "the token has an invalid character");
    return text;
  }

  synchronized HttpClient http() {
    if (http == null) {
      // No callback of an exchange blocks, so they run in the selector's thread. A pool would add several thread switches to each request.
      HttpClient.Builder builder = HttpClient.newBuilder()
          .executor(Runnable::run)
          .version(HttpClient.Version.HTTP_1_1)
          .followRedirects(HttpClient.Redirect.NEVER)
          .proxy(HttpClient.Builder.NO_PROXY);
      http = (tls == null ? builder : builder.sslContext(tls)).build();
    }
    return http;
  }

  synchronized void close() {
    if (http != null && Runtime.version().feature() >= 21) {
      try {
        HttpClient.class.getMethod("shutdown").invoke(http);
      } catch (ReflectiveOperationException e) {
        throw new IllegalStateException(e);
      }
    }
    http = null;
  }

  private String url(String node, String scheme) {
    String want = "node " + (nodes.size() + 1) + ": want host:port or " + scheme + "://host:port"; // its text may hold a password
    try {
      URI url = new URI((node.contains("://") ? node : scheme + "://" + node).replaceFirst("/+$", ""));
      Arguments.require(url.getHost() != null || !node.contains("_"), want + ", and Java allows no underscore in a host name");
      Arguments.require(url.getHost() != null && url.getPort() != 0 && url.getPort() <= 65_535 && !node.matches(".*[@?#].*"), want);
      Arguments.require(scheme.equals(url.getScheme()) || "https".equals(url.getScheme()), want);
      return url.toString();
    } catch (URISyntaxException e) {
      throw new IllegalArgumentException(want);
    }
  }
}
