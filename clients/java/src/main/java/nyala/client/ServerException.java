package nyala.client;

import java.time.Duration;
import java.util.NavigableMap;
import java.util.TreeMap;

/** An error response, or a value that the client rejects as a node would. Match on {@link #code}, because messages may change. */
public final class ServerException extends NyalaException {
  private final int status;
  private final String code;

  /** The messages of bad rows, by their index in the request. */
  final NavigableMap<Integer, String> badRows = new TreeMap<>();
  long rejected; // the rows that have overflowed, of which badRows has the first
  transient Row details; // the response's field "error"
  Duration retryAfter = Duration.ZERO;

  ServerException(int status, String code, String message) {
    super(message + " (" + (status + " " + code).strip() + ")", null);
    this.status = status;
    this.code = code;
  }

  static ServerException badRow(String message) {
    return new ServerException(400, "bad_row", message);
  }

  /** Reports whether this is the result of applying a write. Every attempt with its source and sequence number has that result. */
  boolean decided() {
    return code.equals("overflow") || code.equals("condition_failed");
  }

  @Override
  public int status() {
    return status;
  }

  @Override
  public String code() {
    return code;
  }
}
