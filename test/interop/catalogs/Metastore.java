// Serves a Hive Metastore on a port of 127.0.0.1, with its database in the current directory. Hive's own
// main class would listen on all addresses. The argument is the port.

import java.net.InetSocketAddress;
import org.apache.hadoop.hive.conf.HiveConf;
import org.apache.hadoop.hive.metastore.HiveMetaStore;
import org.apache.hadoop.hive.metastore.TSetIpAddressProcessor;
import org.apache.thrift.server.TThreadPoolServer;
import org.apache.thrift.transport.TServerSocket;

public class Metastore {
  public static void main(String[] args) throws Exception {
    HiveConf settings = new HiveConf();
    settings.set("datanucleus.schema.autoCreateAll", "true");
    settings.set("hive.metastore.schema.verification", "false");
    settings.set("hive.metastore.warehouse.dir", System.getProperty("user.dir") + "/warehouse");
    // The manual asks for this, because the metastore compares the types of columns by position.
    settings.set("hive.metastore.disallow.incompatible.col.type.changes", "false");

    var handler = HiveMetaStore.newRetryingHMSHandler("test", settings, false);
    var socket = new TServerSocket(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])));
    new TThreadPoolServer(new TThreadPoolServer.Args(socket).processor(new TSetIpAddressProcessor<>(handler))).serve();
  }
}
