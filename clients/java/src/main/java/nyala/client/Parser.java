package nyala.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Parses one JSON value (RFC 8259) from UTF-8. Jackson widens each text to chars, which String then narrows again, and that would be most
 * of a scan's CPU time. Errors quote no input, which could be part of an echoed token.
 */
final class Parser {
  private static final int DEPTH_MAX = 2 * Encoder.DEPTH_MAX;
  private static final VarHandle WORDS = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final long ONES = 0x0101010101010101L;
  private static final long HIGH_BITS = 0x80 * ONES;

  private final byte[] bytes;
  private final int end;
  private final String[] names = new String[64]; // recent ones, by a hash, so that the rows of a message share their names
  private int at;
  private boolean byLine; // a line break is not white space
  private boolean ascii; // the current text so far
  private byte[] unescaped = {};

  Parser(byte[] bytes, int offset, int length) {
    this.bytes = bytes;
    at = offset;
    end = offset + length;
  }

  static Object parse(byte[] bytes, int offset, int length) {
    var parser = new Parser(bytes, offset, length);
    Object value = parser.value(0);
    parser.skipSpace();
    require(parser.at == parser.end);
    return value;
  }

  /** Parses a value that fills a line, including its line break. */
  Object line() {
    byLine = true;
    Object value = value(0);
    require(token('\n'));
    return value;
  }

  /** Returns the offset of the first byte that is not parsed. */
  int position() {
    return at;
  }

  private Object value(int depth) {
    require(depth <= DEPTH_MAX);
    skipSpace();
    switch (next()) {
      case '"':
        return text();
      case '{':
        return object(depth + 1);
      case '[':
        return list(depth + 1);
      case 't':
        return word("rue", true);
      case 'f':
        return word("alse", false);
      case 'n':
        return word("ull", null);
      default:
        at--;
        return numeral();
    }
  }

  private Row object(int depth) {
    Row object = new Row();
    if (!token('}')) {
      do {
        require(token('"'));
        String name = name();
        require(token(':'));
        object.put(name, value(depth));
      } while (token(','));
      require(token('}'));
    }
    return object;
  }

  private List<Object> list(int depth) {
    List<Object> list = new ArrayList<>();
    if (!token(']')) {
      do {
        list.add(value(depth));
      } while (token(','));
      require(token(']'));
    }
    return list;
  }

  private Object word(String rest, Object value) {
    for (int i = 0; i < rest.length(); i++) {
      require(take(rest.charAt(i)));
    }
    return value;
  }

  private Json.Numeral numeral() {
    int start = at;
    take('-');
    if (!take('0')) {
      skipDigits();
    }
    if (take('.')) {
      skipDigits();
    }
    if (take('e') || take('E')) {
      if (!take('+')) {
        take('-');
      }
      skipDigits();
    }
    return new Json.Numeral(new String(bytes, start, at - start, ISO_8859_1));
  }

  /** Is like text, but may return an equal name of an earlier object. */
  private String name() {
    int start = at;
    ascii = true;
    skipPlain();
    if (!take('"')) {
      return escapedText(start);
    }
    int length = at - 1 - start;
    int slot = (length + 7 * bytes[start] + bytes[at - 2]) & (names.length - 1);
    if (names[slot] == null || !isSpelled(names[slot], start, length)) {
      names[slot] = decode(bytes, start, length);
    }
    return names[slot];
  }

  /** Reports whether some bytes are the characters of an ASCII text. */
  private boolean isSpelled(String text, int start, int length) {
    if (text.length() != length) {
      return false;
    }
    for (int i = 0; i < length; i++) {
      if (text.charAt(i) != bytes[start + i]) {
        return false;
      }
    }
    return true;
  }

  /** Reads a string after its opening quote. */
  private String text() {
    int start = at;
    ascii = true;
    skipPlain();
    return take('"') ? decode(bytes, start, at - 1 - start) : escapedText(start);
  }

  /** Continues a string at its first escape. */
  private String escapedText(int first) {
    StringBuilder earlier = null; // up to the last escape beyond ASCII, which may be half of a character
    int length = keep(first, 0);
    while (!take('"')) {
      char c = escape();
      if (c < 0x80) {
        unescaped[length++] = (byte) c;
      } else {
        earlier = (earlier == null ? new StringBuilder() : earlier).append(decode(unescaped, 0, length)).append(c);
        length = 0;
      }
      int start = at;
      skipPlain();
      length = keep(start, length);
    }
    String rest = decode(unescaped, 0, length);
    return earlier == null ? rest : earlier.append(rest).toString();
  }

  /** Appends the bytes since start to the unescaped ones, with space for one more, and returns the new length. */
  private int keep(int start, int length) {
    int total = length + at - start;
    if (total >= unescaped.length) {
      unescaped = Arrays.copyOf(unescaped, 2 * total + 64);
    }
    System.arraycopy(bytes, start, unescaped, length, at - start);
    return total;
  }

  private char escape() {
    require(take('\\'));
    if (take('"') || take('\\')) {
      return (char) bytes[at - 1];
    }
    if (!take('u')) {
      int index = "/bfnrt".indexOf(next());
      require(index >= 0);
      return "/\b\f\n\r\t".charAt(index);
    }
    int code = 0;
    for (int i = 0; i < 4; i++) {
      int digit = Character.digit(next(), 16);
      require(digit >= 0);
      code = 16 * code + digit;
    }
    return (char) code;
  }

  private String decode(byte[] text, int offset, int length) {
    return new String(text, offset, length, ascii ? ISO_8859_1 : UTF_8);
  }

  /**
   * Advances to a quote, a backslash or a control character. It tests eight bytes at a time: each subtraction sets the high bit of the
   * first byte that is below its operand.
   */
  private void skipPlain() {
    long all = 0;
    int i = at;
    for (; i + Long.BYTES <= end; i += Long.BYTES) {
      long word = (long) WORDS.get(bytes, i);
      long special = ((word - ' ' * ONES) | ((word ^ '"' * ONES) - ONES) | ((word ^ '\\' * ONES) - ONES)) & ~word & HIGH_BITS;
      if (special != 0) {
        break;
      }
      all |= word;
    }
    for (; i < end && (bytes[i] & 0xff) >= ' ' && bytes[i] != '"' && bytes[i] != '\\'; i++) {
      all |= bytes[i];
    }
    at = i;
    ascii &= (all & HIGH_BITS) == 0;
  }

  private void skipDigits() {
    int start = at;
    while (at < end && bytes[at] >= '0' && bytes[at] <= '9') {
      at++;
    }
    require(at > start);
  }

  private void skipSpace() {
    while (at < end && (bytes[at] == ' ' || bytes[at] == '\r' || bytes[at] == '\t' || bytes[at] == '\n' && !byLine)) {
      at++;
    }
  }

  /** Like take, after any white space. */
  private boolean token(char c) {
    skipSpace();
    return take(c);
  }

  /** Advances if the next byte is c, and reports whether it is. */
  private boolean take(char c) {
    boolean found = at < end && bytes[at] == c;
    if (found) {
      at++;
    }
    return found;
  }

  private int next() {
    require(at < end);
    return bytes[at++] & 0xff;
  }

  private static void require(boolean valid) {
    if (!valid) {
      throw new Json.Malformed("invalid JSON");
    }
  }
}
