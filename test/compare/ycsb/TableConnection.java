import java.io.Closeable;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import org.apache.http.HttpException;
import org.apache.http.HttpHost;
import org.apache.http.HttpResponse;
import org.apache.http.HttpStatus;
import org.apache.http.entity.ByteArrayEntity;
import org.apache.http.impl.DefaultBHttpClientConnection;
import org.apache.http.message.BasicHttpEntityEnclosingRequest;
import org.apache.http.util.EntityUtils;

/**
 * One blocking HTTP connection to a table's routes. It has no threads, because the client shares the
 * server's cores, and no retries, which would hide failures.
 */
final class TableConnection implements Closeable {
  private static final int BUFFER_BYTES = 64 << 10;
  private static final int TIMEOUT_MILLIS = 120_000;

  private final DefaultBHttpClientConnection http = new DefaultBHttpClientConnection(BUFFER_BYTES);
  private final String server;
  private final String path;

  TableConnection(String server, String table) throws IOException {
    this.server = server;
    path = "/api/v1/tables/" + table + "/";
    HttpHost host = HttpHost.create(server);
    Socket socket = new Socket(host.getHostName(), host.getPort());
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(TIMEOUT_MILLIS);
    http.bind(socket);
  }

  byte[] get(String route) throws IOException {
    return send("GET", route, new byte[0]);
  }

  byte[] post(String route, byte[] body) throws IOException {
    return send("POST", route, body);
  }

  @Override
  public void close() throws IOException {
    http.close();
  }

  private byte[] send(String method, String route, byte[] body) throws IOException {
    var request = new BasicHttpEntityEnclosingRequest(method, path + route);
    request.addHeader("Host", server);
    request.addHeader("Content-Length", Integer.toString(body.length));
    request.setEntity(new ByteArrayEntity(body));
    try {
      http.sendRequestHeader(request);
      http.sendRequestEntity(request);
      http.flush();
      HttpResponse response = http.receiveResponseHeader();
      http.receiveResponseEntity(response);
      byte[] content = EntityUtils.toByteArray(response.getEntity());
      if (response.getStatusLine().getStatusCode() != HttpStatus.SC_OK) {
        throw new IOException(route + ": " + response.getStatusLine() + ": " + new String(content, StandardCharsets.UTF_8));
      }
      return content;
    } catch (HttpException e) {
      throw new IOException(e);
    }
  }
}
