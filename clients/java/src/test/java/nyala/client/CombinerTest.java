package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Which gets share a request, and what they do not share. */
@Timeout(120)
class CombinerTest {
  private final Combiner combiner = new Combiner(1, Duration.ofHours(1), Duration.ofHours(1));
  private final BlockingQueue<String> requests = new LinkedBlockingQueue<>();
  private final Semaphore responses = new Semaphore(0);
  private final List<FutureTask<String>> calls = new ArrayList<>();

  private List<Row> request(List<byte[]> keys, Deadline until) {
    List<String> names = keys.stream().map(key -> new String(key, UTF_8)).collect(Collectors.toList());
    requests.add(String.join(" ", names));
    try {
      responses.tryAcquire(1, TimeUnit.HOURS);
    } catch (InterruptedException e) {
      throw UnavailableException.interrupted(e);
    }
    if (names.contains("bad")) {
      throw new ServerException(400, "bad_request", "");
    }
    return names.stream().map(name -> new Row().with("id", name)).collect(Collectors.toList());
  }

  /** Starts a get, and returns when it waits. */
  private Thread get(String kind, String name) {
    byte[] key = name.getBytes(UTF_8);
    var call = new FutureTask<>(() -> {
      try {
        return combiner.get(kind, key, () -> request(List.of(key), null).get(0), this::request).getString("id");
      } catch (NyalaException e) {
        return Thread.interrupted() ? "interrupted" : e.code();
      }
    });
    calls.add(call);
    var thread = new Thread(call);
    thread.start();
    while (thread.getState() != Thread.State.TIMED_WAITING) {
      Thread.yield();
    }
    return thread;
  }

  private void assertResults(String... want) throws Exception {
    responses.release(100);
    for (int i = 0; i < want.length; i++) {
      assertEquals(want[i], calls.get(i).get());
    }
  }

  @Test
  void joinsOnlyAnUnsentRequestOfItsKind() throws Exception {
    List.of("a", "a", "b").forEach(key -> get("", key));
    get("other", "c");
    responses.release();
    assertEquals(List.of("a", "a b"), List.of(requests.take(), requests.take()));
    get("", "b");
    assertResults("a", "a", "b", "c", "b");
    assertEquals(List.of("c", "b"), List.copyOf(requests));
  }

  @Test
  void badKeyFailsOnlyItsCaller() throws Exception {
    List.of("a", "b", "bad", "c").forEach(key -> get("", key));
    assertResults("a", "b", "bad_request", "c");
  }

  @Test
  void interruptBeforeTheRequestEndsOnlyItsCall() throws Exception {
    get("", "a");
    Thread sender = get("", "b");
    get("", "c").interrupt();
    get("", "d");
    sender.interrupt();
    sender.join();
    assertResults("a", "interrupted", "interrupted", "d");
  }

  @Test
  void interruptDuringTheRequestEndsOnlyItsCall() throws Exception {
    get("", "a");
    Thread sender = get("", "b");
    get("", "c");
    responses.release();
    assertEquals(List.of("a", "b c"), List.of(requests.take(), requests.take()));
    sender.interrupt();
    sender.join();
    assertResults("a", "interrupted", "c");
  }

  @Test
  void combinedRequestWithoutResponseFailsNobody() throws Exception {
    try (var node = new FakeNode("string")) {
      node.handler = (socket, bytes) -> {
        String body = new String(socket.getInputStream().readNBytes(bytes), UTF_8);
        boolean combined = body.contains(",");
        if (combined) {
          node.bodies.add(body);
        }
        if (!combined || node.bodies.size() < 3) {
          FakeNode.respond(socket, 200, body.replace("keys", "rows"));
        }
      };
      Table table = node.builder().attempts(1).build().table("t");
      for (long i = 0; i < 8 + 4 * Runtime.getRuntime().availableProcessors(); i++) {
        Map<String, Long> key = Map.of("id", i);
        var call = new FutureTask<>(() -> {
          while (node.bodies.size() < 3) {
            assertEquals(key, table.get(key));
          }
        }, "");
        calls.add(call);
        new Thread(call).start();
      }
      for (var call : calls) {
        call.get();
      }
    }
  }

  @Test
  void needsTimeAndOneIdentity() {
    assertTrue(new Cluster(NyalaClient.builder("n1:1").token("t"), null).combinesGets(null));
    assertFalse(new Cluster(NyalaClient.builder("n1:1").token(() -> "t"), null).combinesGets(null));
    assertFalse(new Cluster(NyalaClient.builder("n1:1").combineGets(false), null).combinesGets(null));
    assertFalse(new Cluster(NyalaClient.builder("n1:1"), null).combinesGets(Deadline.after(Duration.ofMillis(500))));
  }
}
