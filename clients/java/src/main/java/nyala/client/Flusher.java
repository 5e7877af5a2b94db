package nyala.client;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * A thread that flushes a writer periodically, and a shutdown hook that does so at exit. A writer has one only while it holds rows, so one
 * that is never closed can still be collected.
 */
final class Flusher {
  private final CountDownLatch stopped = new CountDownLatch(1);
  private final Thread hook;

  Flusher(Duration period, Runnable periodically, Runnable atExit) {
    hook = new Thread(atExit, "nyala-writer-exit");
    Thread thread = new Thread(() -> run(period, periodically), "nyala-writer");
    thread.setDaemon(true);
    thread.start();
  }

  /** Registers the hook, or returns false if the JVM is already exiting. */
  boolean register() {
    try {
      Runtime.getRuntime().addShutdownHook(hook);
      return true;
    } catch (IllegalStateException e) {
      return false;
    }
  }

  void stop() {
    stopped.countDown();
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      // The hook is already running.
    }
  }

  private void run(Duration period, Runnable flush) {
    try {
      while (!stopped.await(period.toNanos(), TimeUnit.NANOSECONDS)) {
        flush.run();
      }
    } catch (InterruptedException e) {
      RowWriter.LOG.log(Level.WARNING, "a writer's thread was interrupted, so its rows wait for the next flush");
    }
  }
}
