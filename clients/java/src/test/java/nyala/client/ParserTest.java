package nyala.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Compares the parser with Jackson's. */
class ParserTest {
  private static final String INVALID = "invalid";
  private static final JsonFactory JACKSON = new JsonFactory();
  private static final List<String> SAMPLES = List.of("{\"a\": [1, -0.5e+10, 0, 2E-3], \"b\": {}, \"a\\n\": [true,false,null,[]]}\n",
      "[\"é\\\"\\\\\\/\\b\\f\\n\\r\\t😀\", \"\\u0041\\u00e9x\\ud83d\\uDE00é\\ud800\", \"\"]", "[\"" + "abc\\t".repeat(40) + "é\"]");

  @Test
  void agreesWithJacksonOnDamagedTexts() {
    var random = new Random(1);
    byte[] alphabet = "{}[]\",:\\u01-+.eE \n\0é".getBytes(UTF_8);
    int valid = 0;
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = ("x" + SAMPLES.get(i % SAMPLES.size())).getBytes(UTF_8);
      for (int changes = random.nextInt(3); changes > 0; changes--) {
        bytes[random.nextInt(bytes.length)] = alphabet[random.nextInt(alphabet.length)];
      }
      int length = i % 10 == 0 ? random.nextInt(bytes.length) : bytes.length - 1;
      String text = new String(bytes, 1, length, UTF_8);
      String got = INVALID;
      try {
        got = String.valueOf(Parser.parse(bytes, 1, length));
        valid++;
      } catch (Json.Malformed e) {
        // Jackson must reject it too.
      }
      assertEquals(byJackson(text), got, text);
    }
    assertTrue(valid > 5000 && valid < 15_000);
  }

  @Test
  void sharesOnlyEqualNames() {
    String text = "[{\"axb\":1,\"ayb\":2,\"\":3,\"é\":4,\"Ã©\":5},{\"ayb\":6,\"\":7,\"é\":8}]";
    List<?> rows = (List<?>) Json.parse(text);
    assertEquals(byJackson(text), rows.toString());
    List<?> same = (List<?>) Json.parse("[{\"name\":1},{\"name\":2}]");
    assertSame(((Row) same.get(0)).keySet().iterator().next(), ((Row) same.get(1)).keySet().iterator().next());
  }

  @Test
  void readsOneValueFromEachLine() {
    byte[] bytes = "[1] \r\n[2]\n".getBytes(UTF_8);
    var parser = new Parser(bytes, 0, bytes.length);
    assertEquals("[1]", parser.line().toString());
    assertEquals(6, parser.position());
    assertEquals("[2]", parser.line().toString());
    for (String text : List.of("[1,\n2]\n", "\n[1]\n", "[1] [2]\n", "[\"a\nb\"]\n", "[1]")) {
      assertThrows(Json.Malformed.class, () -> new Parser(text.getBytes(UTF_8), 0, text.length()).line(), text);
    }
  }

  @Test
  void limitsTheDepth() {
    assertThrows(Json.Malformed.class, () -> Json.parse("[".repeat(100_000)));
  }

  private static String byJackson(String text) {
    try (JsonParser parser = JACKSON.createParser(text)) {
      Object value = parser.nextToken() == null ? INVALID : read(parser);
      return parser.nextToken() == null ? value.toString() : INVALID;
    } catch (IOException e) {
      return INVALID;
    }
  }

  private static Object read(JsonParser parser) throws IOException {
    if (parser.isExpectedStartObjectToken()) {
      Row object = new Row();
      for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
        parser.nextToken();
        object.put(name, read(parser));
      }
      return object;
    }
    if (parser.isExpectedStartArrayToken()) {
      List<Object> list = new ArrayList<>();
      while (parser.nextToken() != JsonToken.END_ARRAY) {
        list.add(read(parser));
      }
      return list;
    }
    return parser.getText();
  }
}
