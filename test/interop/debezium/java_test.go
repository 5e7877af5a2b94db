//go:build external

package debezium

// The programs in Java: Kafka, the registry, and Kafka Connect with Debezium.

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

func java(args ...string) *exec.Cmd {
	return exec.Command("java", append([]string{rig.QuickJava, "-XX:+UseSerialGC", "-Xms256m", "-Xmx1g"}, args...)...)
}

// fetch returns the folder with the dependencies of the Maven project NAME.xml.
func fetch(t *testing.T, name string) string {
	t.Helper()
	pom, err := os.ReadFile(name + ".xml")
	rig.Check(t, err)
	dir, err := kafka.FetchProject(t.Context(), "", fmt.Sprintf("%s-%.6x", name, sha256.Sum256(pom)), pom)
	rig.Check(t, err)
	return dir
}

// startKafka returns the address of a broker that auto-creates topics with one partition.
func startKafka(t *testing.T) string {
	t.Helper()
	t.Setenv("JDK_JAVA_OPTIONS", rig.QuickJava)
	return rig.Kafka(t, kafka.Options{Settings: map[string]string{
		"auto.create.topics.enable": "true", "broker.session.timeout.ms": "60000",
	}}).Addr()
}

// registry is Apicurio Registry.
type registry struct {
	*rig.Server
	own, confluent string // the URLs of its two APIs
}

// startRegistry does not wait until the registry is ready, so that other servers can start
// meanwhile.
func startRegistry(t *testing.T) *registry {
	t.Helper()
	dir, port := t.TempDir(), strconv.Itoa(rig.FreePort(t))
	rig.Exec(t, dir, "tar", "-xzf", only(t, fetch(t, "registry"), "*.tar.gz"))
	cmd := java("-Dquarkus.http.host=127.0.0.1", "-Dquarkus.http.port="+port, "-jar", only(t, dir, "*-runner.jar"))
	cmd.Dir = dir
	apis := "http://127.0.0.1:" + port + "/apis/"
	return &registry{rig.StartServer(t, "registry", cmd), apis + "registry/v2", apis + "ccompat/v7"}
}

func (r *registry) awaitAnswer(t *testing.T) {
	t.Helper()
	r.Await(t, waitMax, func() error {
		answer, err := http.Get(r.confluent + "/subjects")
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			return fmt.Errorf("the registry answers %s", answer.Status)
		}
		return nil
	})
}

// only returns the only file in a directory that matches a pattern.
func only(t *testing.T, dir, pattern string) string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, pattern))
	if len(files) != 1 {
		t.Fatalf("%s in %s: got %v, want one file", pattern, dir, files)
	}
	return files[0]
}

// converters returns the same settings for keys and values. Each line is the text after
// "key.converter".
func converters(lines ...string) string {
	return "key.converter" + strings.Join(lines, "\nkey.converter") + "\nvalue.converter" + strings.Join(lines, "\nvalue.converter") + "\n"
}

func asJSON(schemas bool) string {
	return converters("=org.apache.kafka.connect.json.JsonConverter", ".schemas.enable="+strconv.FormatBool(schemas))
}

// asAvro configures Apicurio's converter to write Confluent's framing: a zero and a four-byte id.
func (r *registry) asAvro() string {
	const p = ".apicurio.registry."
	return "schema.name.adjustment.mode=avro\n" + converters("=io.apicurio.registry.utils.converter.AvroConverter",
		p+"url="+r.own, p+"auto-register=true", p+"as-confluent=true", p+"use-id=contentId", p+"headers.enabled=false")
}

// notices configures a connector to write heartbeats and transaction boundaries.
const notices = "heartbeat.interval.ms=60000\nprovide.transaction.metadata=true\n"

const connectLogging = `appender.out.type=Console
appender.out.name=out
rootLogger.level=warn
rootLogger.appenderRef.out.ref=out
`

