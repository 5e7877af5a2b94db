// Reads a topic of reference events into a QuestDB table. doc.go describes the protocol.
// Usage: java KafkaToQuestDB BROKER TOPIC GROUP PARTITIONS THREADS ADDRESS

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.questdb.client.Sender;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.temporal.ChronoUnit;
import java.util.List;

public class KafkaToQuestDB implements KafkaLoop.Sink {
  static final JsonFactory JSON = new JsonFactory();
  static final String TABLE = """
      create table events (tenant int, event_time timestamp, event_id long, user_id varchar, session uuid, event_name symbol,
        url varchar, country symbol, duration_ms long, value double, ok boolean)
      timestamp(event_time) partition by hour wal dedup upsert keys(event_time, tenant, event_id)""";

  /** Each poll uses CPU time that is charged to QuestDB. */
  static final long POLL_MILLIS = 100;

  private final Sender sender;

  // The fields of the current event. A line starts with its symbols, so it cannot be written while the event is parsed.
  private final StringBuilder userId = new StringBuilder();
  private final StringBuilder session = new StringBuilder();
  private final StringBuilder eventName = new StringBuilder();
  private final StringBuilder url = new StringBuilder();
  private final StringBuilder country = new StringBuilder();
  private long tenant;
  private long eventTime;
  private long eventId;
  private long duration;
  private double value;
  private boolean ok;

  KafkaToQuestDB(String address) {
    sender = Sender.fromConfig("http::addr=" + address + ";auto_flush=off;request_timeout=120000;");
  }

  public static void main(String[] args) {
    KafkaLoop.exitAfter(() -> run(new KafkaLoop(args), args[5]));
  }

  static long run(KafkaLoop loop, String address) throws Exception {
    query(address, TABLE);
    KafkaLoop.step("ready");
    loop.copy(() -> new KafkaToQuestDB(address));

    // Acknowledged rows are at first only in a log, which queries do not read.
    while (number(address, "select sequencerTxn - writerTxn from wal_tables() where name = 'events' and not suspended") > 0) {
      Thread.sleep(POLL_MILLIS);
    }
    KafkaLoop.step("readable");
    KafkaLoop.step("flushed");
    return number(address, "select count() from events");
  }

  @Override
  public void add(byte[] event) throws IOException {
    decode(event);
    sender.table("events")
        .symbol("event_name", eventName)
        .symbol("country", country)
        .longColumn("tenant", tenant)
        .longColumn("event_id", eventId)
        .stringColumn("user_id", userId)
        .stringColumn("session", session)
        .stringColumn("url", url)
        .longColumn("duration_ms", duration)
        .doubleColumn("value", value)
        .boolColumn("ok", ok)
        .at(eventTime, ChronoUnit.MICROS);
  }

  @Override
  public void flush() {
    sender.flush();
  }

  private void decode(byte[] event) throws IOException {
    try (JsonParser parser = JSON.createParser(event)) {
      parser.nextToken();
      while (parser.nextToken() == JsonToken.FIELD_NAME) {
        String name = parser.currentName();
        parser.nextToken();
        switch (name) {
          case "tenant" -> tenant = parser.getLongValue();
          case "event_time" -> eventTime = parser.getLongValue();
          case "event_id" -> eventId = parser.getLongValue();
          case "user_id" -> copyText(parser, userId);
          case "session" -> copyText(parser, session);
          case "event_name" -> copyText(parser, eventName);
          case "url" -> copyText(parser, url);
          case "country" -> copyText(parser, country);
          case "duration_ms" -> duration = parser.getLongValue();
          case "value" -> value = parser.getDoubleValue();
          case "ok" -> ok = parser.getBooleanValue();
          default -> throw new IOException("unknown field " + name);
        }
      }
    }
  }

  static void copyText(JsonParser parser, StringBuilder to) throws IOException {
    to.setLength(0);
    to.append(parser.getTextCharacters(), parser.getTextOffset(), parser.getTextLength());
  }

  /** Returns the only value of a statement's result. */
  static long number(String address, String sql) throws IOException {
    String result = query(address, sql);
    List<String> lines = result.lines().toList();
    if (lines.size() != 2) {
      throw new IOException(sql + ": got " + result + ", want a header and one row");
    }
    return Long.parseLong(lines.get(1));
  }

  /** Returns a statement's result as CSV. */
  static String query(String address, String sql) throws IOException {
    String route = sql.startsWith("select") ? "/exp" : "/exec";
    URI request = URI.create("http://" + address + route + "?query=" + URLEncoder.encode(sql, StandardCharsets.UTF_8));
    try (InputStream response = request.toURL().openStream()) {
      return new String(response.readAllBytes(), StandardCharsets.UTF_8);
    }
  }
}
