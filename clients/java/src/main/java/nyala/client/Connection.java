package nyala.client;

import java.io.IOException;
import java.lang.ref.Cleaner;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;

/**
 * A TCP connection that one thread uses at a time. Each wait ends at a deadline or an interrupt. It is a channel, because a plain socket
 * ignores interrupts, has no timeout for writes, and cannot report without waiting that the other side has closed it.
 */
class Connection {
  static final int BUFFER_BYTES = 64 << 10;

  /** Closes the connections of clients and scans that were never closed. A channel does not do so itself. */
  private static final Cleaner CLEANER = Cleaner.create();

  /** The bytes that are received and not yet parsed. The reader leaves at most a quarter of its capacity, so that a TLS record fits. */
  final ByteBuffer received = ByteBuffer.allocate(BUFFER_BYTES).flip();
  Deadline idleUntil; // set by Pool

  private final SocketChannel channel = SocketChannel.open();
  private final Cleaner.Cleanable cleanable;

  Connection() throws IOException {
    cleanable = CLEANER.register(this, closer(channel));
  }

  /** Connects, or throws SocketTimeoutException at the deadline. */
  void connect(InetSocketAddress address, Deadline until) throws IOException {
    if (address.isUnresolved()) {
      throw new UnknownHostException(address.getHostString());
    }
    channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
    channel.socket().connect(address, until.timeoutMillis());
  }

  /** Adds to the received bytes. It returns their number, which is 0 at the deadline and -1 at the end of the stream. */
  int receive(Deadline until) throws IOException {
    return read(received, until);
  }

  /** Sends what it can without waiting, and reports whether it has made progress. */
  boolean send(ByteBuffer bytes) throws IOException {
    channel.configureBlocking(false);
    return channel.write(bytes) > 0;
  }

  /** Reports whether the kernel has all bytes that send has taken. */
  boolean flushed() {
    return true;
  }

  /** Waits until bytes can be sent or received. Only large requests need that, so the selector's descriptors are not kept. */
  final void awaitReady(Deadline until) throws IOException {
    try (Selector selector = Selector.open()) {
      channel.configureBlocking(false).register(selector, SelectionKey.OP_READ | SelectionKey.OP_WRITE);
      selector.select(until.timeoutMillis());
    }
  }

  /** Reports whether the other side has neither closed an idle connection nor sent anything on it. */
  final boolean isQuiet() {
    try {
      return !received.hasRemaining() && receive(Deadline.PASSED) == 0;
    } catch (IOException e) {
      return false;
    }
  }

  final void close() {
    cleanable.clean();
  }

  /** Appends bytes of the socket to the remaining ones of a buffer, with the result of receive. */
  final int read(ByteBuffer buffer, Deadline until) throws IOException {
    boolean waits = !until.passed();
    channel.configureBlocking(waits);
    buffer.compact();
    try {
      if (!waits) {
        return channel.read(buffer);
      }
      channel.socket().setSoTimeout(until.timeoutMillis()); // unlike a selector, this frees the carrier of a virtual thread
      int count = channel.socket().getInputStream().read(buffer.array(), buffer.position(), buffer.remaining());
      buffer.position(buffer.position() + Math.max(count, 0));
      return count;
    } catch (SocketTimeoutException e) {
      return 0;
    } finally {
      buffer.flip();
    }
  }

  private static Runnable closer(SocketChannel channel) {
    return () -> {
      try {
        channel.close();
      } catch (IOException e) {
        // The descriptor is released even so.
      }
    };
  }
}
