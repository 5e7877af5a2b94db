// Writes events with Apache's Avro and Google's Protobuf: java Write.java < job > cases. writers.go has both forms.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Descriptors.*;
import com.google.protobuf.DynamicMessage;
import java.io.ByteArrayOutputStream;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.time.*;
import java.util.*;
import org.apache.avro.Conversions;
import org.apache.avro.Schema;
import org.apache.avro.data.TimeConversions.*;
import org.apache.avro.generic.*;
import org.apache.avro.io.EncoderFactory;

public class Write {
  public static void main(String[] args) throws Exception {
    var json = new ObjectMapper();
    JsonNode job = json.readTree(System.in);
    Schema schema = new Schema.Parser().parse(job.get("Avro").asText());
    var files = new LinkedList<FileDescriptor>();
    for (JsonNode raw : job.get("Files")) {
      files.add(FileDescriptor.buildFrom(FileDescriptorProto.parseFrom(bytes(raw)), files.toArray(FileDescriptor[]::new)));
    }
    List<Object> plain = new ArrayList<>(), blocks = new ArrayList<>(), messages = new ArrayList<>();
    for (JsonNode event : job.get("Events")) {
      plain.add(Map.of("Value", encode(schema, event, false)));
      blocks.add(Map.of("Value", encode(schema, event, true)));
      messages.add(Map.of("Value", message(files.getLast().findMessageTypeByName("Event"), event).toByteArray()));
    }
    json.writeValue(System.out, List.of(
        Map.of("Topic", "java-avro", "Format", "avro", "Records", plain),
        Map.of("Topic", "java-avro-blocks", "Format", "avro", "Records", blocks),
        Map.of("Topic", "java-protobuf", "Format", "protobuf", "Records", messages)));
  }

  static byte[] bytes(JsonNode v) {
    return Base64.getDecoder().decode(v.asText());
  }

  /** With blocks, arrays and maps have their sizes in bytes. */
  static byte[] encode(Schema schema, JsonNode event, boolean blocks) throws Exception {
    var out = new ByteArrayOutputStream();
    var encoder = blocks ? EncoderFactory.get().blockingBinaryEncoder(out, null) : EncoderFactory.get().binaryEncoder(out, null);
    new GenericDatumWriter<Object>(schema).write(avro(schema, event), encoder);
    encoder.flush();
    return out.toByteArray();
  }

  static Object logical(Schema s, String text) {
    var type = s.getLogicalType();
    return switch (type.getName()) {
      case "uuid" -> new Conversions.UUIDConversion().toCharSequence(UUID.fromString(text), s, type);
      case "decimal" -> new Conversions.DecimalConversion().toBytes(new BigDecimal(text), s, type);
      case "date" -> new DateConversion().toInt(LocalDate.parse(text), s, type);
      case "time-millis" -> new TimeMillisConversion().toInt(LocalTime.parse(text), s, type);
      case "time-micros" -> new TimeMicrosConversion().toLong(LocalTime.parse(text), s, type);
      case "timestamp-millis" -> new TimestampMillisConversion().toLong(Instant.parse(text), s, type);
      case "timestamp-micros" -> new TimestampMicrosConversion().toLong(Instant.parse(text), s, type);
      case "timestamp-nanos" -> new TimestampNanosConversion().toLong(Instant.parse(text), s, type);
      default -> throw new IllegalArgumentException(type.getName());
    };
  }

  static Object avro(Schema s, JsonNode v) {
    if (s.getLogicalType() != null) {
      return logical(s, v.asText());
    }
    return switch (s.getType()) {
      case NULL -> null;
      case BOOLEAN -> v.asBoolean();
      case INT -> v.asInt();
      case LONG -> v.asLong();
      case FLOAT -> Float.parseFloat(v.asText());
      case DOUBLE -> Double.parseDouble(v.asText());
      case STRING -> v.asText();
      case BYTES -> ByteBuffer.wrap(bytes(v));
      case FIXED -> new GenericData.Fixed(s, bytes(v));
      case ENUM -> new GenericData.EnumSymbol(s, v.asText());
      case UNION -> avro(s.getTypes().stream().filter(t -> t.isNullable() == v.isNull()).findFirst().get(), v);
      case ARRAY -> {
        var list = new ArrayList<Object>();
        v.forEach(item -> list.add(avro(s.getElementType(), item)));
        yield list;
      }
      case MAP -> {
        var map = new LinkedHashMap<String, Object>();
        v.properties().forEach(e -> map.put(e.getKey(), avro(s.getValueType(), e.getValue())));
        yield map;
      }
      case RECORD -> {
        var record = new GenericData.Record(s);
        s.getFields().forEach(f -> record.put(f.pos(), avro(f.schema(), v.get(f.name()))));
        yield record;
      }
    };
  }

  /** A message with the values of its fields in their order. */
  static DynamicMessage of(Descriptor d, Object... values) {
    var m = DynamicMessage.newBuilder(d);
    d.getFields().forEach(f -> m.setField(f, values[f.getIndex()]));
    return m.build();
  }

  static DynamicMessage message(Descriptor d, JsonNode v) {
    switch (d.getName()) {
      case "Decimal":
        var n = new BigDecimal(v.asText());
        return of(d, ByteString.copyFrom(n.unscaledValue().toByteArray()), n.precision(), n.scale());
      case "Date":
        var day = LocalDate.parse(v.asText());
        return of(d, day.getYear(), day.getMonthValue(), day.getDayOfMonth());
      case "TimeOfDay":
        var t = LocalTime.parse(v.asText());
        return of(d, t.getHour(), t.getMinute(), t.getSecond(), t.getNano());
      case "Timestamp":
        var at = Instant.parse(v.asText());
        return of(d, at.getEpochSecond(), at.getNano());
      case "Duration":
        return of(d, (long) v.asDouble(), (int) (v.asDouble() % 1 * 1e9));
      case "StringValue":
        return of(d, v.asText());
    }
    var m = DynamicMessage.newBuilder(d);
    for (FieldDescriptor f : d.getFields()) {
      JsonNode x = v.get(f.getName());
      if (f.isMapField()) {
        x.properties().forEach(e -> m.addRepeatedField(f, of(f.getMessageType(), e.getKey(), e.getValue().asInt())));
      } else if (f.isRepeated()) {
        x.forEach(item -> m.addRepeatedField(f, protobuf(f, item)));
      } else if (!x.isNull()) {
        m.setField(f, protobuf(f, x));
      }
    }
    return m.build();
  }

  static Object protobuf(FieldDescriptor f, JsonNode v) {
    return switch (f.getJavaType()) {
      case BOOLEAN -> v.asBoolean();
      case INT -> (int) v.asLong();
      case LONG -> new BigInteger(v.asText()).longValue();
      case FLOAT -> Float.parseFloat(v.asText());
      case DOUBLE -> Double.parseDouble(v.asText());
      case STRING -> v.asText();
      case BYTE_STRING -> ByteString.copyFrom(bytes(v));
      case ENUM -> f.getEnumType().findValueByName(v.asText());
      case MESSAGE -> message(f.getMessageType(), v);
    };
  }
}
