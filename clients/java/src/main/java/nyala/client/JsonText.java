package nyala.client;

/** Converts between JSON text and the values of a json column, which would store a String as a JSON string. Numbers stay exact. */
public final class JsonText {
  private JsonText() {
  }

  /** Returns the value of a text, or throws {@link IllegalArgumentException}. */
  public static Object parse(String text) {
    try {
      return Decoder.json(Json.parse(text));
    } catch (Json.Malformed e) {
      throw new Misfit(text, "valid JSON");
    }
  }

  /** Returns the text of a value, or throws {@link IllegalArgumentException}. */
  public static String format(Object value) {
    return Encoder.json(value);
  }
}
