package nyala.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Certificates and tokens, with a node that requires a client certificate. */
@Timeout(120)
class TlsTest {
  private static final Map<String, ?> KEY = Map.of("id", 1);
  private static Path certificate;
  private static Path key;
  private static SSLContext context;

  @BeforeAll
  static void createCertificate(@TempDir Path dir) throws Exception {
    List<String> command = new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/keytool"));
    command.addAll(List.of("-genkeypair -keyalg EC -alias a -dname CN=a -ext san=ip:127.0.0.1 -keystore s -storepass secret".split(" ")));
    assertEquals(0, new ProcessBuilder(command).directory(dir.toFile()).start().waitFor());
    KeyStore store = KeyStore.getInstance(dir.resolve("s").toFile(), "secret".toCharArray());
    certificate = Files.writeString(dir.resolve("a.crt"), pem("CERTIFICATE", store.getCertificate("a").getEncoded()));
    key = Files.writeString(dir.resolve("a.key"), pem("PRIVATE KEY", store.getKey("a", "secret".toCharArray()).getEncoded()));
    context = Pem.context(certificate, certificate, key);
  }

  private static String pem(String label, byte[] content) {
    return "-----BEGIN " + label + "-----\n" + Base64.getMimeEncoder().encodeToString(content) + "\n-----END " + label + "-----\n";
  }

  private static FakeNode start() throws IOException {
    var listener = (SSLServerSocket) context.getServerSocketFactory().createServerSocket();
    listener.setNeedClientAuth(true);
    return new FakeNode("string", listener);
  }

  private static void put(NyalaClient.Builder builder) {
    builder.attempts(1).build().table("t").put(KEY);
  }

  @Test
  void bothSidesAreVerified() throws IOException {
    try (FakeNode node = start()) {
      put(node.builder().caFile(certificate).certificate(certificate, key));
      put(node.builder().sslContext(context));
      assertThrows(UnavailableException.class, () -> put(node.builder().caFile(certificate)));
      assertThrows(UnavailableException.class, () -> put(node.builder().certificate(certificate, key)));
      String otherName = node.address().replace("127.0.0.1", "localhost");
      assertThrows(UnavailableException.class, () -> put(NyalaClient.builder(otherName).sslContext(context)));
      assertThrows(IllegalArgumentException.class, () -> node.builder().sslContext(context).caFile(certificate).build());
      assertThrows(IllegalArgumentException.class, () -> node.builder().caFile(key).build());
      assertThrows(IllegalArgumentException.class, () -> node.builder().certificate(certificate, certificate).build());
    }
  }

  @Test
  void largeBodiesAndNewKeysShareAConnection() throws IOException {
    String text = "x".repeat(6 << 20);
    for (String protocol : List.of("TLSv1.2", "TLSv1.3")) {
      var listener = (SSLServerSocket) context.getServerSocketFactory().createServerSocket();
      listener.setEnabledProtocols(new String[] {protocol});
      try (var node = new FakeNode("string", listener)) {
        Table table = node.builder().sslContext(context).attempts(1).build().table("t");
        table.put(Map.of("id", 1, "v", text));
        assertEquals(text, ((Row) Json.parse(node.bodies.remove())).get("v"));
        node.handler = (socket, bytes) -> {
          node.record(socket, bytes);
          if (protocol.equals("TLSv1.3")) {
            ((SSLSocket) socket).startHandshake(); // updates the keys
          }
          FakeNode.respond(socket, 200, "{\"rows\":[{\"v\":\"" + text + "\"}]}");
        };
        assertEquals(text, table.get(KEY).get("v"));
        assertEquals(text, table.get(KEY).get("v"));
        assertEquals(1, node.connections.size());
      }
    }
  }

  @Test
  void deadlineEndsAHandshake() throws IOException {
    try (var silent = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      var builder = NyalaClient.builder("127.0.0.1:" + silent.getLocalPort()).sslContext(context).deadline(Duration.ofMillis(200));
      assertThrows(UnavailableException.class, () -> put(builder));
    }
  }

  @Test
  void tokenDoesNotChangeACode() throws IOException {
    try (FakeNode node = start()) {
      node.handler = node.responding(403, "{\"error\":{\"code\":\"forbidden\",\"message\":\"m\"}}");
      assertEquals("forbidden", assertThrows(ServerException.class, () -> put(node.builder().sslContext(context).token("for"))).code());
    }
  }

  @Test
  void errorDoesNotQuoteTheToken() throws IOException {
    try (FakeNode node = start()) {
      node.handler = (socket, bytes) -> FakeNode.send(socket, "Bearer hunter2\r\n\r\n");
      for (String token : List.of("hunter2", "hunter2\nx")) {
        var trace = new StringWriter();
        Exception error = assertThrows(RuntimeException.class, () -> put(node.builder().sslContext(context).token(token)));
        error.printStackTrace(new PrintWriter(trace));
        assertFalse(trace.toString().contains("hunter2"), trace.toString());
      }
    }
  }
}
