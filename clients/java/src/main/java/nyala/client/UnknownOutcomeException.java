package nyala.client;

/** Any rows of a write may have been stored, or may still be. The cause is the last error. */
public final class UnknownOutcomeException extends NyalaException {
  UnknownOutcomeException(String message, Throwable cause) {
    super(message, cause);
  }

  static NyalaException of(RuntimeException error) {
    if (error instanceof UnknownOutcomeException) {
      return (NyalaException) error;
    }
    return new UnknownOutcomeException(error.getMessage() + "; the rows may have been written", error);
  }
}
