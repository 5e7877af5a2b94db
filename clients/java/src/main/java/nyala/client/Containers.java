package nyala.client;

import java.lang.reflect.Array;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/** Java's lists and maps, in an order that is the same in every JVM. */
final class Containers {
  private Containers() {
  }

  /** Returns the elements of a list or an array, and null for anything else. A set has no stable order, and bytes are one value. */
  static List<?> list(Object value) {
    if (value instanceof List) {
      return (List<?>) value;
    }
    if (!value.getClass().isArray() || value instanceof byte[]) {
      return null;
    }
    Object[] items = new Object[Array.getLength(value)];
    Arrays.setAll(items, i -> Array.get(value, i));
    return Arrays.asList(items);
  }

  /** Converts a map's keys to text, and sorts them unless the map has an order of its own. */
  static Map<String, Object> map(Object value) {
    if (!(value instanceof Map)) {
      throw new Misfit(value, "a map");
    }
    Map<String, Object> entries = value instanceof LinkedHashMap || value instanceof SortedMap ? new LinkedHashMap<>() : new TreeMap<>();
    ((Map<?, ?>) value).forEach((key, item) -> {
      String text = Text.of(key);
      if (entries.containsKey(text)) {
        throw new Misfit(key, "map keys that differ as text");
      }
      entries.put(text, item);
    });
    return entries;
  }
}
