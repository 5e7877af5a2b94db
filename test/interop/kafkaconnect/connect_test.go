//go:build external

package kafkaconnect

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

//go:embed pom.xml
var workerPOM []byte

//go:embed client.xml
var clientPOM []byte

const workerSettings = `bootstrap.servers=%s
listeners=%s
group.id=worker
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
offset.flush.interval.ms=200
plugin.discovery=service_load
config.storage.topic=configs
offset.storage.topic=offsets
status.storage.topic=statuses
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
offset.storage.partitions=1
status.storage.partitions=1
`

// conversation is what both servers are asked. After a line with "until", the response must contain
// that text eventually. CONFIG and PLUGIN are each server's own. A restart is asynchronous, so after
// one, RUNNING may still be the old task's state, and only a line with "until" can expect it.
const conversation = `GET / until version
GET /connectors
GET /connectors/app
GET /connectors/app/status
GET /connectors/app/offsets
PUT /connectors/app/pause
PATCH /connectors/app/config {}
DELETE /connectors/app
GET /nothing
GET /connector-plugins
GET /connector-plugins/PLUGIN/config
GET /connector-plugins/Other/config
PUT /connector-plugins/PLUGIN/config/validate {"name":"app",CONFIG} until "error_count":0
PUT /connector-plugins/PLUGIN/config/validate {"connector.class":"PLUGIN","topics":"any"}
POST /connectors {"name":"app","config":{"connector.class":"PLUGIN"}}
POST /connectors {"name":"app","config":{"name":"other",CONFIG}}
POST /connectors {"name":"app","config":{CONFIG}}
GET /connectors/app/tasks/0/status until RUNNING
POST /connectors {"name":"app","config":{CONFIG}}
GET /connectors/
GET /connectors?expand=status&expand=info&unknown=1
GET /connectors/app
GET /connectors/app/config
GET /connectors/app/status
GET /connectors/app/tasks
GET /connectors/app/tasks/7/status
GET /connectors/app/offsets until "kafka_offset":10
GET /connectors/app/topics until app-events
PUT /connectors/app/topics/reset
POST /connectors/app/restart?includeTasks=True&onlyFailed=True
POST /connectors/app/restart null
POST /connectors/app/tasks/0/restart
POST /connectors/app/tasks/7/restart
GET /connectors/app/tasks/0/status until RUNNING
POST /connectors/app/restart?includeTasks=True&onlyFailed=False
GET /connectors/app/tasks/0/status until RUNNING
PUT /connectors/app/config {CONFIG}
PATCH /connectors/app/config {"topics":"app-events"}
PUT /connectors/app/pause ""
GET /connectors/app/tasks/0/status until PAUSED
DELETE /connectors/app/offsets
PATCH /connectors/app/offsets {"offsets":[{PARTITION,"offset":{"kafka_offset":4}}]}
PUT /connectors/app/stop
GET /connectors/app/status until "tasks":[]
PATCH /connectors/app/offsets {"offsets":[]}
PATCH /connectors/app/offsets {"offsets":[{"partition":{"kafka_topic":"app-events"},"offset":{"kafka_offset":4}}]}
PATCH /connectors/app/offsets {"offsets":[{PARTITION,"offset":{}}]}
PATCH /connectors/app/offsets {"offsets":[{PARTITION,"offset":{"kafka_offset":"4"}}]}
GET /connectors/app/offsets until "kafka_offset":4
PATCH /connectors/app/offsets {"offsets":[{PARTITION,"offset":null}]}
DELETE /connectors/app/offsets
PUT /connectors/app/resume
GET /connectors/app/offsets until "kafka_offset":10
DELETE /connectors/app
PUT /connectors/again/config {CONFIG}
DELETE /connectors/again`

// javaWith returns the arguments of a JVM with the libraries of a Maven project.
func javaWith(t *testing.T, name string, pom []byte, args ...string) []string {
	libs, err := kafka.FetchProject(t.Context(), "", name, pom)
	rig.Check(t, err)
	return append([]string{"-ea", "-Xmx512m", rig.QuickJava, "-XX:+UseSerialGC", "-cp", filepath.Join(libs, "*")}, args...)
}

