import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Encoders;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;

/** Reads a statement from each line, as a JSON string, and answers with a line that has its rows or its error. */
public class Shell {
  private static final String ROW_AS_JSON =
      "to_json(struct(*), map('ignoreNullFields', 'false', 'timestampFormat', \"yyyy-MM-dd'T'HH:mm:ss.SSSSSSXXX\"))";

  public static void main(String[] args) throws Exception {
    // Hive prints to the standard output.
    PrintStream answers = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    System.setOut(System.err);

    SparkSession spark = SparkSession.builder().getOrCreate();
    spark.sparkContext().setLogLevel("WARN");
    ObjectMapper json = new ObjectMapper();
    BufferedReader statements = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));

    for (String line = statements.readLine(); line != null; line = statements.readLine()) {
      Map<String, Object> answer;
      try {
        answer = Map.of("rows", rows(spark.sql(json.readValue(line, String.class))));
      } catch (Throwable e) {
        e.printStackTrace();
        answer = Map.of("error", causes(e));
      }
      answers.println(json.writeValueAsString(answer));
    }
    System.exit(0);
  }

  private static List<String> rows(Dataset<Row> result) {
    if (result.columns().length == 0) {
      return List.of();
    }
    return result.selectExpr(ROW_AS_JSON).as(Encoders.STRING()).collectAsList();
  }

  /** Returns the first line of each cause, because the messages of failed tasks include stack traces. */
  private static String causes(Throwable e) {
    String first = e.toString().lines().findFirst().orElse("");
    return e.getCause() == null ? first : first + "\n" + causes(e.getCause());
  }
}
