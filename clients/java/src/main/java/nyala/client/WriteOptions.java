package nyala.client;

import java.util.Objects;

/** The options of a put. Each method changes these options and returns them. */
public final class WriteOptions {
  Op op = Op.UPSERT;
  String source;
  long sequence;
  boolean resend;
  boolean contiguous; // set by a writer with replay

  /** Creates the options of a plain upsert. */
  public WriteOptions() {
  }

  /** Sets the operation. */
  public WriteOptions op(Op op) {
    this.op = Objects.requireNonNull(op);
    return this;
  }

  /** Makes the put take effect once, however often it is sent. Increase the sequence with each new put. Such a put is never split. */
  public WriteOptions source(String source, long sequence) {
    this.source = Arguments.nonEmpty(source, "source");
    this.sequence = sequence;
    return this;
  }

  /** Retries a put without a source after an unknown outcome. It may then take effect twice, and overwrite a newer write of its key. */
  public WriteOptions resend(boolean resend) {
    this.resend = resend;
    return this;
  }
}
