package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonFactoryBuilder;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import java.io.IOException;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.List;

/** Parses responses into rows, lists, strings, booleans and numerals. Only a column's type says what a numeral is. */
final class Json {
  private static final JsonFactory FACTORY = new JsonFactoryBuilder()
      .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES) // map keys are arbitrary data
      .streamReadConstraints(constraints())
      .build();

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
    Object value = parse(new String(bytes, offset, length, UTF_8));
    if (!(value instanceof Row)) {
      throw new Malformed("want a JSON object");
    }
    return (Row) value;
  }

  static Object parse(String text) {
    try (JsonParser parser = FACTORY.createParser(text.toCharArray())) {
      if (parser.nextToken() != null) {
        Object value = read(parser);
        if (parser.nextToken() == null) {
          return value;
        }
      }
      throw new Malformed("want one JSON value");
    } catch (IOException e) { // its message could quote part of an echoed token
      throw new Malformed("invalid JSON");
    }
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

  private static Object read(JsonParser parser) throws IOException {
    switch (parser.currentToken()) {
      case START_OBJECT:
        Row object = new Row();
        for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
          parser.nextToken();
          object.put(name, read(parser));
        }
        return object;
      case START_ARRAY:
        List<Object> list = new ArrayList<>();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
          list.add(read(parser));
        }
        return list;
      case VALUE_STRING:
        return parser.getText();
      case VALUE_NUMBER_INT:
      case VALUE_NUMBER_FLOAT:
        return new Numeral(parser.getText());
      case VALUE_NULL:
        return null;
      default:
        return parser.getBooleanValue();
    }
  }

  /** Allows all that a table can store. */
  private static StreamReadConstraints constraints() {
    StreamReadConstraints.Builder limits = StreamReadConstraints.builder()
        .maxStringLength(Integer.MAX_VALUE)
        .maxNumberLength(Integer.MAX_VALUE)
        .maxNestingDepth(2 * Encoder.DEPTH_MAX);
    try {
      return limits.maxNameLength(Integer.MAX_VALUE).build();
    } catch (NoSuchMethodError e) { // Jackson 2.15, as in Spark 3.5, does not limit names
      return limits.build();
    }
  }
}
