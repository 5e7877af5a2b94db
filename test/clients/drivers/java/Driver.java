import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import nyala.client.Condition;
import nyala.client.InterruptedBatchException;
import nyala.client.NyalaClient;
import nyala.client.NyalaException;
import nyala.client.Op;
import nyala.client.Outcome;
import nyala.client.OverflowException;
import nyala.client.Page;
import nyala.client.Query;
import nyala.client.RejectedRow;
import nyala.client.ResultLostException;
import nyala.client.Row;
import nyala.client.RowWriter;
import nyala.client.Scan;
import nyala.client.ServerException;
import nyala.client.Table;
import nyala.client.UnknownOutcomeException;
import nyala.client.WriteOptions;
import nyala.client.WriterOptions;
import nyala.client.Written;

/** The conformance driver of the Java client. See ../README.md. An instance is one client. */
public final class Driver {
  private static final Map<String, Driver> CLIENTS = new ConcurrentHashMap<>();

  private final NyalaClient client;
  private final Table table;
  private final List<Row> rejected = Collections.synchronizedList(new ArrayList<>());
  private volatile RowWriter writer;

  private Driver(Row request) {
    NyalaClient.Builder builder = NyalaClient.builder(request.getList("nodes", String.class));
    ifSet(request, "timeout_ms", name -> builder.timeout(millis(request, name)));
    ifSet(request, "deadline_ms", name -> builder.deadline(millis(request, name)));
    ifSet(request, "attempts", name -> builder.attempts(request.getInt(name)));
    ifSet(request, "token", name -> builder.token(request.getString(name)));
    ifSet(request, "ca_file", name -> builder.caFile(Path.of(request.getString(name))));
    client = builder.build();
    table = client.table(request.getString("table"));
  }