func TestConnectInterface(t *testing.T) {
	broker := startKafka(t)
	worker, nyala := startWorker(t, broker), startNyala(t, broker)

	t.Run("like a worker", func(t *testing.T) {
		for line := range strings.SplitSeq(conversation, "\n") {
			wantStatus, want := worker.ask(t, line)
			status, got := nyala.ask(t, line)
			if path := differs("", got, want); status != wantStatus || path != "" {
				t.Errorf("%s: differs at %q\n got %d %.600s\nwant %d %.600s",
					line, path, status, fmt.Sprint(got), wantStatus, fmt.Sprint(want))
			}
		}
	})
	python, err := foreign.Python("requirements.txt")
	rig.Check(t, err)
	for name, cmd := range map[string]*exec.Cmd{
		"python": exec.Command(python, "clients.py", nyala.url),
		"java":   exec.Command("java", javaWith(t, "connect-client-4.0.5", clientPOM, "Client.java", nyala.url)...),
	} {
		t.Run(name, func(t *testing.T) {
			cmd.Env = append(os.Environ(), "NYALA_TOKEN="+nyala.token)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

// differs returns the path at which got lacks a field of want, or has another type or another constant.
// Lists are compared by their first elements.
func differs(path string, got, want any) string {
	key := filepath.Base(path)
	if optional := []string{"default_value", "group", "value"}; (got == nil || want == nil) && slices.Contains(optional, key) {
		return ""
	}
	if fmt.Sprintf("%T", got) != fmt.Sprintf("%T", want) {
		return path + " (type)"
	}
	switch want := want.(type) {
	case map[string]any:
		for _, field := range slices.Sorted(maps.Keys(want)) {
			if own := []string{"file", "tasks.max", "task.class"}; !slices.Contains(own, field) {
				if at := differs(path+"/"+field, got.(map[string]any)[field], want[field]); at != "" {
					return at
				}
			}
		}
	case []any:
		if got := got.([]any); len(want) > 0 && len(got) > 0 {
			return differs(path+"/0", got[0], want[0])
		} else if len(want) > 0 && key != "errors" {
			return path + " (empty)"
		}
	default:
		constants := []string{"state", "error_code", "kafka_cluster_id", "kafka_topic", "kafka_partition", "kafka_offset", "task", "id"}
		if got != want && slices.Contains(constants, key) {
			return path
		}
	}
	return ""
}

type server struct{ url, token, plugin, settings string }

// ask sends a line of the conversation. Like Connect's clients, it repeats a request during a rebalance.
func (s server) ask(t *testing.T, line string) (status int, body any) {
	line, until, _ := strings.Cut(line, " until ")
	parts := append(strings.SplitN(strings.NewReplacer(
		"PLUGIN", s.plugin, "PARTITION", `"partition":{"kafka_topic":"app-events","kafka_partition":0}`,
		"CONFIG", `"connector.class":"`+s.plugin+`","topics":"app-events","tasks.max":1,`+s.settings,
	).Replace(line), " ", 3), "")
	rig.Wait{Timeout: 2 * time.Minute, Every: 100 * time.Millisecond}.Await(t, s.plugin+", "+line, func() error {
		req, err := http.NewRequestWithContext(t.Context(), parts[0], s.url+parts[1], strings.NewReader(parts[2]))
		rig.Check(t, err)
		req.Header.Set("Content-Type", "application/json")
		req.SetBasicAuth("me", s.token)
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		text, err := io.ReadAll(res.Body)
		res.Body.Close()
		rig.Check(t, err)
		compact := strings.Join(strings.Fields(string(text)), "")
		if !strings.Contains(compact, until) || strings.Contains(compact, "rebalance") || strings.Contains(compact, "staleconfig") {
			return fmt.Errorf("got %.2000s, want %s", text, until)
		}
		status = res.StatusCode
		if len(text) > 0 {
			rig.Check(t, json.Unmarshal(text, &body))
		}
		return nil
	})
	return status, body
}

func startKafka(t *testing.T) string {
	b := rig.Kafka(t, kafka.Options{})
	rig.Check(t, kafka.CreateTopic(t.Context(), b.Addr(), "app-events", 1))
	producer := rig.KafkaClient(t, b.Addr(), kgo.DefaultProduceTopic("app-events"))
	for id := range 10 {
		rig.Check(t, producer.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprintf(`{"id":%d}`, id))).FirstErr())
	}
	return b.Addr()
}

func startWorker(t *testing.T, broker string) server {
	dir, url := t.TempDir(), "http://"+rig.Loopback(rig.FreePort(t))
	settings := filepath.Join(dir, "worker.properties")
	rig.Check(t, os.WriteFile(settings, fmt.Appendf(nil, workerSettings, broker, url), 0o600))
	rig.StartServer(t, "the worker", exec.Command("java",
		javaWith(t, "connect-worker-"+kafka.Version, workerPOM, "org.apache.kafka.connect.cli.ConnectDistributed", settings)...))
	return server{url: url, plugin: "FileStreamSinkConnector", settings: fmt.Sprintf(`"file":%q`, filepath.Join(dir, "out"))}
}

// startNyala starts a node that requires a token.
func startNyala(t *testing.T, broker string) server {
	c := rig.NewCluster(t, rig.Options{Memory: "1GiB", Kafka: broker,
		Definition: "tables: [{name: ids, columns: [{name: id, type: int64}], primary_key: [id]}]"})
	c.Secure(t)
	c.SetAccess(t, "plain_http: true")
	token := c.NewToken(t, "tools", "admin")
	c.Start(t, c.Nodes...)
	s := server{"http://" + c.Nodes[0].HTTP, token, "NyalaSinkConnector", `"table":"ids"`}
	s.ask(t, `GET /api/v1/status until "revision":1`)
	s.url += "/connect"
	return s
}
