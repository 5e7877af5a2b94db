package nyala.client;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.util.List;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLParameters;

/** A connection through the JDK's TLS engine, which verifies the node's certificate and name. */
final class TlsConnection extends Connection {
  private final SSLEngine engine;
  private final ByteBuffer incoming = ByteBuffer.allocate(BUFFER_BYTES).flip(); // records that are not yet decrypted
  private final ByteBuffer outgoing = ByteBuffer.allocate(BUFFER_BYTES).flip(); // the unsent part of a record

  /** The host is written as in a URL. */
  TlsConnection(SSLContext context, String host, int port) throws IOException {
    String name = host.replaceAll("^\\[|[\\].]$", "");
    engine = context.createSSLEngine(name, port);
    engine.setUseClientMode(true);
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    if (!name.matches("[\\d.]+|.*:.*")) { // by itself, the engine sends only names that have a dot
      parameters.setServerNames(List.of(new SNIHostName(name)));
    }
    engine.setSSLParameters(parameters);
  }

  @Override
  void connect(InetSocketAddress address, Deadline until) throws IOException {
    super.connect(address, until);
    engine.beginHandshake();
    while (status() != HandshakeStatus.NOT_HANDSHAKING || !flushed()) {
      if (until.passed() || Thread.currentThread().isInterrupted()) {
        throw new SocketTimeoutException();
      }
      if (flushed() && status() != HandshakeStatus.NEED_WRAP) {
        if (decrypt(until) < 0) {
          throw new SSLHandshakeException("the connection was closed during the handshake");
        }
      } else if (!send(ByteBuffer.allocate(0))) {
        awaitReady(until);
      }
    }
  }

  @Override
  int receive(Deadline until) throws IOException {
    int before = received.remaining();
    while (received.remaining() == before) { // a record may have only a session ticket or a new key
      if (status() == HandshakeStatus.NEED_WRAP && send(ByteBuffer.allocate(0))) {
        continue;
      }
      int progress = decrypt(until);
      if (progress <= 0) {
        return progress;
      }
    }
    return received.remaining() - before;
  }

  @Override
  boolean send(ByteBuffer bytes) throws IOException {
    if (flushed()) {
      try {
        if (engine.wrap(bytes, outgoing.clear()).getStatus() != SSLEngineResult.Status.OK) {
          throw new SSLException("the TLS session has ended");
        }
      } finally {
        outgoing.flip();
      }
    }
    return super.send(outgoing);
  }

  @Override
  boolean flushed() {
    return !outgoing.hasRemaining();
  }

  /** Decrypts a record, or reads more of it. It returns the number of bytes, 0 at the deadline, or -1 at the end. */
  private int decrypt(Deadline until) throws IOException {
    SSLEngineResult result;
    try {
      result = engine.unwrap(incoming, received.compact());
    } finally {
      received.flip();
    }
    switch (result.getStatus()) {
      case OK:
        return result.bytesConsumed();
      case BUFFER_UNDERFLOW:
        return read(incoming, until);
      case CLOSED:
        return -1;
      default:
        throw new SSLException("a TLS record is too large");
    }
  }

  /** Runs the engine's pending tasks, and returns what it needs next. */
  private HandshakeStatus status() {
    for (Runnable task = engine.getDelegatedTask(); task != null; task = engine.getDelegatedTask()) {
      task.run();
    }
    return engine.getHandshakeStatus();
  }
}
