package nyala.client;

/** A source's last batch may be partly written. Complete it with {@link WriterOptions#replay}, or accept that and delete the source. */
public final class InterruptedBatchException extends NyalaException {
  InterruptedBatchException(String message) {
    super(message, null);
  }
}
