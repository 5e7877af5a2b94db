import java.io.File;
import java.io.IOException;
import org.apache.avro.compiler.specific.SpecificCompiler;

/** Writes the Java class of an Avro schema to a directory, as the proxy's own build does. */
public class Generate {
  public static void main(String[] args) throws IOException {
    SpecificCompiler.compileSchema(new File(args[0]), new File(args[1]));
  }
}
