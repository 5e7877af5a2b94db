package nyala.client;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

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
    var call = new Call(routes.cluster, request(keys), deadline); // its deadline includes the time of a combined request
    Supplier<List<Row>> alone = () -> call.run(response -> read(response, keys.size()));
    boolean readsNow = fields.size() == (fields.containsKey("columns") ? 1 : 0);
    if (items.size() == 1 && readsNow && routes.cluster.combinesGets(deadline)) {
      rows.add(routes.gets.get(schema.tag + columns(), keys.get(0), () -> alone.get().get(0), this::attempt));
    } else {
      rows.addAll(alone.get());
    }
  }

  /** Sends the keys of several calls, without retries. */
  private List<Row> attempt(List<byte[]> keys, Deadline until) {
    Cluster cluster = routes.cluster;
    try (var exchange = new Exchange(cluster, cluster.nodes.get(cluster.current()), request(keys), () -> until)) {
      exchange.send(Long.MAX_VALUE);
      return read(exchange, keys.size());
    }
  }

  private String columns() {
    return fields.containsKey("columns") ? ",\"columns\":" + Encoder.json(fields.get("columns")) : "";
  }

  private Request request(List<byte[]> keys) {
    Request request = routes.request("POST", "/get").parameter("schema", schema.tag);
    for (String name : List.of("at", "after", "timeout")) {
      request.parameter(name, fields.get(name));
    }
    request.body = join("{\"keys\":[", keys, ",", "]" + columns() + "}");
    request.keys = keys.size();
    request.awaitsRecord = fields.containsKey("timeout");
    return request;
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
