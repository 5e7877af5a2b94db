import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import nyala.client.Condition;
import nyala.client.Row;

/** Converts between the suite's tagged values and Java's. */
final class Tags {
  private static final Map<Class<?>, String> NAMES = Map.of(Integer.class, "int", Long.class, "int", BigInteger.class, "int",
      Double.class, "float", Float.class, "float32", BigDecimal.class, "decimal", Instant.class, "time", LocalDate.class, "date",
      UUID.class, "uuid", String.class, "string");

  private Tags() {
  }

  @SuppressWarnings("unchecked")
  static <T> T parse(Object value) {
    if (value instanceof Row object) {
      Map<Object, Object> map = new LinkedHashMap<>();
      object.forEach((key, item) -> map.put(parse(key), parse(item)));
      return (T) map;
    }
    if (value instanceof List<?> list) {
      List<Object> items = new ArrayList<>(list);
      items.replaceAll(Tags::parse);
      return (T) items;
    }
    if (value instanceof String text && text.startsWith("$")) {
      String[] parts = text.split(" ", 2);
      return (T) scalar(parts[0], parts.length > 1 ? parts[1] : "");
    }
    return (T) value;
  }

  static Object format(Object value) {
    if (value == null || value instanceof Boolean || value instanceof String text && !text.startsWith("$")) {
      return value;
    }
    if (value instanceof Row row) {
      Row object = new Row();
      row.forEach((key, item) -> object.put((String) format(key), format(item)));
      return object;
    }
    if (value instanceof List<?> list) {
      List<Object> items = new ArrayList<>(list);
      items.replaceAll(Tags::format);
      return items;
    }
    if (value instanceof byte[] bytes) {
      return "$bytes " + HexFormat.of().formatHex(bytes);
    }
    return "$" + NAMES.get(value.getClass()) + " " + value;
  }

  private static Object scalar(String tag, String text) {
    return switch (tag) {
      case "$string" -> text;
      case "$int" -> new BigInteger(text).bitLength() < Long.SIZE ? Long.valueOf(text) : new BigInteger(text);
      case "$float" -> Double.valueOf(text);
      case "$float32" -> Float.valueOf(text);
      case "$decimal" -> new BigDecimal(text);
      case "$bytes" -> HexFormat.of().parseHex(text);
      case "$time" -> text.endsWith("Z") ? Instant.parse(text) : OffsetDateTime.parse(text);
      case "$local" -> LocalDateTime.parse(text);
      case "$date" -> LocalDate.parse(text);
      case "$uuid" -> UUID.fromString(text);
      case "$invalid" -> text + Character.MIN_HIGH_SURROGATE;
      case "$column" -> Condition.column(text);
      default -> throw new UnsupportedOperationException(tag);
    };
  }
}
