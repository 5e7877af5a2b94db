package nyala.client;

/** The result of a conditional write. */
public final class Outcome {
  private final Written written; // null unless it was applied
  private final Row current;
  private final boolean currentKnown;

  Outcome(Written written, Row current, boolean currentKnown) {
    this.written = written;
    this.current = current;
    this.currentKnown = currentKnown;
  }

  /** Reports whether the condition was true. Otherwise nothing was written. */
  public boolean applied() {
    return written != null;
  }

  /** Returns the result of the write, or null if it was not applied. */
  public Written written() {
    return written;
  }

  /** Reports whether {@link #current} is available. It is not without the right to read, and may not be after a retry. */
  public boolean currentKnown() {
    return currentKnown;
  }

  /**
   * Returns the row for which the condition was not true, or null if the key had none.
   *
   * @throws IllegalStateException unless {@link #currentKnown}
   */
  public Row current() {
    if (!currentKnown) {
      throw new IllegalStateException(applied() ? "the condition was true" : "the node has not returned the current row: use a get");
    }
    return current;
  }
}
