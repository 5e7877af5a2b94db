package nyala.client;

import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The options of a read. Without any, it reads all columns of the current rows. A call rejects the options that do not apply to it.
 *
 * <p>Each method changes this query and returns it. Calls never change it.
 */
public final class Query {
  /** The order of a scan's rows. */
  public enum Order {
    /** By primary key, ascending. */
    KEY,
    /** By primary key, descending. */
    KEY_DESC
  }

  private final Row fields = new Row(); // as in the body of a scan

  /** Creates a query without options. */
  public Query() {
  }

  /** Reads only these columns or paths. */
  public Query columns(String... names) {
    return set("columns", List.of(names));
  }

  /** Adds a condition, as in {@code where("name = ? and id in ?", name, ids)}. See {@link Condition#of}. */
  public Query where(String text, Object... arguments) {
    return where(Condition.of(text, arguments));
  }

  /** Adds a condition. All must hold. */
  public Query where(Condition condition) {
    List<Object> all = new ArrayList<>((List<?>) fields.getOrDefault("where", List.of()));
    all.add(condition.toString());
    return set("where", all);
  }

  /** Sorts the rows, which are otherwise unordered. */
  public Query order(Order order) {
    return set("order", order.name().toLowerCase(Locale.ROOT));
  }

  /** Returns at most this many rows, which must be positive. */
  public Query limit(long rows) {
    Arguments.require(rows > 0, "the limit must be positive");
    return set("limit", rows);
  }

  /** Reads the table as of a time in microseconds since 1970, such as {@link Written#timestamp}. */
  public Query at(long timestamp) {
    return set("at", timestamp);
  }

  /** Reads the table no earlier than a time in microseconds since 1970. */
  public Query after(long timestamp) {
    fields.remove("timeout");
    return set("after", Long.toString(timestamp));
  }

  /** Waits until a Kafka record is readable, and fails with {@code not_in_yet} at the deadline. */
  public Query after(String topic, int partition, long offset) {
    set("timeout", Request.RECORD_WAIT.toSeconds() + "s");
    return set("after", topic + ":" + partition + ":" + offset);
  }

  /** Groups an aggregate by columns, paths or buckets, such as {@code bucket(created_at,1h)}. */
  public Query groupBy(String... terms) {
    return set("group_by", List.of(terms));
  }

  /** Sets the zone of an aggregate's buckets, which is otherwise UTC. */
  public Query timeZone(ZoneId zone) {
    return set("time_zone", zone.equals(ZoneOffset.UTC) ? "UTC" : zone.getId());
  }

  /** Returns a copy of the fields, for a call that takes the given ones besides at and after. */
  Row fieldsFor(String call, String... allowed) {
    Row copy = new Row();
    fields.forEach((name, value) -> {
      if (!List.of(allowed).contains(name) && !List.of("at", "after", "timeout").contains(name)) {
        throw new IllegalArgumentException(name + " does not apply to " + call);
      }
      copy.put(name, value);
    });
    return copy;
  }

  private Query set(String name, Object value) {
    if (List.of().equals(value)) {
      fields.remove(name);
    } else {
      fields.put(name, value);
    }
    return this;
  }
}
