package nyala.client;

/** No node has responded completely and in time, or the thread was interrupted. It then keeps its interrupt status. */
public final class UnavailableException extends NyalaException {
  UnavailableException(String message, Throwable cause) {
    super(message, cause);
  }

  static UnavailableException interrupted(InterruptedException cause) {
    Thread.currentThread().interrupt();
    return new UnavailableException("the thread was interrupted", cause);
  }
}
