package nyala.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.URI;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Timeouts, interrupts and the reuse of connections. */
@Timeout(120)
class TransportTest {
  private static final Map<String, ?> KEY = Map.of("id", 1);
  private static final Map<String, ?> LARGE = Map.of("id", 1, "v", "x".repeat(15 << 20));

  private final FakeNode node = new FakeNode("string");
  private final CountDownLatch disconnected = new CountDownLatch(1);

  TransportTest() throws IOException {
  }

  @AfterEach
  void stop() throws IOException {
    node.close();
    disconnected.countDown();
  }

  private Table withOneShortAttempt() {
    return node.builder().timeout(Duration.ofSeconds(2)).attempts(1).build().table("t");
  }

  private void stallAfter(String response) {
    node.handler = (socket, bytes) -> {
      FakeNode.send(socket, response);
      try {
        node.record(socket, bytes + 1);
      } finally {
        disconnected.countDown();
      }
    };
  }

  @Test
  void closesAConnectionWithoutResponse() throws InterruptedException {
    stallAfter("");
    assertThrows(UnknownOutcomeException.class, () -> node.table().withDeadline(Duration.ofSeconds(2)).put(KEY));
    disconnected.await();
  }

  @Test
  void closesAStalledResponse() throws InterruptedException {
    stallAfter("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{");
    assertThrows(UnavailableException.class, () -> withOneShortAttempt().get(KEY));
    disconnected.await();
  }

  @Test
  void closedScanDisconnectsAndNeverLooksComplete() throws InterruptedException {
    stallAfter("HTTP/1.1 200 OK\r\nContent-Length: 999\r\n\r\n{\"head\":{\"timestamp\":1," + node.columns + "}}\n{\"rows\":[{}]}\n");
    Scan scan = node.table().scan(new Query());
    Iterator<Row> rows = scan.iterator();
    assertThrows(IllegalStateException.class, scan::iterator);
    scan.close();
    assertThrows(IllegalStateException.class, rows::hasNext);
    disconnected.await();
  }

  @Test
  void uploadMayOutlastTheTimeout() {
    node.handler = (socket, bytes) -> {
      for (int left = bytes; left > 0; left -= 1 << 20) {
        node.record(socket, Math.min(left, 1 << 20));
        Thread.sleep(170);
      }
      FakeNode.respond(socket, 200, FakeNode.WRITTEN);
    };
    assertEquals(1, withOneShortAttempt().put(LARGE).rows());
  }

  @Test
  void abandonedUploadIsNeverCompleted() throws InterruptedException {
    var abandoned = new CountDownLatch(1);
    node.handler = (socket, bytes) -> {
      abandoned.await();
      node.record(socket, bytes);
    };
    assertThrows(UnavailableException.class, () -> withOneShortAttempt().put(LARGE));
    abandoned.countDown();
    assertFalse(node.bodies.take().endsWith("\n"));
  }

  @Test
  void neverResendsAWrite() {
    node.handler = (socket, bytes) -> {
      node.record(socket, bytes);
      socket.close();
    };
    assertThrows(UnknownOutcomeException.class, () -> node.table().put(KEY));
    assertEquals(1, node.bodies.stream().filter(body -> !body.isEmpty()).count());
  }

  @Test
  void writeAvoidsAConnectionThatTheNodeHasEnded() throws IOException {
    Table table = withOneShortAttempt();
    table.put(KEY);
    node.connections.get(0).shutdownOutput();
    table.put(KEY);
    FakeNode.respond(node.connections.get(1), 408, "");
    table.put(KEY);
    assertEquals(3, node.bodies.size());
  }

  @Test
  void readsARejectionDuringTheUpload() {
    node.handler = (socket, bytes) -> {
      FakeNode.respond(socket, 403, "");
      disconnected.await();
    };
    Table table = withOneShortAttempt();
    assertEquals(403, assertThrows(ServerException.class, () -> table.put(LARGE)).status());
    node.handler = node.responding(200, FakeNode.WRITTEN);
    table.put(KEY);
  }

  @Test
  void interruptEndsAnUpload() {
    Thread caller = Thread.currentThread();
    node.handler = (socket, bytes) -> {
      caller.interrupt();
      disconnected.await();
    };
    assertThrows(UnavailableException.class, () -> node.table().put(LARGE));
    assertTrue(Thread.interrupted());
  }

  @Test
  void closedClientConnectsAgain() {
    NyalaClient client = node.builder().build();
    client.table("t").put(KEY);
    client.close();
    client.table("t").put(KEY);
    client.table("t").put(KEY);
    assertEquals(2, node.connections.size());
  }

  @Test
  void interruptEndsACall() {
    Thread caller = Thread.currentThread();
    node.handler = (socket, bytes) -> {
      node.record(socket, bytes);
      caller.interrupt();
    };
    Table table = node.table();
    assertThrows(UnknownOutcomeException.class, () -> table.put(KEY, new WriteOptions().resend(true)));
    assertThrows(UnavailableException.class, () -> table.put(KEY));
    assertTrue(Thread.interrupted());
    assertEquals(1, node.bodies.size());
  }

  @Test
  void requestsShareConnectionsAndStartNoThreads() {
    Table table = node.table().withDeadline(ChronoUnit.FOREVER.getDuration());
    long threads = ManagementFactory.getThreadMXBean().getTotalStartedThreadCount();
    for (int i = 0; i < 200; i++) {
      table.put(KEY);
    }
    assertTrue(node.connections.size() < 10);
    assertTrue(ManagementFactory.getThreadMXBean().getTotalStartedThreadCount() - threads < 20);
  }

  @Test
  void ignoresTheProxyOfTheJvm() throws IOException {
    ProxySelector before = ProxySelector.getDefault();
    try (var proxy = new FakeNode("string")) {
      ProxySelector.setDefault(ProxySelector.of(new InetSocketAddress("127.0.0.1", URI.create("//" + proxy.address()).getPort())));
      node.table().put(KEY);
      assertEquals(List.of(), proxy.connections);
    } finally {
      ProxySelector.setDefault(before);
    }
  }
}
