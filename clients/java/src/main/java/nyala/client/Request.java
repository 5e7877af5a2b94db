package nyala.client;

import java.time.Duration;

/** What each attempt of a call sends, and what decides about its retries. */
final class Request {
  /** How long a node waits for a Kafka record in one attempt. */
  static final Duration RECORD_WAIT = Duration.ofSeconds(2);

  final String method;
  String target; // the path and the parameters
  byte[] body = {};
  WriteOptions write; // null unless it writes rows
  int keys; // of a get
  boolean awaitsRecord;

  Request(String method, String path) {
    this.method = method;
    target = path;
  }

  /** Adds a parameter, unless its value is null. */
  Request parameter(String name, Object value) {
    if (value != null) {
      target += (target.contains("?") ? "&" : "?") + name + "=" + Text.percentEncode(value.toString());
    }
    return this;
  }

  boolean reads() {
    return write == null && !method.equals("DELETE");
  }
}
