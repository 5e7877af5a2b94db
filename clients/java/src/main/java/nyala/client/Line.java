package nyala.client;

import java.util.Map;

/** An encoded row in a writer. */
final class Line {
  final Schema schema;
  final byte[] bytes;

  Line(Schema schema, Map<String, ?> row, long number) {
    this.schema = schema;
    bytes = schema.encodeRow(row, number);
  }

  Row decode() {
    return schema.decodeRow(bytes);
  }
}
