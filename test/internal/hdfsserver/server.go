package hdfsserver

// Downloads HDFS, starts it, and sends it commands.

import (
	"bufio"
	_ "embed"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

// Each server has the directory Root, which User owns.
const (
	User = "nyala"
	Root = "/lake"
)

const (
	version     = "3.4.2" // as in pom.xml
	nameservice = "lake"  // as in Cluster.java
	password    = "only-for-this-test"

	commandLimit = 4 * time.Minute
)

var (
	//go:embed pom.xml
	pom []byte
	//go:embed Cluster.java
	source []byte
)

// Options describe a server. The zero value has one NameNode, and simple authentication.
type Options struct {
	Standby  bool              // adds a second NameNode; the first one is active
	Secure   bool              // requires Kerberos and TLS
	Settings map[string]string // for hdfs-site.xml
}

// Server is a running HDFS.
type Server struct {
	*rig.Server
	RPC  []string // the address of each NameNode for hdfs://
	HTTP []string // the same for webhdfs://, or if the server is secure, for swebhdfs://

	URL      string       // of Root, as a destination
	Settings configs.HDFS // with which User connects to URL

	commands io.Writer
	outcomes *bufio.Scanner
}

// Start runs a server until the test ends, and waits until it accepts writes.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	jars, err := kafka.FetchProject(t.Context(), "", "hdfs-"+version, pom)
	rig.Check(t, err)
	dir := rig.Must(os.MkdirTemp("", "nyala-hdfs-")) // HDFS fails in a directory with #, as in the names of subtests
	t.Cleanup(func() { os.RemoveAll(dir) })
	rig.Check(t, os.WriteFile(filepath.Join(dir, "Cluster.java"), source, 0o644))
	settings := map[string]string{"dfs.heartbeat.interval": "1", "dfs.replication": "1", "dfs.namenode.safemode.extension": "0"}
	maps.Copy(settings, o.Settings)
	writeSite(t, filepath.Join(dir, "hdfs-site.xml"), settings)

	s := &Server{Settings: configs.HDFS{User: User}}
	mode, scheme, host := "open", "webhdfs://", "127.0.0.1"
	if o.Secure {
		mode, scheme, host = "secure", "swebhdfs://", "localhost"
		s.Settings = secure(t, dir)
	}

	args := []string{rig.QuickJava, "-Xmx1g", "--add-opens", "java.base/java.lang=ALL-UNNAMED",
		"--add-opens", "java.security.jgss/sun.security.krb5=ALL-UNNAMED", "-cp", dir + ":" + jars + "/*", "Cluster.java", mode}
	ports := rig.FreePorts(t, 4)
	if !o.Standby {
		ports = ports[:2]
	}
	for i := 0; i < len(ports); i += 2 {
		s.RPC = append(s.RPC, fmt.Sprint(host, ":", ports[i]))
		s.HTTP = append(s.HTTP, fmt.Sprint(host, ":", ports[i+1]))
		args = append(args, fmt.Sprint(ports[i]), fmt.Sprint(ports[i+1]))
	}
	s.URL = scheme + s.HTTP[0] + Root
	if o.Standby {
		s.URL = scheme + nameservice + Root
		s.Settings.NameNodes = strings.Join(s.HTTP, ",")
	}

	cmd := exec.Command("java", args...)
	cmd.Dir = dir
	s.commands = rig.Must(cmd.StdinPipe())
	s.outcomes = bufio.NewScanner(rig.Must(cmd.StdoutPipe()))
	s.Server = rig.StartServer(t, "HDFS", cmd)
	s.awaitOutcome(t, "its start")
	return s
}

// secure creates the servers' certificate, and returns the settings for the files that they will write.
func secure(t testing.TB, dir string) configs.HDFS {
	store := []string{"-keystore", "server.p12", "-storepass", password, "-alias", "server"}
	rig.Exec(t, dir, "keytool", append(store, "-genkeypair", "-keyalg", "EC", "-dname", "CN=localhost",
		"-ext", "san=dns:localhost,ip:127.0.0.1")...)
	rig.Exec(t, dir, "keytool", append(store, "-exportcert", "-rfc", "-file", "ca.crt")...)
	rig.Check(t, os.Mkdir(filepath.Join(dir, "kdc"), 0o755))
	writeSite(t, filepath.Join(dir, "ssl-server.xml"), map[string]string{
		"ssl.server.keystore.location": filepath.Join(dir, "server.p12"), "ssl.server.keystore.password": password,
	})
	return configs.HDFS{
		CAFile: filepath.Join(dir, "ca.crt"), Principal: User + "@EXAMPLE.COM",
		KeytabFile: filepath.Join(dir, "nyala.keytab"), KerberosConfigFile: filepath.Join(dir, "krb5.conf"),
	}
}

func writeSite(t testing.TB, name string, settings map[string]string) {
	text := "<configuration>\n"
	for key, value := range settings {
		text += fmt.Sprintf("<property><name>%s</name><value>%s</value></property>\n", key, value)
	}
	rig.Check(t, os.WriteFile(name, []byte(text+"</configuration>\n"), 0o644))
}

// Destination returns the element of node.destinations for URL.
func (s *Server) Destination() string {
	h := s.Settings
	settings := "user: " + h.User
	if h.Principal != "" {
		settings = fmt.Sprintf("ca_file: %q, principal: %s, keytab_file: %q, kerberos_config_file: %q",
			h.CAFile, h.Principal, h.KeytabFile, h.KerberosConfigFile)
	}
	if h.NameNodes != "" {
		settings += ", namenodes: [" + strings.Join(s.HTTP, ", ") + "]"
	}
	return fmt.Sprintf("{to: %q, hdfs: {%s}}", s.URL, settings)
}

// Do executes a command as the superuser, and returns its output. The commands are "dfs" and "dfsadmin"
// with the arguments of those programs, and "active", "standby" and "stop" with a NameNode's position.
func (s *Server) Do(t testing.TB, command ...string) string {
	t.Helper()
	_, err := fmt.Fprintln(s.commands, strings.Join(command, "\t"))
	rig.Check(t, err)
	return s.awaitOutcome(t, strings.Join(command, " "))
}

func (s *Server) awaitOutcome(t testing.TB, what string) (output string) {
	t.Helper()
	defer time.AfterFunc(commandLimit, s.Kill).Stop()
	for s.outcomes.Scan() {
		last, status, ended := strings.Cut(s.outcomes.Text(), "outcome: ")
		if ended && status == "0" {
			return output + last
		} else if ended {
			break
		}
		output += last + "\n"
	}
	t.Fatalf("HDFS has failed in %s:\n%s", what, output)
	return ""
}
