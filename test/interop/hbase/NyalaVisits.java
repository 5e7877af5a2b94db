import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import nyala.client.*;

/** The service after the migration. */
record NyalaVisits(Table table) implements Visits {
  static Row row(Key key) {
    return new Row().with("user_id", key.user()).with("visited_at", key.time());
  }

  static Map<String, Object> columns(Row row) {
    Map<String, Object> cells = new TreeMap<>(row);
    cells.values().removeIf(Objects::isNull);
    cells.keySet().removeAll(List.of("version", "cell_versions")); // the table has them until the writers move
    return cells;
  }

  public Map<String, Object> get(Key key) {
    Row found = table.get(row(key));
    return found == null ? null : columns(found);
  }

  public List<Map<String, Object>> latest(String user, int count) {
    try (Scan scan = table.scan(new Query().where("user_id = ?", user).order(Query.Order.KEY_DESC).limit(count))) {
      return scan.stream().map(NyalaVisits::columns).toList();
    }
  }

  public void setCity(Key key, String city) {
    table.put(row(key).with("d_city", city), new WriteOptions().op(Op.MERGE));
  }

  public void delete(Key key) {
    table.put(row(key), new WriteOptions().op(Op.DELETE));
  }

  public long addHits(Key key, long hits) {
    return table.mergeAndGet(row(key).with("m_hits", hits)).getLong("m_hits");
  }

  public boolean replaceTag(Key key, String expected, String tag) {
    Condition unchanged = expected == null ? Condition.of("m_tag is null") : Condition.of("m_tag = ?", expected);
    return table.putIf(row(key).with("m_tag", tag), unchanged, new WriteOptions().op(Op.MERGE)).applied();
  }

  public boolean deleteIfTagged(Key key, String tag) {
    return table.deleteIf(row(key), Condition.of("m_tag = ?", tag)).applied();
  }
}
