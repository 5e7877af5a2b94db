package nyala.client;

import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * Passes a response from the JDK's thread to the caller's, which can so limit each wait. The events are a ResponseInfo, lists of buffers,
 * and finally END or a Throwable.
 */
final class Download implements HttpResponse.BodyHandler<Void>, HttpResponse.BodySubscriber<Void> {
  static final Object END = new Object();

  /** Bounds the events. Each list has up to 48 KiB. */
  private static final int READ_AHEAD = 8;

  private final BlockingQueue<Object> events = new LinkedBlockingQueue<>();
  private final CompletableFuture<Void> body = new CompletableFuture<>();
  private CompletableFuture<?> response;
  private volatile Flow.Subscription subscription;
  private volatile boolean complete;
  private volatile boolean closed;

  void start(HttpClient http, HttpRequest request) {
    response = http.sendAsync(request, this);
    response.whenComplete((ignored, error) -> {
      if (error != null) {
        events.add(error instanceof CompletionException ? error.getCause() : error);
      }
    });
  }

  /** Returns the next event, or null after a time. */
  Object poll(long nanos) throws InterruptedException {
    Object event = events.poll(nanos, TimeUnit.NANOSECONDS);
    if (event instanceof List && !complete) {
      subscription.request(1);
    }
    return event;
  }

  /** Ends the exchange. Its connection is reused if the response was complete. */
  void close() {
    closed = true;
    if (complete) {
      // If the body completed first, the JDK would complete the response in the common pool, or on two cores in a new thread.
      response.complete(null);
    } else if (subscription != null) {
      subscription.cancel();
    } else if (response != null) {
      response.cancel(true);
    }
    body.complete(null);
  }

  @Override
  public HttpResponse.BodySubscriber<Void> apply(HttpResponse.ResponseInfo head) {
    events.add(head);
    return this;
  }

  @Override
  public CompletionStage<Void> getBody() {
    return body;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    this.subscription = subscription;
    if (closed) {
      subscription.cancel();
    } else {
      subscription.request(READ_AHEAD);
    }
  }

  @Override
  public void onNext(List<ByteBuffer> buffers) {
    events.add(buffers);
  }

  @Override
  public void onError(Throwable error) {
    events.add(error);
  }

  @Override
  public void onComplete() {
    complete = true;
    events.add(END);
  }
}
