import java.io.BufferedReader;
import java.io.File;
import java.io.InputStreamReader;
import java.util.Arrays;
import java.util.Properties;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FsShell;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.MiniDFSCluster;
import org.apache.hadoop.hdfs.MiniDFSNNTopology;
import org.apache.hadoop.hdfs.tools.DFSAdmin;
import org.apache.hadoop.minikdc.MiniKdc;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.util.ToolRunner;

/**
 * Runs HDFS in the working directory. The arguments are "secure" or "open", and then the RPC port and
 * the web port of each NameNode. It executes one command for each line of its input, and responds to
 * its start and to each command with a line that starts with "outcome:".
 */
public class Cluster {
  static final String NAMESERVICE = "lake";

  public static void main(String[] args) {
    try {
      run(args);
    } catch (Throwable failure) {
      failure.printStackTrace();
      System.out.println(failure);
    }
    Runtime.getRuntime().halt(1); // the servers' threads would keep the process alive
  }

  static void run(String[] args) throws Exception {
    Configuration conf = new HdfsConfiguration();
    boolean secure = args[0].equals("secure");
    if (secure) {
      secure(conf);
    }

    MiniDFSCluster.Builder builder = new MiniDFSCluster.Builder(conf, new File("data").getAbsoluteFile());
    int[] ports = Arrays.stream(args).skip(1).mapToInt(Integer::parseInt).toArray();
    if (ports.length == 2) {
      builder.nameNodePort(ports[0]).nameNodeHttpPort(secure ? 0 : ports[1]);
      conf.set("dfs.namenode.https-address", "localhost:" + ports[1]);
    } else {
      builder.nnTopology(highlyAvailable(conf, ports, secure));
    }
    MiniDFSCluster cluster = builder.build();
    if (ports.length > 2) {
      cluster.transitionToActive(0);
      conf.set("fs.defaultFS", "hdfs://" + NAMESERVICE); // the builder has set that of the last NameNode
    }
    cluster.waitActive();

    FileSystem files = FileSystem.get(conf);
    files.mkdirs(new Path("/lake"));
    files.setOwner(new Path("/lake"), "nyala", null);
    System.out.println("outcome: 0");

    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      System.out.println("outcome: " + execute(cluster, conf, line.split("\t")));
    }
  }

  static int execute(MiniDFSCluster cluster, Configuration conf, String[] words) throws Exception {
    String[] rest = Arrays.copyOfRange(words, 1, words.length);
    switch (words[0]) {
      case "active" -> cluster.transitionToActive(Integer.parseInt(rest[0]));
      case "standby" -> cluster.transitionToStandby(Integer.parseInt(rest[0]));
      case "stop" -> cluster.shutdownNameNode(Integer.parseInt(rest[0]));
      case "dfs" -> {
        return ToolRunner.run(new FsShell(conf), rest);
      }
      case "dfsadmin" -> {
        return ToolRunner.run(new DFSAdmin(conf), rest);
      }
      default -> throw new IllegalArgumentException(words[0]);
    }
    return 0;
  }

  static MiniDFSNNTopology highlyAvailable(Configuration conf, int[] ports, boolean secure) {
    MiniDFSNNTopology.NSConf service = new MiniDFSNNTopology.NSConf(NAMESERVICE);
    for (int i = 0; i < ports.length; i += 2) {
      String name = "nn" + i / 2;
      service.addNN(new MiniDFSNNTopology.NNConf(name).setIpcPort(ports[i]).setHttpPort(secure ? 0 : ports[i + 1]));
      conf.set("dfs.namenode.https-address." + NAMESERVICE + "." + name, "localhost:" + ports[i + 1]);
    }
    conf.set("fs.defaultFS", "hdfs://" + NAMESERVICE);
    conf.set("dfs.client.failover.proxy.provider." + NAMESERVICE,
        "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider");
    return new MiniDFSNNTopology().addNameservice(service);
  }

  /** Starts a KDC, and requires Kerberos and TLS. */
  static void secure(Configuration conf) throws Exception {
    Properties settings = MiniKdc.createConf();
    settings.setProperty(MiniKdc.KDC_BIND_ADDRESS, "127.0.0.1");
    MiniKdc kdc = new MiniKdc(settings, new File("kdc").getAbsoluteFile());
    kdc.start();
    File keytab = new File("hdfs.keytab").getAbsoluteFile();
    kdc.createPrincipal(keytab, "hdfs/localhost", "HTTP/localhost");
    kdc.createPrincipal(new File("nyala.keytab").getAbsoluteFile(), "nyala");
    java.nio.file.Files.copy(kdc.getKrb5conf().toPath(), java.nio.file.Path.of("krb5.conf"));

    for (String server : new String[] {"dfs.namenode", "dfs.datanode"}) {
      conf.set(server + ".kerberos.principal", "hdfs/localhost@" + kdc.getRealm());
      conf.set(server + ".keytab.file", keytab.getPath());
    }
    for (String web : new String[] {"dfs.web", "hadoop.http"}) {
      conf.set(web + ".authentication.kerberos.principal", "HTTP/localhost@" + kdc.getRealm());
      conf.set(web + ".authentication.kerberos.keytab", keytab.getPath());
    }
    conf.set("hadoop.security.authentication", "kerberos");
    conf.set("hadoop.http.authentication.type", "kerberos");
    conf.set("dfs.block.access.token.enable", "true");
    conf.set("dfs.data.transfer.protection", "authentication");
    conf.set("dfs.http.policy", "HTTPS_ONLY");
    conf.set("dfs.datanode.https.address", "localhost:0");
    UserGroupInformation.setConfiguration(conf);
  }
}
