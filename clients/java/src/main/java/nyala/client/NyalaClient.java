package nyala.client;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;

/**
 * A cluster's tables. Create one client, and share it between threads.
 *
 * <pre>{@code
 * NyalaClient client = NyalaClient.builder("n1:7481", "n2:7481", "n3:7481").build();
 * Row user = client.table("users").get(Map.of("id", 1));
 * }</pre>
 *
 * <p>With a token or TLS settings, a client uses only https. It follows no redirect, uses no proxy, and keeps the token out of its errors.
 */
public final class NyalaClient implements AutoCloseable {
  private final Cluster cluster;
  private final Map<String, Table> tables = new ConcurrentHashMap<>();

  private NyalaClient(Cluster cluster) {
    this.cluster = cluster;
  }

  /** Starts to configure a client. A node is host:port or a URL. */
  public static Builder builder(String... nodes) {
    return builder(List.of(nodes));
  }

  /** Starts to configure a client. A node is host:port or a URL. */
  public static Builder builder(List<String> nodes) {
    return new Builder(nodes);
  }

  /** Returns a table, without a request. */
  public Table table(String name) {
    return tables.computeIfAbsent(Arguments.nonEmpty(name, "table's name"), key -> new Table(new Routes(cluster, key), null));
  }

  /** Releases the connections. It closes no writer, and a later call connects again. */
  @Override
  public void close() {
    cluster.close();
  }

  /** The settings of a client. */
  public static final class Builder {
    final List<String> nodes;
    Supplier<String> token;
    boolean tokenMayVary; // a supplier may return the token of the calling thread's user
    boolean combineGets = true;
    Duration timeout = Duration.ofSeconds(15);
    Integer attempts;
    Duration deadline;
    private Path caFile;
    private Path certificateFile;
    private Path keyFile;
    private SSLContext sslContext;

    private Builder(List<String> nodes) {
      this.nodes = List.copyOf(nodes);
    }

    /** Sends a token with each request. */
    public Builder token(String token) {
      Arguments.require(token != null, "the token is null");
      this.token = () -> token;
      tokenMayVary = false;
      return this;
    }

    /** Calls a supplier for the token of each attempt, so that the token can be renewed. */
    public Builder token(Supplier<String> token) {
      this.token = Objects.requireNonNull(token);
      tokenMayVary = true;
      return this;
    }

    /** Trusts the certificates of a PEM file, instead of the JVM's. */
    public Builder caFile(Path file) {
      caFile = Objects.requireNonNull(file);
      return this;
    }

    /** Presents a client certificate. Both files are PEM, and the key is unencrypted PKCS #8. */
    public Builder certificate(Path certificateFile, Path keyFile) {
      this.certificateFile = Objects.requireNonNull(certificateFile);
      this.keyFile = Objects.requireNonNull(keyFile);
      return this;
    }

    /** Uses a TLS context, instead of {@link #caFile} and {@link #certificate}. */
    public Builder sslContext(SSLContext context) {
      sslContext = Objects.requireNonNull(context);
      return this;
    }

    /** Sets how long one attempt may send and receive nothing, by default 15 s. */
    public Builder timeout(Duration timeout) {
      this.timeout = Arguments.positive(timeout, "timeout");
      return this;
    }

    /** Sets how often a request is sent, to all nodes together, by default 10 times. */
    public Builder attempts(int attempts) {
      Arguments.require(attempts > 0, "the attempts must be positive");
      this.attempts = attempts;
      return this;
    }

    /**
     * Limits each request with its retries. In a scan, the time restarts with each progress. The default is 30 s, or more for a large body,
     * a long timeout or explicit attempts. {@link Table#withDeadline} limits an entire call instead.
     */
    public Builder deadline(Duration deadline) {
      this.deadline = Arguments.positive(deadline, "deadline");
      return this;
    }

    /**
     * Sets whether concurrent gets of one key each may share a request, as they do by default. That saves CPU time, but a get may wait a
     * millisecond for the others, and then for their rows. Gets are never combined if the token has a supplier.
     */
    public Builder combineGets(boolean combine) {
      combineGets = combine;
      return this;
    }

    /** Checks the settings and reads their files. It does not connect. */
    public NyalaClient build() {
      boolean files = caFile != null || certificateFile != null;
      Arguments.require(!files || sslContext == null, "pass either an SSLContext or PEM files");
      return new NyalaClient(new Cluster(this, files ? Pem.context(caFile, certificateFile, keyFile) : sslContext));
    }
  }
}
