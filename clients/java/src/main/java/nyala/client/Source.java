package nyala.client;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.UUID;

/** A writer's source and position. The writer's lock guards it. */
final class Source {
  final String nonce = UUID.randomUUID().toString(); // distinguishes this writer's increments from equal ones of another
  String name;
  boolean temporary;
  volatile long position;
  int redoRows; // of an interrupted batch, which the first batch must equal
  boolean stored; // this writer has stored a batch
  boolean deletable; // the temporary source has stored a batch
  boolean everUncertain; // an attempt may still arrive

  private final Routes routes;

  Source(Routes routes, WriterOptions options, Deadline deadline) {
    this.routes = routes;
    name = options.source;
    if (name == null) {
      replace();
    } else {
      resume(options.replay, routes.cluster.deadline(deadline, 0));
    }
  }

  /** Continues with a new temporary source. */
  void replace() {
    name = "~" + UUID.randomUUID().toString().replace("-", "");
    temporary = true;
    deletable = false;
    everUncertain = false;
  }

  void advance(int rows) {
    position += rows;
    redoRows = 0;
    stored = true;
    deletable = temporary;
  }

  /** Deletes a temporary source, unless it must still deduplicate a delayed attempt. */
  void release(Deadline deadline) {
    if (!deletable || everUncertain) {
      return;
    }
    deletable = false;
    try {
      routes.deleteSource(name, deadline);
    } catch (NyalaException e) {
      RowWriter.LOG.log(Level.DEBUG, "the nodes will delete the temporary source later", e);
    }
  }

  private void resume(boolean replay, Deadline deadline) {
    for (int attempt = 1; ; attempt++) { // a node may still complete an unfinished batch
      if (routes.source("GET", name, deadline).run(this::readLastWrite) || replay) {
        return;
      }
      Duration pause = Call.backoff(attempt);
      if (attempt == routes.cluster.attempts || 2 * pause.toNanos() > deadline.remainingNanos()) {
        throw new InterruptedBatchException(
            "source " + name + ": its batch of " + redoRows + " rows from position " + position + " may be partly written");
      }
      deadline.sleep(pause);
    }
  }

  /** Sets the position, and reports whether the last write is complete. */
  private boolean readLastWrite(Exchange response) {
    List<Row> writes = Json.objects(response.readObject(), "writes");
    position = 0;
    redoRows = 0;
    if (writes.isEmpty()) {
      return true;
    }
    Row last = writes.get(writes.size() - 1);
    int rows = (int) Json.integer(last, "rows");
    boolean complete = Json.integer(last, "timestamp") != 0;
    position = Json.integer(last, "sequence") + (complete ? Math.max(rows, 1) : 0);
    redoRows = complete ? 0 : rows;
    return complete;
  }
}
