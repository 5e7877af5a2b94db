package nyala.client;

import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** A condition on rows, whose values cannot change its meaning. */
public final class Condition {
  /** Matches a placeholder, or text in any of the quotes that nodes accept. */
  private static final Pattern TOKEN = Pattern.compile("'[^']*'|\"[^\"]*\"|`[^`]*`|[‘’‚‛][^‘’‛]*[‘’‛]|[“”„‟«»][^“”‟«»]*[“”‟«»]|\\?");
  private static final Pattern NAME = Pattern.compile("[\\p{L}_][\\p{L}\\p{N}_.]*");

  private final String text;

  private Condition(String text) {
    this.text = text;
  }

  /**
   * Returns a condition in which each ? outside quotes stands for an argument.
   *
   * <p>An argument is a value, unless {@link #column} has returned it. A collection is a list, as in {@code of("id in ?", ids)}, and must
   * not be empty. After =, null means "is null".
   */
  public static Condition of(String text, Object... arguments) {
    Iterator<Object> values = Arrays.asList(arguments == null ? new Object[] {null} : arguments).iterator();
    String filled = TOKEN.matcher(Text.valid(text)).replaceAll(token -> {
      if (!token.group().equals("?")) {
        return "$0";
      }
      Arguments.require(values.hasNext(), "the condition has more placeholders than arguments: " + text);
      return Matcher.quoteReplacement(literal(values.next()));
    });
    Arguments.require(!values.hasNext(), "the condition has more arguments than placeholders: " + text);
    return new Condition(filled);
  }

  /** Returns an argument that names a column, or a field as in {@code geo.country}. */
  public static Object column(String name) {
    Arguments.require(NAME.matcher(name).matches(), "not the name of a column: " + name);
    return new Name(name);
  }

  /** Returns the text that is sent to a node. */
  @Override
  public String toString() {
    return text;
  }

  private static String literal(Object value) {
    if (value == null) {
      return "null";
    }
    if (value instanceof Name) {
      return '"' + ((Name) value).path + '"';
    }
    byte[] bytes = Text.bytes(value);
    if (bytes != null) {
      return "'" + Text.percentEncode(bytes) + "'::bytes";
    }
    Collection<?> items = value instanceof Collection ? (Collection<?>) value : Containers.list(value);
    if (items != null) {
      Arguments.require(!items.isEmpty(), "a list in a condition must not be empty");
      return items.stream().map(Condition::literal).collect(Collectors.joining(", ", "(", ")"));
    }
    String text = Objects.requireNonNullElse(Times.textWithOffset(value), Text.of(value));
    return "'" + Text.percentEncode(text) + (Text.isText(value) ? "'::utf8" : "'::value");
  }

  private static final class Name {
    private final String path;

    Name(String path) {
      this.path = path;
    }
  }
}
