package job_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/store/schema"
)

const worldConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka: {brokers: [%s]}
tables:
  - name: events
    columns:
      - {name: id, type: int64, bloom: true}
      - {name: v, type: int32}
      - {name: text, type: string, nullable: true}
      - {name: items, type: list<struct>, fields: [{name: sku, type: string}, {name: qty, type: int8}, {name: card, type: string}]}
    primary_key: [id]
    hash: {columns: [id], buckets: 2}
connectors:
  - {name: app, topics_regex: '^(app.*|old)$', start_from: latest, table: events, write: changes}
`

// The keys that only one feature touches. Traffic uses those below.
const (
	deletedKey = 1000 + iota
	purgedKey
	replayedKey
	updatedKey // written directly, and then by a record
	writtenKey
	alteredKey // its record needs the altered fields
	oldKeys    // and the following ones
)

// rangeKeys is the width of a range, if the table has ranges. Only a backfill leaves the first.
const rangeKeys = 10_000

// world is a cluster, and a model of what its table must have.
type world struct {
	*clustertest.Cluster
	// A feature may change these while the request of another one runs.
	nodeID, tableName atomic.Pointer[string]

	versions bool
	rescues  bool // upserts have a field without a column
	wraps    bool // records are change events in an envelope
	isolated bool // a node is cut off
	producer *kgo.Client

	// The model. The table is fromKafka, overlaid with edits; a restored copy lacks those.
	fromKafka map[int]string
	edits     map[int]string // "" is a deleted row
	targets   []target       // where traffic goes
	round     int
	deleted   time.Time // when the last round deleted its key
	second    uint32    // the first incarnation of connector second
	start     [2]int    // offsets of topic app after the keys of the features

	later  []func() error // requests that were rejected or failed, to be repeated
	checks []func()       // run after the table was compared; the last ones first

	mu struct {
		sync.Mutex
		holds   map[string]*hold
		reached map[string]bool
	}
}

// node returns the node that gets the requests.
func (w *world) node() string { return *w.nodeID.Load() }

// table returns the table's current name.
func (w *world) table() string { return *w.tableName.Load() }

type target struct {
	topic     string
	partition int32
}

// hold stops the goroutine that reaches a failpoint.
type hold struct {
	skip           int
	all            bool // later goroutines stop too
	fired, release chan struct{}
}

func newWorld(t *testing.T, nodes int, edits ...string) *world {
	c := clustertest.NewOf(t, nodes, nodes, 1, strings.NewReplacer(edits...).Replace(worldConfig),
		kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"), kfake.SeedTopics(1, "old", "other"))
	w := &world{Cluster: c, fromKafka: map[int]string{}, edits: map[int]string{}}
	w.nodeID.Store(new("n1"))
	w.tableName.Store(new("events"))
	w.targets = []target{{"app", 0}, {"app", 1}}
	w.mu.holds, w.mu.reached = map[string]*hold{}, map[string]bool{}
	c.AllowVault()
	c.Observers = append(c.Observers, w)
	var err error
	w.producer, err = kgo.NewClient(kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.Dialer(c.KafkaNetwork.DialContext),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MetadataMinAge(100*time.Millisecond))
	c.Must(err)
	return w
}

// begin starts the nodes, and fills the table.
func (w *world) begin() {
	w.StartAll()
	w.AwaitThat("each partition has a checkpoint", func() bool { at, _ := w.Nodes["n1"].Catalog.Cut("app"); return len(at) == 3 })
	w.AwaitRevision(1)
	w.upsert(target{"app", 0}, deletedKey, 1)
	w.upsert(target{"app", 1}, purgedKey, 1)
	w.start = [2]int{1, 1}
	w.traffic()
	w.wantTable(w.table(), w.model())
}

func (w *world) stop() {
	w.mu.Lock()
	for _, h := range w.mu.holds {
		close(h.release)
	}
	clear(w.mu.holds)
	w.mu.Unlock()
	w.producer.Close()
	w.StopAll()
}

// Started implements clustertest.Observer.
func (w *world) Started(string, *node.Node) {}

// Reached implements clustertest.Observer.
func (w *world) Reached(_, point string) {
	w.mu.Lock()
	w.mu.reached[point] = true
	h := w.mu.holds[point]
	if h != nil {
		h.skip--
	}
	fires := h != nil && h.skip == -1
	w.mu.Unlock()
	if fires {
		close(h.fired)
	}
	if fires || h != nil && h.all {
		<-h.release
	}
}

// everyGoroutine is a skip with which holdAt stops all goroutines that reach the point.
const everyGoroutine = -1

// holdAt stops the goroutine that reaches a point after skip others, until release is called.
func (w *world) holdAt(point string, skip int) (fired <-chan struct{}, release func()) {
	h := &hold{max(skip, 0), skip == everyGoroutine, make(chan struct{}), make(chan struct{})}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.holds[point] = h
	return h.fired, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.mu.holds[point] == h {
			delete(w.mu.holds, point)
			close(h.release)
		}
	}
}

func (w *world) send(to target, value string) {
	w.T.Helper()
	r := &kgo.Record{Topic: to.topic, Partition: to.partition, Value: []byte(w.wrapped(value))}
	w.Must(w.producer.ProduceSync(w.T.Context(), r).FirstErr())
}

// wrapped returns the record for a row. In an envelope, an update is a merge.
func (w *world) wrapped(value string) string {
	op := "insert"
	switch {
	case !w.wraps || value[0] != '{':
		return value
	case strings.Contains(value, "__deleted"):
		op = "delete"
	case strings.Contains(value, `"v":5`):
		op = "update"
	}
	return fmt.Sprintf(`{"op":%q,"rows":[%s]}`, op, value)
}

func items(id, version int) string {
	return fmt.Sprintf(`[{"sku":"s%d","qty":%d,"card":"c"},null]`, id, version)
}

func record(id, version int) string {
	return fmt.Sprintf(`{"id":%d,"v":%d,"text":"t%[2]d","items":%s}`, id, version, items(id, version))
}

// row returns the row of a record, before the fields are altered.
func row(id, version int) string {
	return fmt.Sprintf("%d|%d|t%[2]d|%s", id, version, items(id, version))
}

func (w *world) altered(table string) bool {
	t, ok := w.view().Table(table)
	return ok && t.Schema.Columns[3].Element().Fields[0].Name == "code"
}

// withFieldsOf rewrites items for the current fields of a table.
func (w *world) withFieldsOf(table, text string) string {
	if !w.altered(table) {
		return text
	}
	return strings.ReplaceAll(strings.ReplaceAll(text, `"sku"`, `"code"`), `"card":"c"`, `"note":null`)
}

func (w *world) upsert(to target, id, version int) { w.send(to, w.upserting(id, version)) }

// upserting adds a row to the model, and returns the record that the caller must send.
func (w *world) upserting(id, version int) string {
	value := record(id, version)
	if w.rescues {
		value = fmt.Sprintf(`{"n":%d,%s`, version, value[1:])
	}
	w.fromKafka[id] = row(id, version)
	return value
}

// traffic inserts two keys in each partition, and updates and deletes those of the previous round. A
// versioned table also gets older versions, in another partition.
func (w *world) traffic() {
	w.round++
	for i, to := range w.targets {
		key := func(round, n int) int { return 100*i + 2*round + n }
		w.upsert(to, key(w.round, 0), 1)
		w.upsert(to, key(w.round, 1), 1)
		w.upsert(to, key(w.round-1, 0), 5)
		w.send(to, clustertest.VersionedWrite{ID: key(w.round-1, 1), Version: 5, Deletes: true}.String())
		delete(w.fromKafka, key(w.round-1, 1))
		if !w.versions {
			continue
		}
		other := w.targets[(i+1)%len(w.targets)]
		w.send(other, record(key(w.round-1, 0), 4))
		if time.Since(w.deleted) < history/2 {
			w.send(other, record(key(w.round-2, 1), 4))
		}
	}
	w.deleted = time.Now()
	time.Sleep(time.Second)
}

func (w *world) model() map[int]string {
	rows := maps.Clone(w.fromKafka)
	maps.Copy(rows, w.edits)
	return rows
}

// differences compares rows with a model. Each of the optional keys may have any value, or none.
func (w *world) differences(table string, got []string, model map[int]string, optional ...int) (list []string) {
	rest := maps.Clone(model)
	for _, r := range got {
		var id int
		fmt.Sscanf(r, "%d|", &id)
		if want := w.withFieldsOf(table, rest[id]); r != want && !slices.Contains(optional, id) {
			list = append(list, fmt.Sprintf("got %s, want %q", r, want))
		}
		delete(rest, id)
	}
	for id, r := range rest {
		if r != "" && !slices.Contains(optional, id) {
			list = append(list, "missing "+r)
		}
	}
	slices.Sort(list)
	return list
}

// wantTable waits until a table has the rows of a model, and keeps them for some seconds.
func (w *world) wantTable(table string, model map[int]string, optional ...int) {
	w.T.Helper()
	var wrong []string
	for began, equal := time.Now(), 0; time.Since(began) < 3*time.Minute; time.Sleep(time.Second) {
		got, err := w.Table(w.node(), table, "id", "v", "text", "items")
		wrong = w.differences(table, got, model, optional...)
		if err != nil {
			wrong = []string{err.Error()}
		}
		equal++
		if wrong != nil {
			equal = 0
		} else if equal == 3 {
			return
		}
	}
	s := w.Nodes[w.node()].Cluster.Status(w.T.Context())
	w.T.Fatalf("table %s: %q; status: %q %q; jobs: %s", table, wrong, s.Reasons, s.Warnings, clustertest.JSON(w.jobs()))
}

func (w *world) letters(connector string) (n int, _ error) {
	rows, err := w.Table(w.node(), schema.DeadLettersTable, "connector", "offset")
	return len(slices.DeleteFunc(rows, func(r string) bool { return !strings.HasPrefix(r, connector+"|") })), err
}

func (w *world) call(method, path string, body, out any) error {
	return w.CallNode(w.node(), method, "/api/v1/"+path, body, out)
}

// stream returns the last line of a response.
func (w *world) stream(ctx context.Context, path string, query url.Values, body, last any) error {
	res, err := w.AsAdmin(w.node(), true).Do(ctx, http.MethodPost, "/api/v1/"+path, query, body)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	var line json.RawMessage
	for in := json.NewDecoder(res.Body); in.More(); {
		if err := in.Decode(&line); err != nil {
			return err
		}
	}
	return json.Unmarshal(line, last)
}

func (w *world) jobs() (list []api.Job) {
	w.T.Helper()
	w.Must(w.call(http.MethodGet, "jobs", nil, &list))
	return list
}

// edit applies a change to the newest revision.
func (w *world) edit(rebuild bool, change func(*configs.Config)) error {
	d, err := configs.ParseStoredDefinition(w.Nodes[w.node()].Catalog.Snapshot().Definition.Newest().Text)
	if err != nil {
		return err
	}
	change(d)
	req := clustertest.Replacing(d.StoredDefinition())
	req.Rebuild = rebuild
	_, err = w.Submit(w.node(), req)
	return err
}

// ours returns the table and the connector of the model.
func (w *world) ours(d *configs.Config) (*configs.Table, *configs.Connector) {
	return &d.Tables[slices.IndexFunc(d.Tables, func(t configs.Table) bool { return t.Name == w.table() })],
		&d.Connectors[slices.IndexFunc(d.Connectors, func(k configs.Connector) bool { return k.Name == "app" })]
}

// until polls a condition, and returns an error if ctx ends first.
func until(ctx context.Context, what string, holds func() bool) error {
	for !holds() {
		if ctx.Err() != nil {
			return fmt.Errorf("timed out before %s", what)
		}
		time.Sleep(250 * time.Millisecond)
	}
	return nil
}
