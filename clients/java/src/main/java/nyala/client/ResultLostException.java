package nyala.client;

/** A merge was applied, but the resulting rows are not known. Repeating it would count twice. */
public final class ResultLostException extends NyalaException {
  ResultLostException(Throwable cause) {
    super("the write was applied, but its resulting rows are lost: do not repeat it", cause);
  }
}
