import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;

/** Makes the same random calls of the service on HBase and on Nyala, and requires the same answers. */
class Comparison {
  interface Call {
    Object on(Visits visits) throws IOException;
  }

  final Visits hbase, nyala;
  final Random random;
  final Map<String, Set<Object>> answers = new HashMap<>();

  Comparison(Visits hbase, Visits nyala, Random random) {
    this.hbase = hbase;
    this.nyala = nyala;
    this.random = random;
  }

  void run(boolean writes) throws Exception {
    for (int i = 0; i < 400; i++) {
      // Half of the calls go to a few rows that do not exist at first.
      Visits.Key key = Workload.key(random.nextBoolean() ? random.nextInt(Workload.ROWS) : Workload.ROWS + random.nextInt(5));
      if (writes) {
        Workload.nextMillisecond(); // in HBase, a delete hides a later put of its millisecond
        write(key);
      }
      compare("get", key, v -> v.get(key));
      compare("latest", key, v -> v.latest(key.user(), 4));
    }
    answers.forEach((name, different) -> {
      if (different.size() < 2) {
        throw new AssertionError(name + " always answered " + different);
      }
    });
  }

  void write(Visits.Key key) throws IOException {
    int n = random.nextInt(100);
    String tag = "t" + random.nextInt(2), expected = random.nextBoolean() ? null : "t" + random.nextInt(2);
    switch (random.nextInt(9)) {
      case 0 -> {
        hbase.setCity(key, "city" + n);
        nyala.setCity(key, "city" + n);
      }
      case 1 -> {
        hbase.delete(key);
        nyala.delete(key);
      }
      case 2, 3 -> compare("addHits", key, v -> v.addHits(key, 2 * n - 21));
      case 4, 5 -> compare("deleteIfTagged", key, v -> v.deleteIfTagged(key, tag));
      default -> compare("replaceTag", key, v -> v.replaceTag(key, expected, tag));
    }
  }

  void compare(String name, Visits.Key key, Call call) throws IOException {
    Object want = call.on(hbase), got = call.on(nyala);
    if (!Objects.equals(got, want)) {
      throw new AssertionError(name + " of " + key + ": got " + got + ", want " + want);
    }
    answers.computeIfAbsent(name, unused -> new HashSet<>()).add(got);
  }
}
