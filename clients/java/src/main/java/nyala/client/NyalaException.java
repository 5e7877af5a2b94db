package nyala.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * A failed call. A failed put has written nothing, unless this is an {@link UnknownOutcomeException}, an {@link OverflowException} or a
 * {@link ResultLostException}.
 */
public class NyalaException extends RuntimeException {
  private final List<RejectedRow> rejectedRows = new ArrayList<>();

  NyalaException(String message, Throwable cause) {
    super(message, cause);
  }

  /** Returns the HTTP status of this error or its cause, or 0 if there is none. */
  public int status() {
    return getCause() instanceof NyalaException ? ((NyalaException) getCause()).status() : 0;
  }

  /** Returns the code of this error or its cause, such as {@code bad_row}, or "" if Nyala has not responded. */
  public String code() {
    return getCause() instanceof NyalaException ? ((NyalaException) getCause()).code() : "";
  }

  /** Returns the rows that a writer without a callback has skipped, if its flush or close has thrown this. */
  public List<RejectedRow> rejectedRows() {
    return Collections.unmodifiableList(rejectedRows);
  }

  NyalaException carrying(List<RejectedRow> rows) {
    rejectedRows.addAll(rows);
    return this;
  }
}
