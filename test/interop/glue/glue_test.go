//go:build external

package glue

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/internal/self"
	"nyala/tools/broker"
)

func TestMain(m *testing.M) { self.Main(m) }

const definition = `
tables:
  - name: Page-Views
    columns:
      - {name: id, type: int64}
      - {name: url, type: string}
      - {name: time, type: timestamp, nullable: true}
      - {name: price, type: 'decimal(10,2)', nullable: true}
      - {name: tags, type: 'list<string>', nullable: true}
    primary_key: [id]
    hash: {columns: [id], buckets: 2}
connectors:
  - {name: views, topics: [views], table: Page-Views}
exports:
  - {table: Page-Views, to: s3://lake/views, every: 1000d}
`

// site is a node, and the AWS account to which it exports.
type site struct {
	t       *testing.T
	python  string
	cluster *rig.Cluster
	kafka   *kgo.Client
	rows    map[int]string // the url of each id
}

// view is what the owner finds through Glue.
type view struct {
	Rows           map[int]string
	Types          []string // of the columns in Glue
	InGlue, InFile []string // the owner's settings
	Files          []string // all metadata files that are not commits
}

func TestPyIcebergReadsAnExportThroughGlue(t *testing.T) {
	s := startSite(t)
	s.export()
	first := s.read()
	if want := []string{"bigint", "string", "timestamp", "decimal(10,2)", "array<string>"}; !slices.Equal(first.Types, want) {
		t.Errorf("Glue has the types %v, want %v", first.Types, want)
	}

	// The owner's settings survive, and so do only the last two copies.
	var altered view
	s.asOwner(&altered, "alter", "read")
	for range 3 {
		s.export()
	}
	later := s.read()
	inGlue := []string{"all clicks", "web", "the key", "the page"}
	if !slices.Equal(later.InGlue, inGlue) || !slices.Equal(later.InFile, []string{"1000000", "the key"}) {
		t.Errorf("after more exports, got the settings %q and %q", later.InGlue, later.InFile)
	}
	isAmongCommits := func(file string) bool { return !strings.Contains(file, "/catalog/") }
	if len(later.Files) != 2 || slices.ContainsFunc(altered.Files, isAmongCommits) {
		t.Errorf("got the files %v after the owner's change, and %v later", altered.Files, later.Files)
	}

	// An export that starts over loses only the settings that were in its files.
	s.asOwner(nil, "empty")
	s.export()
	if again := s.read(); !slices.Equal(again.InGlue, inGlue) {
		t.Errorf("after starting over, got the settings %q", again.InGlue)
	}

	// This also proves that moto has checked the signatures above.
	s.cluster.Kill(t, s.cluster.Nodes...)
	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	s.cluster.Start(t, s.cluster.Nodes...)
	s.cluster.Await(t, "the rejection", func() error {
		err := s.request(http.MethodPost, "exports", nil)
		return rig.Expect(strings.Contains(fmt.Sprint(err), "GetTable answers 403"), "got %v", err)
	})
}

func startSite(t *testing.T) *site {
	s := &site{t: t, python: rig.Must(foreign.Python("requirements.txt")), rows: map[int]string{}}

	// The role may do only what the manual lists.
	manual := string(rig.Must(os.ReadFile("../../../docs/query/glue.md")))
	t.Setenv("ACTIONS", strings.Join(regexp.MustCompile(`glue:[A-Z]\w+`).FindAllString(manual, -1), " "))
	for name, value := range map[string]string{
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_REGION": "eu-west-1", "AWS_DEFAULT_REGION": "eu-west-1",
		"AWS_ACCESS_KEY_ID": "owner", "AWS_SECRET_ACCESS_KEY": "owner", "AWS_SESSION_TOKEN": "",
	} {
		t.Setenv(name, value)
	}

	// Each service has its own process, because moto checks the signatures of all its services or of none.
	for _, variable := range []string{"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL_GLUE"} {
		port := rig.FreePort(t)
		moto := rig.StartServer(t, "moto", exec.Command(s.python, "-m", "moto.server", "-H", "127.0.0.1", "-p", fmt.Sprint(port)))
		moto.AwaitListening(t, 2*time.Minute, rig.Loopback(port))
		t.Setenv(variable, "http://"+rig.Loopback(port))
	}
	var keys map[string]string
	s.asOwner(&keys, "prepare")
	for name, value := range keys {
		t.Setenv(name, value)
	}

	kafka := rig.FakeKafka(t, broker.Options{Topics: []string{"views"}, Partitions: 1}).Addresses()[0]
	s.kafka = rig.KafkaClient(t, kafka)
	s.cluster = rig.StartCluster(t, rig.Options{Binary: self.Binary(t), Kafka: kafka, Definition: definition, Timeout: time.Minute,
		Destinations: []string{"{to: s3://lake, catalog: {glue: {database: tracking}}}"}})
	return s
}

// asOwner runs steps of owner.py, and decodes the result of the last one into out, which may be nil.
func (s *site) asOwner(out any, steps ...string) {
	s.t.Helper()
	var errors strings.Builder
	cmd := exec.CommandContext(s.t.Context(), s.python, append([]string{"owner.py"}, steps...)...)
	cmd.Stderr = &errors
	text, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%v: %v\n%s", steps, err, &errors)
	}
	if out != nil {
		rig.Check(s.t, json.Unmarshal(text, out))
	}
}

// read checks that PyIceberg finds exactly the rows of the last export.
func (s *site) read() (v view) {
	s.t.Helper()
	s.asOwner(&v, "read")
	if !maps.Equal(v.Rows, s.rows) {
		s.t.Errorf("PyIceberg reads %v, want %v", v.Rows, s.rows)
	}
	return v
}

// export adds ten rows, updates an earlier one, and exports.
func (s *site) export() {
	var records []*kgo.Record
	count := len(s.rows)
	for id := max(count-1, 0); id < count+10; id++ {
		s.rows[id] = fmt.Sprintf("/%d/%d", count, id)
		records = append(records, &kgo.Record{Topic: "views", Value: fmt.Appendf(nil, `{"id": %d, "url": %q}`, id, s.rows[id])})
	}
	rig.Check(s.t, s.kafka.ProduceSync(s.t.Context(), records...).FirstErr())

	after := url.Values{"count": {"true"}, "after": {fmt.Sprint("views:0:", records[len(records)-1].Offset)}}
	s.cluster.Await(s.t, "the records", func() error { return s.request(http.MethodGet, "tables/Page-Views/rows", after) })
	s.cluster.Await(s.t, "an export", func() error { return s.request(http.MethodPost, "exports", nil) })
}

func (s *site) request(method, path string, query url.Values) error {
	client := api.Client{Server: s.cluster.Nodes[0].HTTP, HTTP: http.DefaultClient}
	res, err := client.Do(s.t.Context(), method, "/api/v1/"+path, query, nil)
	if err != nil {
		return err
	}
	return res.Body.Close()
}
