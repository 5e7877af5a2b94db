package nyala.client;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Instant;
import java.time.LocalDate;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.UUID;

/**
 * A row, or a struct, map or JSON object inside one. It may be changed and put back.
 *
 * <p>A typed getter returns null for null. It throws {@link IllegalArgumentException} for an absent column, and {@link ClassCastException}
 * for a value of another type.
 */
public final class Row extends LinkedHashMap<String, Object> {
  /** Creates an empty row. */
  public Row() {
  }

  /** Sets a column, and returns this row. Unlike {@code Map.of}, it accepts null. */
  public Row with(String column, Object value) {
    put(column, value);
    return this;
  }

  /** Returns a bool. */
  public Boolean getBoolean(String column) {
    return typed(column, Boolean.class);
  }

  /** Returns an integer of any width, or throws {@link ArithmeticException} if it does not fit. */
  public Integer getInt(String column) {
    Long value = getLong(column);
    return value == null ? null : Math.toIntExact(value);
  }

  /** Returns an integer of any width. */
  public Long getLong(String column) {
    Object value = get(column);
    return value instanceof Integer ? Long.valueOf((Integer) value) : typed(column, Long.class);
  }

  /** Returns a float32. */
  public Float getFloat(String column) {
    return typed(column, Float.class);
  }

  /** Returns a float32 or a float64. */
  public Double getDouble(String column) {
    Object value = get(column);
    return value instanceof Float ? Double.valueOf((Float) value) : typed(column, Double.class);
  }

  /** Returns a decimal with its column's scale, or an integer. */
  public BigDecimal getBigDecimal(String column) {
    Object value = get(column);
    boolean integer = value instanceof Integer || value instanceof Long || value instanceof BigInteger;
    return integer ? new BigDecimal(value.toString()) : typed(column, BigDecimal.class);
  }

  /** Returns a string. */
  public String getString(String column) {
    return typed(column, String.class);
  }

  /** Returns a binary value, without copying it. */
  public byte[] getBytes(String column) {
    return typed(column, byte[].class);
  }

  /** Returns a timestamp. */
  public Instant getInstant(String column) {
    return typed(column, Instant.class);
  }

  /** Returns a date. */
  public LocalDate getLocalDate(String column) {
    return typed(column, LocalDate.class);
  }

  /** Returns a uuid. */
  public UUID getUuid(String column) {
    return typed(column, UUID.class);
  }

  /** Returns a struct, a map or a JSON object. */
  public Row getRow(String column) {
    return typed(column, Row.class);
  }

  /** Returns a list, after checking the class of its elements. */
  @SuppressWarnings("unchecked")
  public <T> List<T> getList(String column, Class<T> element) {
    List<?> list = typed(column, List.class);
    if (list != null) {
      list.forEach(element::cast);
    }
    return (List<T>) list;
  }

  private <T> T typed(String column, Class<T> type) {
    Object value = get(column);
    if (value == null && !containsKey(column)) {
      throw new IllegalArgumentException("no column " + column + " among " + keySet());
    }
    if (value != null && !type.isInstance(value)) {
      throw new ClassCastException("column " + column + ": got " + value.getClass().getSimpleName() + ", want " + type.getSimpleName());
    }
    return type.cast(value);
  }
}
