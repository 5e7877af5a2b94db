package nyala.client;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/** One call that writes rows. */
final class Put extends Parts {
  static final int ROWS_MAX = 250_000;

  private final WriteOptions options; // a copy of the caller's
  private Written written = new Written(0, 0, 0);
  private Row response; // the latest successful one
  private boolean uncertain;

  // The rows that have overflowed.
  private final SortedMap<Integer, String> reasons = new TreeMap<>();
  private long overflowed;
  private ServerException overflow;

  Put(Routes routes, Collection<? extends Map<String, ?>> rows, WriteOptions options, Op defaultOp, Deadline deadline) {
    super(routes, rows, deadline);
    this.options = options.copy(defaultOp);
  }

  Written run() {
    try {
      sendAll(ROWS_MAX, options.source == null && !options.returning);
    } catch (RuntimeException e) {
      if (done > 0) {
        String stored = "the first " + done + " of " + items.size() + " rows are stored";
        String except = overflow == null ? "" : ", except " + overflowed + " that would overflow a sum";
        throw new UnknownOutcomeException(stored + except + ", and the request for the next ones failed: " + e.getMessage(), e);
      }
      throw uncertain ? UnknownOutcomeException.of(e) : e;
    }
    if (overflow != null) {
      throw new OverflowException(overflowed, reasons, overflow);
    }
    return written;
  }

  Outcome runIf(Condition condition) {
    options.condition = Arguments.nonEmpty(condition.toString().strip(), "condition");
    forbidRepeats("a conditional write may fail on its own first attempt, or be applied twice");
    try {
      return new Outcome(run(), null, false);
    } catch (ServerException e) {
      if (!e.code().equals("condition_failed")) {
        throw e;
      }
      return failedOutcome(e.details);
    }
  }

  List<Row> runReturning() {
    options.returning = true;
    run();
    List<Row> rows = new ArrayList<>();
    try {
      for (Object row : items.isEmpty() ? List.of() : Json.field(response, "returned", List.class)) {
        rows.add((Row) Decoder.STRICT.decode(schema.row, row));
      }
    } catch (Json.Malformed e) {
      throw new ResultLostException(e);
    }
    if (rows.size() != items.size()) {
      throw new ResultLostException(null);
    }
    return rows;
  }

  @Override
  byte[] encode(Map<String, ?> row, int index) {
    byte[] line = schema.encodeRow(row, index + 1);
    if (options.op == Op.MERGE && options.idempotent) {
      schema.sumIn(line).ifPresent(name -> forbidRepeats("a merge into the sum column " + name + " may count twice"));
    }
    return line;
  }

  @Override
  void send(List<byte[]> lines) {
    if (options.source != null && (lines.size() > ROWS_MAX || lines.stream().mapToLong(line -> line.length).sum() > BYTES_MAX)) {
      throw new ServerException(413, "too_large", "a put with a source holds at most 16 MiB and 250,000 rows: use a writer");
    }
    Call call = routes.write(schema, lines, options, deadline);
    try {
      written = written.plus(call.run(this::read));
    } catch (ServerException e) {
      if (e.decided()) {
        uncertain = false;
      }
      if (!e.code().equals("overflow")) {
        throw e;
      }
      overflow = e;
      overflowed += e.rejected;
      e.badRows.forEach((index, reason) -> reasons.put(done + index, reason));
    } catch (UnknownOutcomeException e) {
      uncertain = true;
      throw e;
    }
  }

  private Written read(Exchange exchange) {
    response = exchange.readObject();
    return routes.written(response);
  }

  private void forbidRepeats(String risk) {
    if (options.resend && options.source == null) {
      throw new ServerException(400, "bad_request", "with resend, " + risk + ": pass a source and a sequence number instead");
    }
    options.idempotent = false;
  }

  private Outcome failedOutcome(Row details) {
    try {
      return new Outcome(null, (Row) Decoder.STRICT.decode(schema.row, details.get("row")), details.containsKey("row"));
    } catch (Json.Malformed e) { // the columns have changed since the source began this request
      return new Outcome(null, null, false);
    }
  }
}
