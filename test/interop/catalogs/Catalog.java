// Serves Apache Iceberg's REST catalog on a port of 127.0.0.1. Iceberg's own main class would listen on
// all addresses. The arguments are the port, and the catalog's properties as KEY=VALUE.

import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.CatalogUtil;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.ServletContextHandler;
import org.eclipse.jetty.servlet.ServletHolder;

public class Catalog {
  public static void main(String[] args) throws Exception {
    Map<String, String> properties = new HashMap<>();
    for (int i = 1; i < args.length; i++) {
      String[] pair = args[i].split("=", 2);
      properties.put(pair[0], pair[1]);
    }

    // A metastore on Derby has no tables for locks.
    Configuration hadoop = new Configuration();
    hadoop.set("iceberg.engine.hive.lock-enabled", "false");
    hadoop.set("hive.metastore.connect.retries", "1");
    hadoop.set("hive.metastore.client.connect.retry.delay", "0s");
    RESTCatalogAdapter catalog = new RESTCatalogAdapter(CatalogUtil.buildIcebergCatalog("test", properties, hadoop));

    ServletContextHandler routes = new ServletContextHandler();
    routes.addServlet(new ServletHolder(new RESTCatalogServlet(catalog)), "/*");
    Server server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])));
    server.setHandler(routes);
    server.start();
    server.join();
  }
}
