package nyala.client;

import java.io.IOException;
import java.net.http.HttpRequest;
import java.nio.ByteBuffer;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A request's body, which the JDK takes in pieces. That shows when the connection is ready, and whether the upload makes progress. It also
 * lets the client withhold the end, so that an abandoned write cannot be completed later, even though Java 11 cannot cancel it.
 */
final class Upload implements HttpRequest.BodyPublisher, Flow.Subscription {
  private static final int PIECE_BYTES = 32 << 10;

  private final byte[] body;
  private final AtomicReference<Flow.Subscriber<? super ByteBuffer>> subscriber = new AtomicReference<>();
  private volatile long progressNanos = System.nanoTime();

  // Guarded by this, which is not held during calls of the subscriber.
  private int offset;
  private long demand;
  private boolean publishing;
  private boolean stopped;

  Upload(byte[] body) {
    this.body = body;
  }

  boolean started() {
    return subscriber.get() != null;
  }

  long progressNanos() {
    return progressNanos;
  }

  /** Reports whether the JDK has received the entire body. The result is final after abort. */
  synchronized boolean sent() {
    return offset > 0 && offset == body.length;
  }

  /** Withholds the rest of the body, and makes the JDK close the connection. */
  void abort() {
    cancel();
    if (started() && !sent()) {
      subscriber.get().onError(new IOException("the request was abandoned"));
    }
  }

  @Override
  public long contentLength() {
    return body.length;
  }

  @Override
  public void subscribe(Flow.Subscriber<? super ByteBuffer> next) {
    if (subscriber.compareAndSet(null, next)) {
      progressNanos = System.nanoTime();
      next.onSubscribe(this);
      return;
    }
    // With jdk.httpclient.enableAllMethodRetry, the JDK would repeat a write by itself.
    cancel();
    next.onSubscribe(this);
    next.onError(new IOException("the connection was closed without a response"));
  }

  @Override
  public void request(long pieces) {
    synchronized (this) {
      demand += Math.min(pieces, Integer.MAX_VALUE);
      if (publishing) {
        return;
      }
      publishing = true;
    }
    for (ByteBuffer piece = take(); piece != null; piece = take()) {
      subscriber.get().onNext(piece);
      if (sent()) {
        subscriber.get().onComplete();
      }
    }
  }

  @Override
  public synchronized void cancel() {
    stopped = true;
  }

  private synchronized ByteBuffer take() {
    if (stopped || demand == 0 || offset == body.length) {
      publishing = false;
      return null;
    }
    ByteBuffer piece = ByteBuffer.wrap(body, offset, Math.min(PIECE_BYTES, body.length - offset));
    offset += piece.remaining();
    demand--;
    progressNanos = System.nanoTime();
    return piece;
  }
}
