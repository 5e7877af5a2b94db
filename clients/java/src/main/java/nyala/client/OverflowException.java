package nyala.client;

import java.util.Collections;
import java.util.SortedMap;

/** Some rows of a merge were rejected, because a sum would overflow. All other rows are stored, and a sequence number is used up. */
public final class OverflowException extends NyalaException {
  private final long count;
  private final SortedMap<Integer, String> reasons;

  OverflowException(long count, SortedMap<Integer, String> reasons, ServerException cause) {
    super(count + " of the rows would overflow a sum, and all others are stored: "
        + reasons.values().stream().findFirst().orElse(cause.getMessage()), cause);
    this.count = count;
    this.reasons = reasons;
  }

  /** Returns the number of rejected rows. */
  public long count() {
    return count;
  }

  /** Returns the reasons by the rows' indexes in the call. Each request contributes at most 1,000. */
  public SortedMap<Integer, String> reasons() {
    return Collections.unmodifiableSortedMap(reasons);
  }
}
