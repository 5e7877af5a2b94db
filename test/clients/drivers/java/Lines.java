import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonFactoryBuilder;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import nyala.client.Row;

/** The driver's lines of JSON. */
final class Lines {
  private static final JsonFactory JSON = new JsonFactoryBuilder()
      .streamReadConstraints(StreamReadConstraints.builder().maxStringLength(Integer.MAX_VALUE).maxNameLength(Integer.MAX_VALUE).build())
      .build();

  private Lines() {
  }

  static Row parse(String line) throws IOException {
    try (JsonParser in = JSON.createParser(line)) {
      in.nextToken();
      return (Row) read(in);
    }
  }

  static void print(Row response) {
    var line = new ByteArrayOutputStream();
    try (JsonGenerator out = JSON.createGenerator(line)) {
      write(out, response);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    line.write('\n');
    System.out.write(line.toByteArray(), 0, line.size());
    System.out.flush();
  }

  private static Object read(JsonParser in) throws IOException {
    if (in.isExpectedStartObjectToken()) {
      Row object = new Row();
      while (in.nextValue() != JsonToken.END_OBJECT) {
        object.put(in.currentName(), read(in));
      }
      return object;
    }
    if (in.isExpectedStartArrayToken()) {
      List<Object> list = new ArrayList<>();
      while (in.nextToken() != JsonToken.END_ARRAY) {
        list.add(read(in));
      }
      return list;
    }
    if (in.currentToken().isNumeric()) {
      return in.getLongValue();
    }
    return in.currentToken().isBoolean() ? in.getBooleanValue() : in.getValueAsString();
  }

  private static void write(JsonGenerator out, Object value) throws IOException {
    if (value instanceof Row object) {
      out.writeStartObject();
      for (var field : object.entrySet()) {
        out.writeFieldName(field.getKey());
        write(out, field.getValue());
      }
      out.writeEndObject();
    } else if (value instanceof List<?> list) {
      out.writeStartArray();
      for (Object item : list) {
        write(out, item);
      }
      out.writeEndArray();
    } else {
      out.writeObject(value);
    }
  }
}
