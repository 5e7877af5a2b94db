//go:build foreign

package s3

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/command"
	"nyala/internal/launch"
	"nyala/test/foreign"
	"nyala/tools/broker"
	"nyala/tools/child"
)

var rounds = flag.Int("rounds", 24, "exports, each after new rows, updates and deletes")

// runVariable, if set, runs this binary as nyala with the given arguments.
const runVariable = "NYALA_FOREIGN_RUN"

func TestMain(m *testing.M) {
	if os.Getenv(runVariable) != "" {
		os.Exit(command.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{}))
	}
	os.Exit(m.Run())
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func await(t testing.TB, try func() error) {
	t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		if err := try(); err == nil {
			return
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

const config = `
cluster: {name: c, replicas: 1, nodes: [{id: n1, peer: '%s', http: '%s', data: '%s/data'}]}
kafka: {brokers: ['%s']}
tables:
  - name: events
    columns:
      - {name: id, type: int64}
      - {name: round, type: int32, nullable: true}
      - {name: ratio, type: float32, nullable: true}
      - {name: tiny, type: int8, nullable: true}
      - {name: flag, type: bool, nullable: true}
      - {name: price, type: decimal(10,2), nullable: true}
      - {name: text, type: string, nullable: true}
      - {name: raw, type: binary, nullable: true}
      - {name: session, type: uuid, nullable: true}
      - {name: day, type: date, nullable: true}
      - {name: time, type: timestamp, nullable: true}
      - {name: doc, type: json, nullable: true}
    primary_key: [id]
    hash: {columns: [id], buckets: 2}
  - {name: blobs, columns: [{name: id, type: int64}, {name: raw, type: binary}], primary_key: [id], hash: {columns: [id], buckets: 1}}
connectors:
  - {name: events, topics: [events], table: events, write: changes, on_unknown_field: evolve}
  - {name: blobs, topics: [blobs], table: blobs}
exports:
  - {table: events, to: s3://lake/events, every: 1000d, endpoint: '%s'}
  - {table: blobs, to: s3://lake, every: 1000d, endpoint: '%[5]s'}
  - {table: events, to: '%[3]s/my lake', every: 1000d}
`

type row = map[string]any

// world is the test's state. Its exported fields are passed to read.py.
type world struct {
	Dir, Node, S3 string
	Snapshots     map[int64]map[int]row // the rows of events at each export to S3
	Blobs         [][]byte
	Whole, Since  string // manual exports

	t     *testing.T
	kafka *kgo.Client
	rows  map[int]row
}

func (w *world) ask(method, path string) ([]byte, error) {
	client := api.Client{Server: w.Node, HTTP: http.DefaultClient}
	path, query, _ := strings.Cut(path, "?")
	res, err := client.Do(w.t.Context(), method, "/api/v1/"+path, must(url.ParseQuery(query)), nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	return io.ReadAll(res.Body)
}

func (w *world) start(config string) (kill func()) {
	file := filepath.Join(w.Dir, "nyala.yaml")
	must(0, os.WriteFile(file, []byte(config), 0o600))
	kill = must(child.StartLogged(filepath.Join(w.Dir, "n1.log"), must(os.Executable()), "run", "--config", file, "--node", "n1")).Kill
	w.t.Cleanup(kill)
	return kill
}

// produce returns once the records are in the table.
func (w *world) produce(table string, rows []row) {
	var records []*kgo.Record
	for _, r := range rows {
		records = append(records, &kgo.Record{Topic: table, Value: must(json.Marshal(r))})
	}
	must(0, w.kafka.ProduceSync(w.t.Context(), records...).FirstErr())
	await(w.t, func() error {
		_, err := w.ask("GET", fmt.Sprintf("tables/%s/rows?count=true&after=%[1]s:0:%d", table, records[len(records)-1].Offset))
		return err
	})
}

func (w *world) export(table string) (done []api.Export) {
	await(w.t, func() error {
		text, err := w.ask("POST", "exports?table="+table)
		if err != nil {
			w.t.Log(err)
			return err
		}
		return json.Unmarshal(text, &done)
	})
	return done
}

// round writes 40 new rows, updates two and deletes two, and exports.
func (w *world) round(n int, added bool) {
	var rows []row
	for i := range 44 {
		id := 40*n + i
		if i >= 40 {
			id = (n*131 + i*17) % (40*n + 40)
		}
		r := row{"id": id, "round": n}
		at := time.UnixMicro(int64(id-20) * 86_400_000_001).UTC()
		if id%5 > 0 {
			maps.Copy(r, row{"ratio": float64(id) / 4, "tiny": int8(id), "flag": id%2 == 0, "price": fmt.Sprintf("%d.25", id-50),
				"text": strings.Repeat("é", id%4),
				"raw":  []byte{0xff, byte(id)}, "session": fmt.Sprintf("%02x000000-0000-4000-8000-%012x", byte(id), n),
				"day":  at.Format(time.DateOnly),
				"time": at.Format(time.RFC3339Nano), "doc": []int{id}})
		}
		w.rows[id] = r
		if added {
			r["added"], r["round"], r["ratio"] = id, int64(n)<<32, 1e100 // a new column, and two widened ones
		}
		if i >= 42 {
			r["__deleted"] = "true"
			delete(w.rows, id)
		}
		rows = append(rows, r)
	}
	w.produce("events", rows)
	last := w.export("events")[0].Last
	w.Snapshots[last.Timestamp] = maps.Clone(w.rows)
	if last.WrittenRows > 42 {
		w.t.Errorf("round %d: more than the changes were written: %+v", n, last)
	}
}

// exportManually runs nyala export and returns its destination. A failed export is retried with a
// new destination.
func (w *world) exportManually(args ...string) (to string) {
	await(w.t, func() error {
		var out bytes.Buffer
		to = "s3://lake/" + rand.Text()
		status := command.Main(append([]string{"export", "events", "--server", w.Node, "--to", to}, args...), nil, &out, &out, os.LookupEnv,
			command.Tools{})
		w.t.Log(&out)
		if status != 0 {
			return fmt.Errorf("exit status %d", status)
		}
		return nil
	})
	return to + "/events"
}

func TestExportsThroughErrorsOfS3(t *testing.T) {
	python := must(foreign.Python("../engines/requirements.txt"))
	ports := must(launch.FreePorts(3))
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", ports[i]) }
	w := &world{t: t, Dir: t.TempDir(), Node: address(0), S3: address(1), Snapshots: map[int64]map[int]row{}, rows: map[int]row{}}
	proxy := newProxy(w.S3)
	front := httptest.NewServer(proxy)
	defer front.Close()
	for name, value := range map[string]string{runVariable: "1", "AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL_S3": front.URL,
		"AWS_ACCESS_KEY_ID": accessKey, "AWS_SECRET_ACCESS_KEY": secretKey, "AWS_SESSION_TOKEN": "", "AWS_REGION": "us-east-1"} {
		t.Setenv(name, value)
	}
	startS3(t, w.Dir, w.S3)
	b := must(broker.Start(broker.Options{Topics: []string{"events", "blobs"}, Partitions: 1}))
	defer b.Close()
	w.kafka = must(kgo.NewClient(kgo.SeedBrokers(b.Addresses()...), kgo.DisableClientMetrics()))
	defer w.kafka.Close()
	defer func() { t.Log(child.Tail(filepath.Join(w.Dir, "n1.log"), 8)) }()

	text := fmt.Sprintf(config, address(2), w.Node, w.Dir, b.Addresses()[0], front.URL)
	kill := w.start(text)
	for n := range *rounds / 2 {
		w.round(n, false)
	}
	w.Whole = w.exportManually()
	w.dieInAnUpload(proxy, kill)
	w.start(text)
	w.export("blobs")
	w.Blobs[77] = []byte("small")
	w.produce("blobs", []row{{"id": 77, "raw": w.Blobs[77]}})
	if last := w.export("blobs")[0].Last; last.WrittenBytes > 50_000 {
		t.Errorf("one row of a large file was updated: %+v", last)
	}
	for n := *rounds / 2; n < *rounds; n++ {
		w.round(n, true)
	}
	w.Since = w.exportManually("--since", w.Whole+"/_manifest.json")

	read := exec.Command(python, "-B", "read.py")
	read.Stdin, read.Env = bytes.NewReader(must(json.Marshal(w))), append(os.Environ(), "PYTHONPATH=../engines",
		"AWS_ENDPOINT_URL_S3=http://"+w.S3)
	out, err := read.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Error(err)
	}
}

// dieInAnUpload kills the node between the two parts of a file.
func (w *world) dieInAnUpload(p *proxy, kill func()) {
	w.export("blobs")
	var rows []row
	for id := range 100 {
		w.Blobs = append(w.Blobs, must(io.ReadAll(io.LimitReader(rand.Reader, 100_000))))
		rows = append(rows, row{"id": id, "raw": w.Blobs[id]})
	}
	w.produce("blobs", rows)
	var dead atomic.Bool
	p.mu.Lock()
	p.mu.inUpload = func() { kill(); dead.Store(true) }
	p.mu.Unlock()
	await(w.t, func() error {
		_, err := w.ask("POST", "exports?table=blobs")
		if !dead.Load() {
			return fmt.Errorf("no upload had two parts: %v", err)
		}
		return nil
	})
}
