package nyala.client;

import java.net.URI;
import java.net.URISyntaxException;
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
  final List<Pool> nodes = new ArrayList<>();
  final Duration timeout;
  final int attempts;

  private final Duration deadline;
  private final boolean defaultDeadline;
  private final Supplier<String> token;
  private final boolean combinesGets;
  private final AtomicInteger current;

  Cluster(NyalaClient.Builder settings, SSLContext tls) {
    token = settings.token;
    timeout = settings.timeout;
    attempts = Objects.requireNonNullElse(settings.attempts, 10);
    Duration retries = Arguments.positive(timeout.multipliedBy(Objects.requireNonNullElse(settings.attempts, 2)), "timeout");
    defaultDeadline = settings.deadline == null;
    deadline = defaultDeadline ? Collections.max(List.of(retries, Duration.ofSeconds(30))) : settings.deadline;
    Arguments.require(!settings.nodes.isEmpty(), "want at least one node");
    for (String node : settings.nodes) {
      nodes.add(new Pool(url(node, token != null || tls != null ? "https" : "http"), tls));
    }
    current = new AtomicInteger(ThreadLocalRandom.current().nextInt(nodes.size()));
    combinesGets = settings.combineGets && !settings.tokenMayVary;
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
    // A line break would end the header.
    Arguments.require(text.chars().allMatch(c -> c >= ' ' && c <= '~'), "the token has an invalid character");
    return text;
  }

  /** Reports whether a get may share its request with those of other threads. */
  boolean combinesGets(Deadline ofCall) {
    return combinesGets && Math.min(deadline(ofCall, 0).remainingNanos(), timeout.toNanos()) >= Combiner.DEADLINE_MIN.toNanos();
  }

  void close() {
    nodes.forEach(Pool::close);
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
