package nyala.client;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** One call of getMany. */
final class Get extends Parts {
  private static final int KEYS_MAX = 10_000;

  private final Row fields;
  private final List<Row> rows = new ArrayList<>();

  Get(Routes routes, Collection<? extends Map<String, ?>> keys, Row fields, Deadline deadline) {
    super(routes, keys, deadline);
    this.fields = fields;
  }

  List<Row> run() {
    if (!items.isEmpty()) {
      sendAll(KEYS_MAX, true);
    }
    return rows;
  }

  @Override
  byte[] encode(Map<String, ?> key, int index) {
    return schema.encodeKey(key, index);
  }

  @Override
  void send(List<byte[]> keys) {
    Request request = routes.request("POST", "/get").parameter("schema", schema.tag);
    for (String name : List.of("at", "after", "timeout")) {
      request.parameter(name, fields.get(name));
    }
    String columns = fields.containsKey("columns") ? ",\"columns\":" + Encoder.json(fields.get("columns")) : "";
    request.body = join("{\"keys\":[", keys, ",", "]" + columns + "}");
    request.keys = keys.size();
    request.awaitsRecord = fields.containsKey("timeout");
    rows.addAll(new Call(routes.cluster, request, deadline).run(response -> read(response, keys.size())));
  }

  private List<Row> read(Exchange response, int keys) {
    Row body = response.readObject();
    Column type = body.get("columns") == null ? schema.row : Column.rowOf(body);
    List<Row> part = new ArrayList<>(keys);
    for (Object row : Json.field(body, "rows", List.class)) {
      part.add((Row) Decoder.STRICT.decode(type, row));
    }
    if (part.size() != keys) {
      throw new Json.Malformed("got " + part.size() + " rows for " + keys + " keys");
    }
    if (done + keys < items.size()) { // the other parts read at the same instant
      String timestamp = response.header("Nyala-Timestamp");
      if (timestamp.isEmpty()) {
        throw new Json.Malformed("the header Nyala-Timestamp is missing");
      }
      fields.keySet().retainAll(Set.of("columns"));
      fields.put("at", timestamp);
    }
    return part;
  }
}
