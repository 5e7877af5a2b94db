package nyala.client;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.util.Base64;
import java.util.List;
import java.util.UUID;

/** Converts parsed JSON, in place, to the Java types of its columns. */
enum Decoder {
  /** For the rows of a response. */
  STRICT,
  /** For the rows in a writer. Their times may have any form that a node parses, and then stay as they were written. */
  LENIENT;

  Object decode(Column column, Object value) {
    if (value == null) {
      return null;
    }
    try {
      return convert(column, value);
    } catch (ClassCastException | IllegalArgumentException | DateTimeException e) {
      if (this == LENIENT) {
        return json(value);
      }
      throw new Json.Malformed("a value is not of its column's type " + column.type);
    }
  }

  private Object convert(Column column, Object value) {
    switch (column.kind) {
      case BOOL:
        return (Boolean) value;
      case INT8:
      case INT16:
      case INT32:
        return Integer.valueOf(value.toString());
      case INT64:
        return Long.valueOf(value.toString());
      case FLOAT32:
        return Float.valueOf(value.toString());
      case FLOAT64:
        return Double.valueOf(value.toString());
      case DECIMAL:
        return new BigDecimal(value.toString());
      case STRING:
        return (String) value;
      case BINARY:
        return Base64.getDecoder().decode((String) value);
      case UUID:
        return UUID.fromString((String) value);
      case DATE:
        return LocalDate.parse((String) value);
      case TIMESTAMP:
        return Instant.parse((String) value);
      case LIST:
        list(value).replaceAll(item -> decode(column.element, item));
        return value;
      case MAP:
        ((Row) value).replaceAll((key, item) -> decode(column.element, item));
        return value;
      case STRUCT:
        ((Row) value).replaceAll((name, item) -> decode(field(column, name), item));
        return value;
      default:
        return json(value);
    }
  }

  private static Column field(Column struct, String name) {
    Column field = struct.fields.get(name);
    if (field == null) {
      throw new Json.Malformed("the column " + name + " has no type");
    }
    return field;
  }

  static Object json(Object value) {
    if (value instanceof Row) {
      ((Row) value).replaceAll((name, item) -> json(item));
    } else if (value instanceof List) {
      list(value).replaceAll(Decoder::json);
    } else if (value instanceof Json.Numeral) {
      return number((Json.Numeral) value);
    }
    return value;
  }

  private static Object number(Json.Numeral numeral) {
    String text = numeral.toString();
    BigDecimal number;
    try {
      number = new BigDecimal(text);
    } catch (NumberFormatException e) {
      return numeral;
    }
    if (number.signum() == 0 && text.startsWith("-")) {
      return -0.0; // the other types have no negative zero
    }
    if (number.scale() != 0) {
      return number;
    }
    BigInteger integer = number.unscaledValue();
    return integer.bitLength() < Long.SIZE ? Long.valueOf(integer.longValue()) : integer;
  }

  @SuppressWarnings("unchecked")
  private static List<Object> list(Object value) {
    return (List<Object>) value;
  }
}
