package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.ObjectOutputStream;
import java.io.OutputStream;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A writer's threads, and the JVM's exit. */
@Timeout(120)
class RowWriterTest {
  private static final Map<String, ?> KEY = Map.of("id", 1);
  private static final String BAD_ROW =
      "{\"error\":{\"code\":\"bad_row\",\"message\":\"m\",\"rows\":[{\"position\":1,\"message\":\"m\"}]}}";

  private final FakeNode node = new FakeNode("string");

  RowWriterTest() throws IOException {
  }

  /** A program that does not close its writer. */
  static final class Unclosed {
    public static void main(String[] args) {
      try (NyalaClient client = NyalaClient.builder(args[0]).build()) {
        RowWriter writer = client.table("t").writer(new WriterOptions().flushAge(Duration.ofHours(1)));
        if (args[1].equals("hook")) {
          Runtime.getRuntime().addShutdownHook(new Thread(() -> writer.write(KEY)));
        } else {
          writer.write(KEY);
        }
      }
    }
  }

  @AfterEach
  void stop() throws IOException {
    node.close();
  }

  private String stderrAfterWriteIn(String thread) throws IOException {
    Process process = new ProcessBuilder(System.getProperty("java.home") + "/bin/java", "-cp", System.getProperty("java.class.path"),
        Unclosed.class.getName(), node.address(), thread).start();
    return new String(process.getErrorStream().readAllBytes(), UTF_8);
  }

  @Test
  void exitFlushesOrReports() throws IOException {
    assertFalse(stderrAfterWriteIn("main").contains("nyala"));
    assertEquals("{\"id\":1}\n", node.bodies.remove());
    assertTrue(stderrAfterWriteIn("hook").contains("further rows are lost"));
    node.handler = node.responding(403, "");
    assertTrue(stderrAfterWriteIn("main").contains("may lose 1 rows"));
  }

  @Test
  void unclosedWriterIsCollectedAfterItsFlush() throws InterruptedException {
    RowWriter writer = node.table().writer(new WriterOptions().flushAge(Duration.ofMillis(100)));
    writer.write(KEY);
    var reference = new WeakReference<>(writer);
    writer = null;
    while (reference.get() != null) {
      System.gc();
      Thread.sleep(20);
    }
    assertEquals(1, node.bodies.size());
  }

  @Test
  void callbackMayWriteDuringClose() {
    node.handler = node.responding(400, BAD_ROW);
    var writer = new AtomicReference<RowWriter>();
    writer.set(node.table().writer(new WriterOptions().onRejected((row, error) -> {
      node.handler = node.responding(200, FakeNode.WRITTEN);
      writer.get().write(row.with("v", "fixed"));
    })));
    writer.get().write(KEY);
    writer.get().close();
    assertEquals(List.of("{\"id\":1}\n", "{\"id\":1,\"v\":\"fixed\"}\n"), List.copyOf(node.bodies));
  }

  @Test
  void flushThatWaitsForAnotherHasAnUnknownOutcome() throws InterruptedException {
    var released = new CountDownLatch(1);
    node.handler = (socket, bytes) -> {
      node.record(socket, bytes);
      released.await();
      FakeNode.respond(socket, 200, FakeNode.WRITTEN);
    };
    try (RowWriter writer = node.table().writer(new WriterOptions().flushAge(Duration.ofMillis(1)))) {
      writer.write(KEY);
      node.bodies.take();
      NyalaException error = assertThrows(NyalaException.class, () -> writer.flush(Duration.ofMillis(50)));
      released.countDown();
      assertEquals(UnknownOutcomeException.class, error.getClass());
    }
  }

  @Test
  void batchIsNotResentOnceItsSourceMayBeDeleted() {
    var now = new AtomicReference<>(Instant.EPOCH);
    var options = new WriterOptions().flushAge(Duration.ofHours(1));
    options.clock = now::get;
    node.handler = node.responding(502, "");
    RowWriter writer = node.builder().attempts(1).build().table("t").writer(options);
    writer.write(KEY);
    assertThrows(UnknownOutcomeException.class, writer::flush);
    now.set(Instant.ofEpochSecond(3601));
    assertEquals(1, assertThrows(UnknownOutcomeException.class, writer::close).rejectedRows().size());
    assertEquals(1, node.bodies.size());
  }

  @Test
  void longFlushStopsOnceItsSourceMayBeDeleted() {
    var options = new WriterOptions().flushAge(Duration.ofHours(1));
    options.clock = () -> Instant.ofEpochSecond(2000L * node.bodies.size());
    node.handler = node.responding(502, "");
    RowWriter writer = node.builder().attempts(4).build().table("t").writer(options);
    writer.write(KEY);
    assertThrows(UnknownOutcomeException.class, () -> writer.close(Duration.ofDays(1)));
    assertEquals(2, node.bodies.size());
  }

  @Test
  void skippedRowsAreBounded() {
    node.handler = node.responding(400, BAD_ROW);
    RowWriter writer = node.table().writer();
    Collections.nCopies(3, Map.of("id", 1, "v", "x".repeat(8 << 20))).forEach(writer::write);
    ServerException error = assertThrows(ServerException.class, writer::close);
    assertEquals(2, error.rejectedRows().size());
    assertTrue(error.getMessage().contains("skipped 3"));
  }

  @Test
  void failingCallbackLosesNoRow() throws IOException {
    node.handler = node.responding(400, BAD_ROW);
    RowWriter writer = node.table().writer(new WriterOptions().onRejected((row, error) -> row.getLong("absent")));
    writer.write(KEY);
    ServerException error = assertThrows(ServerException.class, writer::close);
    assertEquals(Map.of("id", 1L), error.rejectedRows().get(0).row());
    new ObjectOutputStream(OutputStream.nullOutputStream()).writeObject(error); // as Spark does with a task's failure
  }
}
