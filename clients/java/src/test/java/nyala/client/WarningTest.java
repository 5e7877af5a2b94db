package nyala.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

/** What a node says about a request that it has accepted. */
class WarningTest {
  private static String written(String warning) {
    return "{\"rows\":1,\"ignored\":0,\"timestamp\":1,\"warning\":\"" + warning + "\"}";
  }

  @Test
  void isLoggedOnce() throws IOException {
    List<String> logged = new CopyOnWriteArrayList<>();
    Logger logger = Logger.getLogger("nyala.client");
    logger.setFilter(line -> !logged.add(line.getMessage()));
    try (var node = new FakeNode("int64")) {
      Table table = node.table();
      for (String response : List.of(written("of a put"), FakeNode.WRITTEN, written("of a put"))) {
        node.handler = node.responding(200, response);
        table.put(List.of(Map.of("id", 1)));
      }

      String head = "{\"head\":{\"timestamp\":1," + node.columns + ",\"warning\":\"of a scan\"},\"resume\":\"a\"}\n";
      node.handler = node.responding(200, head + "{\"end\":{\"rows\":0}}\n");
      try (Scan scan = table.scan(new Query())) {
        assertFalse(scan.iterator().hasNext());
      }

      node.handler = node.responding(200, written("of a writer"));
      RowWriter writer = table.writer();
      writer.write(Map.of("id", 1));
      writer.flush();
      assertEquals(List.of("table t: of a put", "table t: of a scan", "table t: of a writer"), logged);
      writer.close();
    } finally {
      logger.setFilter(null);
    }
  }
}
