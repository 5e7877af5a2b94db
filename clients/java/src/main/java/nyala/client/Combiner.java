package nyala.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/**
 * Combines a table's concurrent gets of one key, because a request costs more than a row. While there are as many requests as cores, the
 * next caller waits briefly. Later callers join it, and it sends all their keys.
 *
 * <p>No key joins a request that has been sent, so a get sees each write that was acknowledged before its call. Callers share only success:
 * a combined request is one short attempt, and if it fails for any reason, each caller sends its own.
 */
final class Combiner {
  /** The shortest deadline of a get that is combined. Most of it remains after a failure. */
  static final Duration DEADLINE_MIN = Duration.ofSeconds(1);

  private static final int KEYS_MAX = 16; // a node reads them in turn
  private static final Duration PAUSE = Duration.ofSeconds(5); // after a failure, so that a node in trouble does not get each key twice

  private final Semaphore requests;
  private final Duration linger;
  private final Duration timeout;
  private final Map<String, Group> open = new HashMap<>(); // guarded by this
  private volatile Deadline pausedUntil = Deadline.PASSED;

  /** The gets of one request. */
  private static final class Group {
    final List<byte[]> keys = new ArrayList<>(); // final once the group is not open
    final CountDownLatch done = new CountDownLatch(1);
    volatile List<Row> rows; // null unless the request has succeeded
  }

  Combiner() {
    this(Math.max(2, Runtime.getRuntime().availableProcessors()), Duration.ofMillis(1), DEADLINE_MIN.dividedBy(4));
  }

  Combiner(int requests, Duration linger, Duration timeout) {
    this.requests = new Semaphore(requests);
    this.linger = linger;
    this.timeout = timeout;
  }

  /** Returns the row of a key, or null. Gets of equal kind differ only in their keys. */
  Row get(String kind, byte[] key, Supplier<Row> alone, BiFunction<List<byte[]>, Deadline, List<Row>> together) {
    if (!pausedUntil.passed()) {
      return alone.get();
    }
    Group group;
    int index;
    synchronized (this) {
      group = open.computeIfAbsent(kind, absent -> new Group());
      index = group.keys.size();
      group.keys.add(key);
      if (group.keys.size() == KEYS_MAX) {
        open.remove(kind);
      }
    }
    boolean counted = false;
    try {
      if (index > 0) {
        group.done.await(linger.plus(timeout).toNanos(), TimeUnit.NANOSECONDS);
      } else {
        counted = awaitTurn(kind, group);
        send(group, together);
      }
      return group.rows == null ? alone.get() : group.rows.get(index);
    } catch (InterruptedException e) {
      throw UnavailableException.interrupted(e);
    } finally {
      if (counted) {
        requests.release();
      }
    }
  }

  /** Collects keys until a request ends or the time is up, and reports whether it has acquired a permit. */
  private boolean awaitTurn(String kind, Group group) throws InterruptedException {
    try {
      return requests.tryAcquire(linger.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      group.done.countDown();
      throw e;
    } finally {
      synchronized (this) {
        open.remove(kind, group);
      }
    }
  }

  private void send(Group group, BiFunction<List<byte[]>, Deadline, List<Row>> together) {
    try {
      if (group.keys.size() > 1) {
        group.rows = together.apply(group.keys, Deadline.after(timeout));
      }
    } catch (RuntimeException e) { // the caller whom it concerns gets it again
      pausedUntil = Deadline.after(PAUSE);
    } finally {
      group.done.countDown();
    }
  }
}