const connectWorker = `bootstrap.servers=%s
listeners=%s
offset.storage.file.filename=%s
offset.flush.interval.ms=86400000
task.shutdown.graceful.timeout.ms=60000
offset.flush.timeout.ms=60000
plugin.discovery=service_load
producer.compression.type=lz4
producer.batch.size=524288
producer.linger.ms=50
`

const connectSource = `slot.name=%[1]s
connector.class=io.debezium.connector.postgresql.PostgresConnector
plugin.name=pgoutput
publication.name=everything
publication.autocreate.mode=disabled
skipped.operations=none
database.hostname=127.0.0.1
database.port=%[2]s
database.user=postgres
database.dbname=postgres
`

// connect is a standalone worker of Kafka Connect.
type connect struct {
	*rig.Server
	args    []string
	url     string
	sources map[string]string
}

// startConnect runs one Debezium connector for each of sources. Its key is the prefix of its
// topics, and its value has further settings.
func startConnect(t *testing.T, broker string, db *postgres, sources map[string]string) *connect {
	t.Helper()
	db.run(t, "create publication everything for all tables")
	for name, settings := range sources {
		sources[name] = fmt.Sprintf(connectSource, name, db.port) + settings
	}
	return startDebezium(t, broker, sources)
}

// startDebezium is startConnect for any database, which the settings must name.
func startDebezium(t *testing.T, broker string, sources map[string]string) *connect {
	t.Helper()
	for name, settings := range sources {
		sources[name] = "topic.prefix=" + name + "\npoll.interval.ms=50\n" + settings
	}
	return startWorker(t, "connect", broker, sources)
}

// startWorker runs connectors from the libraries of a Maven project. The folder of that name in
// testdata has the service manifests that they lack, which saves a scan of all classes.
func startWorker(t *testing.T, project, broker string, sources map[string]string) *connect {
	t.Helper()
	dir := t.TempDir()
	c := &connect{url: fmt.Sprint("http://127.0.0.1:", rig.FreePort(t)), sources: sources}
	c.args = []string{"-Dlog4j2.configurationFile=" + writeFile(t, dir, "log4j2.properties", connectLogging),
		"-cp", filepath.Join(fetch(t, project), "*") + ":" + filepath.Join("testdata", project),
		"org.apache.kafka.connect.cli.ConnectStandalone",
		writeFile(t, dir, "worker.properties", fmt.Sprintf(connectWorker, broker, c.url, filepath.Join(dir, "offsets"))+asJSON(true))}
	for name, settings := range sources {
		c.args = append(c.args, writeFile(t, dir, name+".properties", "name="+name+"\n"+settings))
	}
	c.start(t)
	return c
}

func (c *connect) start(t *testing.T) { c.Server = rig.StartServer(t, "connect", java(c.args...)) }

// crash kills the worker, starts it again, and waits until it streams.
func (c *connect) crash(t *testing.T, db *postgres) {
	t.Helper()
	c.Kill()
	db.Await(t, waitMax, func() error { return db.hasStreams(t, 0) })
	c.start(t)
	c.awaitStreams(t, db)
}

// saveOffsets restarts the tasks, which saves their offsets. Nothing else does, so a test knows
// which changes are redelivered after a crash.
func (c *connect) saveOffsets(t *testing.T) {
	t.Helper()
	for name := range c.sources {
		answer, err := http.Post(c.url+"/connectors/"+name+"/tasks/0/restart", "application/json", nil)
		rig.Check(t, err)
		rig.Check(t, answer.Body.Close())
		if answer.StatusCode != http.StatusNoContent {
			t.Fatalf("restart of %s: %s", name, answer.Status)
		}
	}
}

// awaitStreams waits until all connectors have ended their snapshots.
func (c *connect) awaitStreams(t *testing.T, db *postgres) {
	t.Helper()
	c.Await(t, waitMax, func() error { return db.hasStreams(t, len(c.sources)) })
}
