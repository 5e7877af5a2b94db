package nyala.client;

import java.io.Serializable;

/** A row that a writer has accepted, and later skipped. */
public final class RejectedRow implements Serializable {
  private final Row row;
  private final NyalaException error;

  RejectedRow(Row row, NyalaException error) {
    this.row = row;
    this.error = error;
  }

  /** Returns a copy of the row that was written. */
  public Row row() {
    return row;
  }

  /** Returns the reason. The row may be stored only if that is an {@link UnknownOutcomeException}. */
  public NyalaException error() {
    return error;
  }
}
