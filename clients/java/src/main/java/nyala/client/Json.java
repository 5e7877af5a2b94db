package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.Serializable;
import java.util.List;

/** Parses responses into rows, lists, strings, booleans and numerals. Only a column's type says what a numeral is. */
final class Json {
  private Json() {
  }

  /** A response that does not follow the protocol. */
  static final class Malformed extends RuntimeException {
    Malformed(String message) {
      super(message);
    }
  }

  /** A number as it was written. Callers see one only if its exponent is too large for BigDecimal. */
  static final class Numeral implements Serializable {
    private final String text;

    Numeral(String text) {
      this.text = text;
    }

    @Override
    public String toString() {
      return text;
    }
  }

  static Row parse(byte[] bytes, int offset, int length) {
    return asObject(Parser.parse(bytes, offset, length));
  }

  static Object parse(String text) {
    byte[] bytes = Text.valid(text).getBytes(UTF_8);
    return Parser.parse(bytes, 0, bytes.length);
  }

  static Row asObject(Object value) {
    if (!(value instanceof Row)) {
      throw new Malformed("want a JSON object");
    }
    return (Row) value;
  }

  static <T> T field(Row object, String name, Class<T> type) {
    Object value = object.get(name);
    if (!type.isInstance(value)) {
      throw new Malformed("the field " + name + " is missing or has another type");
    }
    return type.cast(value);
  }

  static String optionalText(Row object, String name) {
    return object.get(name) == null ? null : field(object, name, String.class);
  }

  static long integer(Row object, String name) {
    try {
      return Long.parseLong(field(object, name, Numeral.class).text);
    } catch (NumberFormatException e) {
      throw new Malformed("the field " + name + " is not an integer");
    }
  }

  static List<Row> objects(Row object, String name) {
    for (Object item : field(object, name, List.class)) {
      if (!(item instanceof Row)) {
        throw new Malformed("the field " + name + " is not a list of objects");
      }
    }
    return object.getList(name, Row.class);
  }
}
