package nyala.client;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** An error response, or a value that the client rejects as a node would. Match on {@link #code}, because messages may change. */
public final class ServerException extends NyalaException {
  private final int status;
  private final String code;

  /** The messages of bad rows, by their index in the request. */
  final Map<Integer, String> badRows = new HashMap<>();
  Duration retryAfter = Duration.ZERO;

  ServerException(int status, String code, String message) {
    super(message + " (" + (status + " " + code).strip() + ")", null);
    this.status = status;
    this.code = code;
  }

  static ServerException badRow(String message) {
    return new ServerException(400, "bad_row", message);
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
