package nyala.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.Base64;
import java.util.Locale;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Converts values for string, binary and uuid columns, or throws Misfit. */
final class Text {
  private static final Pattern UUID_TEXT =
      Pattern.compile("(?i)(?:urn:uuid:|\\{(?=.*}))?([\\da-f]{8})-?([\\da-f]{4})-?([\\da-f]{4})-?([\\da-f]{4})-?([\\da-f]{12})}?");

  private Text() {
  }

  static boolean isText(Object value) {
    return value instanceof CharSequence || value instanceof Character;
  }

  static String of(Object value) {
    if (isText(value) || value instanceof Boolean || value instanceof UUID) {
      return valid(value.toString());
    }
    if (value instanceof Enum) {
      return ((Enum<?>) value).name();
    }
    if (value instanceof Number) {
      return Numbers.text(value);
    }
    byte[] bytes = bytes(value);
    if (bytes != null) {
      try {
        return UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
      } catch (CharacterCodingException e) {
        throw new Misfit(value, "a string in valid UTF-8");
      }
    }
    String time = Times.text(value);
    if (time == null) {
      throw new Misfit(value, "a string, number, bool, UUID, date, or time with a zone");
    }
    return time;
  }

  /** Rejects a lone surrogate, which getBytes would turn into a question mark. */
  static String valid(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (Character.isSurrogate(text.charAt(i))) {
        if (!Character.isSupplementaryCodePoint(text.codePointAt(i))) {
          throw new Misfit("got a lone surrogate at index " + i + ", want a string of valid Unicode");
        }
        i++;
      }
    }
    return text;
  }

  /** Returns the content of an array of bytes or a buffer, and null for anything else. */
  static byte[] bytes(Object value) {
    if (value instanceof ByteBuffer) {
      ByteBuffer buffer = ((ByteBuffer) value).duplicate();
      byte[] bytes = new byte[buffer.remaining()];
      buffer.get(bytes);
      return bytes;
    }
    return value instanceof byte[] ? (byte[]) value : null;
  }

  static String base64(Object value) {
    byte[] bytes = bytes(value);
    if (bytes == null) {
      throw new Misfit(value, "binary: byte[] or ByteBuffer");
    }
    return Base64.getEncoder().encodeToString(bytes);
  }

  static String uuid(Object value) {
    if (value instanceof UUID) {
      return value.toString();
    }
    Matcher groups = UUID_TEXT.matcher(isText(value) ? value.toString().strip() : ""); // UUID.fromString would accept 1-2-3-4-5
    if (!groups.matches()) {
      throw new Misfit(value, "uuid");
    }
    return groups.replaceFirst("$1-$2-$3-$4-$5").toLowerCase(Locale.ROOT);
  }

  static String percentEncode(String text) {
    return percentEncode(valid(text).getBytes(UTF_8));
  }

  static String percentEncode(byte[] bytes) {
    return URLEncoder.encode(new String(bytes, ISO_8859_1), ISO_8859_1).replace("+", "%20");
  }

  static String abbreviate(String text, int lengthMax) {
    return text.length() <= lengthMax ? text : text.substring(0, lengthMax) + "...";
  }
}
