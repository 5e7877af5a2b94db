package nyala.client;

import java.util.List;
import java.util.Map;

/** A value that does not fit its column or condition. */
final class Misfit extends IllegalArgumentException {
  private String path = "";

  Misfit(String message) {
    super(message);
  }

  Misfit(Object got, String want) {
    this("got " + describe(got) + ", want " + want);
  }

  /** Adds the enclosing column, field, map key or index. */
  Misfit inside(Object name) {
    path = Text.abbreviate(path.isEmpty() ? String.valueOf(name) : name + "." + path, 200);
    return this;
  }

  @Override
  public String getMessage() {
    return (path.isEmpty() ? "" : "column " + path + ": ") + super.getMessage();
  }

  private static String describe(Object value) {
    if (value == null) {
      return "null";
    }
    if (value instanceof Map || value instanceof List) {
      return value instanceof Map ? "a map" : "a list";
    }
    String type = value.getClass().getSimpleName();
    return value.getClass().isArray() ? type : type + " \"" + Text.abbreviate(value.toString(), 60) + '"';
  }
}
