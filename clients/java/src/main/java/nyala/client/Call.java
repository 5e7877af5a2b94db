package nyala.client;

import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** One request with its retries, by the rules of docs/internals/clients.md. */
final class Call implements AutoCloseable {
  private static final int SLOW_READS_MAX = 3;
  /** After these, a put without a source has written nothing. */
  private static final Set<String> UNWRITTEN_CODES = Set.of("not_ready", "busy", "provider_down", "not_written", "catalog_unavailable");
  /** With these, a proxy rejects a request instead of forwarding it. */
  private static final Set<Integer> UNFORWARDED_STATUSES = Set.of(400, 401, 403, 404, 405, 411, 413, 414, 431);

  private final Cluster cluster;
  private final Request request;
  private final Deadline callDeadline;
  private final Set<Integer> oldNodes = new HashSet<>();
  private Deadline deadline;
  private Exchange exchange; // null between attempts
  private int node;
  private int attempts;
  private int slowReads;
  private NyalaException previous;
  private boolean uncertain;

  Call(Cluster cluster, Request request, Deadline callDeadline) {
    this.cluster = cluster;
    this.request = request;
    this.callDeadline = callDeadline;
    restart();
  }

  /** Returns 25 to 50 ms for the first attempt, and twice as much for each of the next six. */
  static Duration backoff(int attempt) {
    return Duration.ofMillis(ThreadLocalRandom.current().nextLong(25, 51) << Math.min(Math.max(attempt - 1, 0), 6));
  }

  /** Reads a complete response. */
  <T> T run(Function<Exchange, T> reader) {
    try {
      return read(reader);
    } finally {
      close();
    }
  }

  /** Reads from the current response. If that fails or there is none, it sends the request, and passes the reader the new one. */
  <T> T read(Function<Exchange, T> reader) {
    try {
      while (true) {
        try {
          if (exchange == null) {
            send();
          }
          return reader.apply(exchange);
        } catch (Json.Malformed e) {
          pauseOrThrow(exchange.unavailable("the response is incomplete or not Nyala's: " + e.getMessage(), null));
        } catch (ServerException | UnavailableException e) {
          pauseOrThrow(e);
        }
        if (request.write != null && request.write.expired.getAsBoolean()) {
          throw new UnavailableException("no node has confirmed the batch within an hour", previous);
        }
      }
    } catch (RuntimeException e) { // also from the token's supplier
      close();
      boolean decided = e instanceof ServerException && ((ServerException) e).decided();
      throw uncertain && !decided ? UnknownOutcomeException.of(e) : e;
    }
  }

  /** Resets the limits, after a scan has made progress. */
  void restart() {
    deadline = cluster.deadline(callDeadline, request.body.length);
    attempts = 0;
    slowReads = 0;
    previous = null;
    oldNodes.clear();
  }

  /** Reports whether a failed attempt can have taken effect, or still can. */
  boolean uncertain() {
    return uncertain;
  }

  @Override
  public void close() {
    if (exchange != null) {
      exchange.close();
      exchange = null;
    }
  }

  private void send() {
    node = cluster.current();
    exchange = new Exchange(cluster, cluster.nodes.get(node), request, () -> deadline);
    exchange.send(slowReads < SLOW_READS_MAX ? TimeUnit.MILLISECONDS.toNanos((1000L << slowReads) + request.keys) : Long.MAX_VALUE);
  }

  private void pauseOrThrow(NyalaException failure) {
    Exchange failed = exchange;
    if (failed == null) { // the token's supplier has thrown it
      throw failure;
    }
    close();
    boolean effect = request.write != null && failed.sent() && !provesUnwritten(failure);
    uncertain |= effect;
    boolean old = failure.code().equals("not_found") || failure.code().equals("unknown_parameter");
    NyalaException error = old ? explainOldNode(failure) : failure;
    if (Thread.currentThread().isInterrupted() || !old && !isTransient(error)) {
      throw error;
    }
    boolean waiting = request.awaitsRecord && error.code().equals("not_in_yet");
    if (!waiting) {
      cluster.leave(node);
    }
    if (deadline.passed()) {
      throw explainDeadline(error);
    }
    if (effect && !mayRepeatEffect(error)) {
      throw error;
    }
    if (failed.slow()) {
      slowReads++;
      return;
    }
    previous = error;
    boolean anotherOldNode = old && oldNodes.add(node);
    if (!waiting && !anotherOldNode) {
      attempts++;
    }
    if (attempts >= cluster.attempts || oldNodes.size() == cluster.nodes.size()) {
      throw error;
    }
    pause(error);
  }

  private boolean mayRepeatEffect(NyalaException error) {
    return request.write.source != null || request.write.resend || request.write.idempotent && error.status() == 429;
  }

  private void pause(NyalaException error) {
    Duration pause = backoff(attempts);
    if (error instanceof ServerException) {
      pause = Collections.max(List.of(pause, ((ServerException) error).retryAfter));
    }
    if (pause.compareTo(Duration.ofNanos(deadline.remainingNanos())) >= 0) {
      throw error;
    }
    deadline.sleep(pause);
  }

  /** The attempt before says more than one that the deadline has cut short. */
  private NyalaException explainDeadline(NyalaException error) {
    if (previous == null || error instanceof ServerException) {
      return error;
    }
    if (previous instanceof ServerException) {
      return previous;
    }
    return new UnavailableException(error.getMessage() + ", after " + previous.getMessage(), previous);
  }

  private static NyalaException explainOldNode(NyalaException error) {
    return new ServerException(error.status(), error.code(), error.getMessage() + "; this client needs nodes of release 0.5.0 or later");
  }

  private static boolean isTransient(NyalaException error) {
    return error instanceof UnavailableException || error.status() >= 500 || error.status() == 408 || error.status() == 429;
  }

  private boolean provesUnwritten(NyalaException error) {
    if (error.code().isEmpty()) {
      return error.status() / 100 == 3 || UNFORWARDED_STATUSES.contains(error.status());
    }
    if (error.status() / 100 == 4) {
      return !error.code().equals("sequence_cancelled");
    }
    return request.write.source == null && UNWRITTEN_CODES.contains(error.code());
  }
}