  public static void main(String[] args) throws IOException {
    var in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      Row request = Lines.parse(line);
      new Thread(() -> Lines.print(respond(request))).start();
    }
    Runtime.getRuntime().halt(0); // without flushing the writers that tests have abandoned
  }

  private static Row respond(Row request) {
    Row response = new Row().with("id", request.get("id"));
    String name = request.getString("client");
    try {
      switch (request.getString("call")) {
        case "open" -> CLIENTS.put(name, new Driver(request));
        case "close" -> CLIENTS.remove(name).client.close();
        default -> CLIENTS.get(name).call(request, response);
      }
    } catch (RuntimeException | InterruptedException | Error e) {
      response.put("error", describe(e));
    }
    Driver driver = CLIENTS.get(name);
    if (driver != null && driver.writer != null) {
      response.with("position", driver.writer.position()).with("rejected", new ArrayList<>(driver.rejected));
    }
    return response;
  }

  private void call(Row request, Row response) throws InterruptedException {
    Duration deadline = request.get("deadline_ms") == null ? null : millis(request, "deadline_ms");
    Table view = deadline == null ? table : table.withDeadline(deadline);
    Query query = query(request);
    Map<String, Object> key = Tags.parse(request.get("key"));
    List<Map<String, Object>> keys = Tags.parse(list(request, "keys"));
    List<Map<String, Object>> rows = Tags.parse(list(request, "rows"));
    switch (request.getString("call")) {
      case "get" -> response.put("rows", Tags.format(Collections.singletonList(view.get(key, query))));
      case "get_many" -> response.put("rows", Tags.format(view.getMany(keys, query)));
      case "scan" -> scan(view, query, request, response);
      case "page" -> {
        Page page = view.page(query, (String) request.get("cursor"));
        response.with("rows", Tags.format(page.rows())).with("timestamp", page.timestamp()).with("cursor", page.next());
      }
      case "count" -> response.put("count", view.count(query));
      case "aggregate" -> response.put("rows", Tags.format(view.aggregate(query, strings(request, "aggregate"))));
      case "put" -> report(view.put(rows, writeOptions(request)), response);
      case "put_back" -> report(view.put(view.get(key), writeOptions(request)), response);
      case "put_if" -> report(view.putIf(rows.get(0), condition(request), writeOptions(request)), response);
      case "delete_if" -> report(view.deleteIf(key, condition(request), writeOptions(request)), response);
      case "merge_and_get" -> response.put("rows", Tags.format(view.mergeAndGet(rows, writeOptions(request))));
      case "delete_source" -> view.deleteSource(request.getString("source"));
      case "writer" -> writer = view.writer(writerOptions(request));
      case "write" -> {
        response.put("count", 0L);
        for (Map<String, Object> row : rows) {
          within(deadline, () -> writer.write(row), limit -> writer.write(row, limit));
          response.put("count", response.getLong("count") + 1);
        }
      }
      case "flush" -> within(deadline, writer::flush, writer::flush);
      case "close_writer" -> within(deadline, writer::close, writer::close);
      case "state" -> response.put("pending", writer.pending().size());
      default -> throw new UnsupportedOperationException(request.getString("call"));
    }
  }

  private static void scan(Table table, Query query, Row request, Row response) throws InterruptedException {
    List<Object> rows = new ArrayList<>();
    response.put("rows", rows);
    try (Scan scan = table.scan(query)) {
      for (Row row : scan) {
        rows.add(Tags.format(row));
        if (rows.size() == 1 && request.get("pause_ms") != null) {
          Thread.sleep(request.getLong("pause_ms"));
        }
        if (request.get("take") != null && rows.size() == request.getInt("take")) {
          break;
        }
      }
    }
  }

  private static WriteOptions writeOptions(Row request) {
    var options = new WriteOptions();
    ifSet(request, "op", name -> options.op(Op.valueOf(constant(request, name))));
    ifSet(request, "source", name -> options.source(request.getString(name), request.getLong("sequence")));
    ifSet(request, "resend", name -> options.resend(request.getBoolean(name)));
    return options;
  }

  private static void report(Outcome outcome, Row response) {
    response.put("applied", outcome.applied());
    if (outcome.applied()) {
      report(outcome.written(), response);
    } else if (outcome.currentKnown()) {
      response.put("rows", Tags.format(Collections.singletonList(outcome.current())));
    }
  }

  private static void report(Written written, Row response) {
    response.with("count", written.rows()).with("ignored", written.ignored()).with("timestamp", written.timestamp());
  }

  private static Condition condition(Row request) {
    List<Object> arguments = Tags.parse(list(request, "args"));
    return Condition.of(request.getString("where"), arguments.toArray());
  }

  private static Query query(Row request) {
    var query = new Query().columns(strings(request, "columns")).groupBy(strings(request, "group_by"));
    ifSet(request, "where", name -> query.where(condition(request)));
    ifSet(request, "order", name -> query.order(Query.Order.valueOf(constant(request, name))));
    ifSet(request, "limit", name -> query.limit(request.getLong(name)));
    ifSet(request, "time_zone", name -> query.timeZone(ZoneId.of(request.getString(name))));
    ifSet(request, "at", name -> query.at(request.getLong(name)));
    ifSet(request, "after", name -> query.after(request.getLong(name)));
    if (request.get("after_record") instanceof Row after) {
      query.after(after.getString("topic"), after.getInt("partition"), after.getLong("offset"));
    }
    return query;
  }

  private WriterOptions writerOptions(Row request) {
    var options = new WriterOptions();
    ifSet(request, "source", name -> options.source(request.getString(name)));
    ifSet(request, "op", name -> options.op(Op.valueOf(constant(request, name))));
    ifSet(request, "replay", name -> options.replay(request.getBoolean(name)));
    ifSet(request, "flush_rows", name -> options.flushRows(request.getInt(name)));
    ifSet(request, "flush_bytes", name -> options.flushBytes(request.getInt(name)));
    ifSet(request, "flush_age_ms", name -> options.flushAge(millis(request, name)));
    if (Boolean.TRUE.equals(request.get("callback"))) {
      options.onRejected((row, error) -> rejected.add(new Row().with("row", Tags.format(row)).with("error", describe(error))));
    }
    return options;
  }

  private static Row describe(Throwable thrown) {
    Row error = new Row().with("class", classOf(thrown)).with("message", thrown.toString());
    if (thrown instanceof NyalaException e) {
      error.with("status", e.status()).with("code", e.code());
      error.put("rows", Tags.format(e.rejectedRows().stream().map(RejectedRow::row).toList()));
    }
    if (thrown instanceof OverflowException e) {
      error.with("count", e.count()).with("indexes", List.copyOf(e.reasons().keySet()));
    }
    return error;
  }

  private static String classOf(Throwable e) {
    if (e instanceof UnknownOutcomeException) {
      return "unknown";
    }
    if (e instanceof InterruptedBatchException) {
      return "interrupted";
    }
    if (e instanceof OverflowException) {
      return "partial";
    }
    if (e instanceof ResultLostException) {
      return "lost";
    }
    if (e instanceof ServerException) {
      return "server";
    }
    boolean misuse = e instanceof IllegalArgumentException && !(e instanceof NumberFormatException) || e instanceof IllegalStateException;
    return e instanceof NyalaException || misuse ? "client" : "crash";
  }

  private static void within(Duration deadline, Runnable without, Consumer<Duration> with) {
    if (deadline == null) {
      without.run();
    } else {
      with.accept(deadline);
    }
  }

  private static void ifSet(Row request, String name, Consumer<String> use) {
    if (request.get(name) != null) {
      use.accept(name);
    }
  }

  private static Duration millis(Row request, String name) {
    return Duration.ofMillis(request.getLong(name));
  }

  private static String constant(Row request, String name) {
    return request.getString(name).toUpperCase(Locale.ROOT);
  }

  private static List<?> list(Row request, String name) {
    return request.get(name) instanceof List<?> list ? list : List.of();
  }

  private static String[] strings(Row request, String name) {
    return list(request, name).toArray(new String[0]);
  }
}
