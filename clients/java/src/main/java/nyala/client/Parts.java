package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/** Encodes the rows or keys of a call, and sends them in as many requests as they need. */
abstract class Parts {
  static final int BYTES_MAX = 16 << 20;

  final Routes routes;
  final Deadline deadline;
  final List<Map<String, ?>> items;
  Schema schema;
  int done; // the items of the parts that have succeeded

  private final byte[][] encoded;

  Parts(Routes routes, Collection<? extends Map<String, ?>> input, Deadline deadline) {
    this.routes = routes;
    this.deadline = deadline;
    items = new ArrayList<>(input);
    encoded = new byte[items.size()][];
  }

  abstract byte[] encode(Map<String, ?> item, int index);

  abstract void send(List<byte[]> part);

  /** Sends at least one request, and without splitting only one. */
  final void sendAll(int itemsMax, boolean split) {
    routes.encode(this::encodeRest, deadline);
    int partMax = itemsMax;
    int changes = 0;
    while (true) {
      int count = split ? fitting(partMax) : encoded.length;
      try {
        send(Arrays.asList(encoded).subList(done, done + count));
        done += count;
        if (done == encoded.length) {
          return;
        }
      } catch (NyalaException e) {
        if (e.status() == 413 && split && count > 1) {
          partMax = count / 2;
        } else if (e.code().equals("schema_changed") && changes < routes.cluster.attempts) {
          encodeRest(routes.refreshSchema(changes++, deadline));
        } else {
          throw e;
        }
      }
    }
  }

  static byte[] join(String prefix, List<byte[]> pieces, String separator, String suffix) {
    var out = new ByteArrayOutputStream();
    byte[] between = separator.getBytes(UTF_8);
    out.writeBytes(prefix.getBytes(UTF_8));
    for (int i = 0; i < pieces.size(); i++) {
      if (i > 0) {
        out.writeBytes(between);
      }
      out.writeBytes(pieces.get(i));
    }
    out.writeBytes(suffix.getBytes(UTF_8));
    return out.toByteArray();
  }

  private byte[][] encodeRest(Schema current) {
    schema = current;
    for (int i = done; i < encoded.length; i++) {
      encoded[i] = encode(items.get(i), i);
    }
    return encoded;
  }

  private int fitting(int itemsMax) {
    int count = 0;
    long bytes = 0;
    while (count < itemsMax && done + count < encoded.length) {
      bytes += encoded[done + count].length;
      if (bytes > BYTES_MAX && count > 0) {
        break;
      }
      count++;
    }
    return count;
  }
}
