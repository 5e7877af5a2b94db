package nyala.client;

import java.time.Duration;

/** Checks of the arguments that callers pass. */
final class Arguments {
  /** Longer durations could overflow in nanoseconds. */
  static final Duration FOREVER = Duration.ofDays(36_500);

  private Arguments() {
  }

  static void require(boolean holds, String message) {
    if (!holds) {
      throw new IllegalArgumentException(message);
    }
  }

  static Duration positive(Duration duration, String name) {
    require(duration.compareTo(Duration.ZERO) > 0, "the " + name + " must be positive");
    return duration.compareTo(FOREVER) < 0 ? duration : FOREVER;
  }

  static String nonEmpty(String text, String name) {
    require(!text.isEmpty(), "the " + name + " must not be empty");
    return Text.valid(text);
  }
}
