import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/** A service's access to its table. A row has its key's columns, and the cells that exist. */
interface Visits {
  record Key(String user, Instant time) {}

  /** Returns null if there is no such row. */
  Map<String, Object> get(Key key) throws IOException;

  /** Returns a user's last visits, the newest first. */
  List<Map<String, Object>> latest(String user, int count) throws IOException;

  void setCity(Key key, String city) throws IOException;

  void delete(Key key) throws IOException;

  /** Returns the new total. */
  long addHits(Key key, long hits) throws IOException;

  /** Sets the tag if it is the expected one, which may be null. */
  boolean replaceTag(Key key, String expected, String tag) throws IOException;

  boolean deleteIfTagged(Key key, String tag) throws IOException;
}
