//go:build external

package debezium

// Maxwell on MariaDB, and MongoDB's own connector, with their default settings.

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// Only a Maxwell with output_ddl=true shows a table swap, so a second one writes the topic ddl.
const createdFromMaxwell = `connectors:
  - {name: all, edition: 2, topics_regex: '^(maxwell|ddl)$', table: "{topic}", create_tables: true, envelope: maxwell,
     on_unknown_field: evolve}
`

func TestRealEnvelopes(t *testing.T) {
	t.Logf("make suite NAME=envelopes SEED=%d", *seed)
	python, err := foreign.Python("requirements.txt")
	rig.Check(t, err)
	broker, mariaPort, mongoPort := startKafka(t), startMariaDB(t), startMongoDB(t)
	step := func(name string) (rows map[string][]string) {
		cmd := exec.Command(python, strings.Fields(fmt.Sprintln("-B envelopes.py", mariaPort, mongoPort, *seed, name))...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		rig.Check(t, err)
		rig.Check(t, json.Unmarshal(out, &rows))
		return rows
	}
	step("create")
	producers := map[string]*rig.Server{
		"maxwell": startMaxwell(t, broker, mariaPort),
		"shop.docs": startWorker(t, "mongodb", broker, map[string]string{"mongo": fmt.Sprintf(
			"connector.class=com.mongodb.kafka.connect.MongoSourceConnector\nconnection.uri=mongodb://127.0.0.1:%d\n", mongoPort)}).Server,
	}
	awaitStream := func(topic string) {
		producers[topic].Await(t, waitMax, func() error {
			time.Sleep(2 * time.Second)
			step("probe")
			return hasRecords(t, broker, topic, 1)
		})
	}
	awaitStream("maxwell") // by now it has created the database that both use
	producers["ddl"] = startMaxwell(t, broker, mariaPort,
		"--output_ddl=true", "--kafka_topic=ddl", "--client_id=ddl", "--replica_server_id=2")
	awaitStream("ddl")
	awaitStream("shop.docs")

	rows := step("first")
	for topic, producer := range producers {
		producer.Await(t, waitMax, func() error { return hasRecords(t, broker, topic, 100) })
	}
	nyala := startCluster(t, broker, nil, createdFromMaxwell)
	compare := func(topic, source, columns string) {
		p := pipeline{name: configs.TableOfSource(topic, "shop."+source), topic: topic, columns: columns}
		if source == "docs" {
			p.name = "shop_docs"
		}
		producers[topic].Await(t, waitMax, func() error { return p.compare(t, nyala, rows[source]) })
		nyala.Nyala(t, "verify", p.name)
	}
	compare("maxwell", "items", "ID;name;qty;note")
	inferred := nyala.Nyala(t, "config", "infer", "--topic", "shop.docs", "--brokers", broker)
	nyala.Nyala(t, "apply", writeFile(t, t.TempDir(), "docs.yaml", inferred), "--add", "--yes")

	rows = step("second")
	nyala.crash(t, nyala.Nodes[0])
	compare("shop.docs", "docs", "_id;name;count;score")
	for _, topic := range []string{"maxwell", "ddl"} {
		compare(topic, "late", "code")
		compare(topic, "items", "ID;name;qty;note")
		compare(topic, "parts", "id;tenant")
	}

	step("break")
	for table, words := range map[string]string{
		"maxwell_shop_parts": "the key of its source table shop.parts has changed to (id, tenant)",
		"ddl_shop_items":     "its source table shop.items was renamed or swapped",
		"shop_docs":          "its source table shop.docs was renamed or swapped",
	} {
		producers["ddl"].Await(t, waitMax, func() error { return nyala.reportsChange(t, table, words) })
	}
	producers["maxwell"].Await(t, waitMax, func() error {
		if n := nyala.Nyala(t, "scan", "nyala.dead_letters", "--where", "topic = 'maxwell'", "--count"); n != "3" {
			return fmt.Errorf("got %s dead letters, want the 3 events with the new key", n)
		}
		return nil
	})
	if n := nyala.Nyala(t, "scan", "maxwell_shop_parts", "--where", "tenant = 1", "--count"); n != "2" {
		t.Errorf("events with the new key have left %s of 2 rows", n)
	}
}

// reportsChange fails unless the status and verify both report that a table differs from its source.
func (c *cluster) reportsChange(t *testing.T, table, words string) error {
	status, _ := c.Any().Run(t.Context(), "status", "--json") // it fails, because the cluster is not healthy
	if !strings.Contains(string(status), "table "+table+" may differ from its source: "+words) {
		return fmt.Errorf("the status lacks %q", words)
	}
	if out, err := c.Any().Run(t.Context(), "verify", table); err == nil || !strings.Contains(string(out), "source change") {
		return fmt.Errorf("verify says %s", out)
	}
	return nil
}

func startMariaDB(t *testing.T) (port int) {
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin")
	args := []string{"--no-defaults", "--datadir=" + t.TempDir(), "--innodb-flush-method=nosync"}
	if os.Geteuid() == 0 {
		args = append(args, "--user=root")
	}
	install := exec.Command("mariadb-install-db", append(args, "--auth-root-authentication-method=normal", "--skip-name-resolve",
		"--skip-test-db")...)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("mariadb-install-db: %v\n%s", err, out)
	}
	args = append(args, "--old-mode=")                    // Maxwell's own tables have the character set utf8, and it does not know utf8mb3
	args = append(args, "--binlog-annotate-row-events=0") // it would log a warning for each
	port = rig.FreePort(t)
	cmd := exec.Command("mariadbd", append(args, "--bind-address=127.0.0.1", fmt.Sprint("--port=", port), "--socket=",
		"--log-bin=log", "--binlog-format=ROW", "--server-id=1", "--character-set-server=utf8mb4")...)
	rig.StartServer(t, "mariadbd", cmd).AwaitListening(t, waitMax, rig.Loopback(port))
	return port
}

func startMaxwell(t *testing.T, broker string, port int, more ...string) *rig.Server {
	java11, err := foreign.Conda("openjdk", "11.0.30", "java") // Maxwell needs Nashorn, which Java 15 has removed
	rig.Check(t, err)
	args := []string{rig.QuickJava, "-Xmx512m", "-Dfile.encoding=UTF-8", "-cp", filepath.Join(fetch(t, "maxwell"), "*"),
		"com.zendesk.maxwell.Maxwell", "--host=127.0.0.1", fmt.Sprint("--port=", port), "--user=maxwell", "--password=maxwell",
		"--producer=kafka", "--kafka.bootstrap.servers=" + broker}
	return rig.StartServer(t, "maxwell", exec.Command(java11, append(args, more...)...))
}
