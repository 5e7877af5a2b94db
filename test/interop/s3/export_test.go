//go:build external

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
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/internal/self"
	"nyala/tools/broker"
)

var rounds = flag.Int("rounds", 24, "exports, each after new rows, updates and deletes")

func TestMain(m *testing.M) { self.Main(m) }

const definition = `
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
  - {table: blobs, to: s3://lake, every: 1000d, endpoint: '%[1]s'}
  - {table: events, to: '%[2]s/my lake', every: 1000d}
`

type row = map[string]any

// world is the test's state. Its exported fields are passed to read.py.
type world struct {
	Dir, Node, S3 string
	Snapshots     map[int64]map[int]row // the rows of events at each export to S3
	Blobs         [][]byte
	Whole, Since  string // manual exports

	t       *testing.T
	cluster *rig.Cluster
	kafka   *kgo.Client
	rows    map[int]row
}

func (w *world) ask(method, path string) ([]byte, error) {
	client := api.Client{Server: w.Node, HTTP: http.DefaultClient}
	path, query, _ := strings.Cut(path, "?")
	res, err := client.Do(w.t.Context(), method, "/api/v1/"+path, rig.Must(url.ParseQuery(query)), nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	return io.ReadAll(res.Body)
}

// produce returns once the records are in the table.
func (w *world) produce(table string, rows []row) {
	var records []*kgo.Record
	for _, r := range rows {
		records = append(records, &kgo.Record{Topic: table, Value: rig.Must(json.Marshal(r))})
	}
	rig.Must(0, w.kafka.ProduceSync(w.t.Context(), records...).FirstErr())
	w.cluster.Await(w.t, "the records", func() error {
		_, err := w.ask("GET", fmt.Sprintf("tables/%s/rows?count=true&after=%[1]s:0:%d", table, records[len(records)-1].Offset))
		return err
	})
}

func (w *world) export(table string) (done []api.Export) {
	w.cluster.Await(w.t, "an export", func() error {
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

	// These files are small enough to be rewritten. The table blobs checks that a large one is not.
	if last.RepairedTablets > 0 {
		w.t.Errorf("round %d: the files of the last export were not continued: %+v", n, last)
	}
}

// exportManually runs nyala export and returns its destination. A failed export is retried with a
// new destination.
func (w *world) exportManually(args ...string) (to string) {
	w.cluster.Await(w.t, "nyala export", func() error {
		to = "s3://lake/" + rand.Text()
		out, err := w.cluster.Nodes[0].Run(w.t.Context(), append([]string{"export", "events", "--to", to}, args...)...)
		w.t.Logf("%s%v", out, err)
		return err
	})
	return to + "/events"
}

func TestExportsThroughErrorsOfS3(t *testing.T) {
	python := rig.Must(foreign.Python("../engines/requirements.txt"))
	w := &world{t: t, Dir: t.TempDir(), S3: rig.Loopback(rig.FreePort(t)), Snapshots: map[int64]map[int]row{}, rows: map[int]row{}}
	proxy := newProxy(w.S3)
	front := httptest.NewServer(proxy)
	defer front.Close()
	for name, value := range map[string]string{"AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL_S3": front.URL,
		"AWS_ACCESS_KEY_ID": accessKey, "AWS_SECRET_ACCESS_KEY": secretKey, "AWS_SESSION_TOKEN": "", "AWS_REGION": "us-east-1"} {
		t.Setenv(name, value)
	}
	startS3(t, w.Dir, w.S3)
	kafka := rig.FakeKafka(t, broker.Options{Topics: []string{"events", "blobs"}, Partitions: 1}).Addresses()[0]
	w.kafka = rig.KafkaClient(t, kafka)
	w.cluster = rig.StartCluster(t, rig.Options{Binary: self.Binary(t), Dir: w.Dir, Name: "c", Kafka: kafka,
		Definition: fmt.Sprintf(definition, front.URL, w.Dir)})
	node := w.cluster.Nodes[0]
	w.Node = node.HTTP

	for n := range *rounds / 2 {
		w.round(n, false)
	}
	w.Whole = w.exportManually()
	w.dieInAnUpload(proxy, node.Kill)
	w.cluster.Start(t, node)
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
	read.Stdin, read.Env = bytes.NewReader(rig.Must(json.Marshal(w))), append(os.Environ(), "PYTHONPATH=../engines",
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
		w.Blobs = append(w.Blobs, rig.Must(io.ReadAll(io.LimitReader(rand.Reader, 100_000))))
		rows = append(rows, row{"id": id, "raw": w.Blobs[id]})
	}
	w.produce("blobs", rows)
	var dead atomic.Bool
	p.mu.Lock()
	p.mu.inUpload = func() { kill(); dead.Store(true) }
	p.mu.Unlock()
	w.cluster.Await(w.t, "the kill", func() error {
		_, err := w.ask("POST", "exports?table=blobs")
		if !dead.Load() {
			return fmt.Errorf("no upload had two parts: %v", err)
		}
		return nil
	})
}
