package nyala.client;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;

/** An instant on the monotonic clock. Where a method takes the deadline of a call, null means the client's for each request. */
final class Deadline {
  static final Deadline PASSED = after(Duration.ZERO);

  private final long nanos;

  private Deadline(long nanos) {
    this.nanos = nanos;
  }

  static Deadline after(Duration duration) {
    return new Deadline(System.nanoTime() + duration.toNanos());
  }

  /** Returns the earlier of this deadline and the end of a wait that begins now. */
  Deadline within(long waitNanos) {
    return waitNanos < remainingNanos() ? new Deadline(System.nanoTime() + waitNanos) : this;
  }

  /** Returns the timeout for a socket, to which 0 would mean none. */
  int timeoutMillis() {
    return (int) Math.min(Math.max(remainingNanos(), 0) / 1_000_000 + 1, Integer.MAX_VALUE);
  }

  long remainingNanos() {
    return nanos - System.nanoTime();
  }

  boolean passed() {
    return remainingNanos() <= 0;
  }

  /** Sleeps for a duration, or until this deadline. */
  void sleep(Duration duration) {
    try {
      TimeUnit.NANOSECONDS.sleep(Math.min(duration.toNanos(), remainingNanos()));
    } catch (InterruptedException e) {
      throw UnavailableException.interrupted(e);
    }
  }

  /** Acquires one of a writer's locks. */
  void acquire(Lock lock) {
    try {
      if (!lock.tryLock(remainingNanos(), TimeUnit.NANOSECONDS)) {
        throw new UnavailableException("the deadline has passed while the writer was busy with an earlier batch", null);
      }
    } catch (InterruptedException e) {
      throw UnavailableException.interrupted(e);
    }
  }
}
