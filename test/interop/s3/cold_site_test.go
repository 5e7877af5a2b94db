//go:build external

package s3

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"nyala/connector/api"
	"nyala/internal/wait"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/internal/s3server"
	"nyala/test/internal/self"
)

// lake is the S3 server that the tests of cold ranges share. Each test has its own prefix.
type lake struct {
	*minio.Client
	server  *s3server.Server
	options s3server.Options
	dir     string
	address string
	binary  string
	duckDB  []string // the environment of nyala sql, which has neither the address nor the keys of S3
}

func startLake(t testing.TB) *lake {
	l := (&lake{binary: self.Binary(t)}).another(t, s3server.Options{})
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	isKey := func(variable string) bool {
		return strings.HasPrefix(variable, "AWS_") && !strings.HasPrefix(variable, "AWS_EC2_")
	}
	l.duckDB = append(slices.DeleteFunc(os.Environ(), isKey), rig.Must(foreign.DuckDB())...)
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": accessKey, "AWS_SECRET_ACCESS_KEY": secretKey, "AWS_SESSION_TOKEN": "",
		"AWS_REGION": "us-east-1", "AWS_ENDPOINT_URL_S3": "http://" + l.address} {
		t.Setenv(name, value)
	}
	return l
}

// another starts a server for a test that needs its own.
func (l *lake) another(t testing.TB, o s3server.Options) *lake {
	other := &lake{options: o, dir: t.TempDir(), address: rig.Loopback(rig.FreePort(t)), binary: l.binary, duckDB: l.duckDB}
	other.server = s3server.StartWith(t, other.dir, other.address, o)
	other.Client = other.server.Client
	return other
}

func (l *lake) restart(t testing.TB) {
	l.server.Kill()
	l.server = s3server.StartWith(t, l.dir, l.address, l.options)
}

// coldSite is a cluster behind a front, with a model of its table events.
type coldSite struct {
	site
	lake   *lake
	front  *front
	prefix string // of the test's keys; the cold files are below PREFIX/cold

	rows    map[int]row // by id
	columns []string    // those that are compared

	interrupted []string // the unfinished uploads as of the last killInUpload
}

// eventsTable is the start of a definition. COLD stands for the test's prefix of cold files.
const eventsTable = `tables:
  - name: events
    columns:
      - {name: time, type: timestamp}
      - {name: id, type: int64}
      - {name: version, type: int64}
      - {name: note, type: string, nullable: true}
      - {name: payload, type: string, nullable: true}
    primary_key: [time, id]
    history: 1m
    range: {column: time, every: 1d, cold: {after: 2d, to: 'COLD', grace: 1m}}
`

// newSite configures a cluster. In its definition, COLD and LAKE stand for the test's prefixes.
func (l *lake) newSite(t testing.TB, o rig.Options) *coldSite {
	s := &coldSite{lake: l, front: newFront(t, l.address), prefix: strings.ReplaceAll(t.Name(), "/", "-"), rows: map[int]row{},
		columns: []string{"id", "version", "note", "payload"}}
	o.Binary, o.Destinations, o.Definition = l.binary, []string{"'" + s.location("") + "'"}, s.expand(o.Definition)
	o.Timeout = 5 * time.Minute
	s.site = site{t, rig.NewCluster(t, o)}
	for _, n := range s.Nodes {
		s.connect(n)
	}
	return s
}

// startSite is newSite for a cluster that needs no other preparation.
func (l *lake) startSite(t testing.TB, o rig.Options) *coldSite {
	s := l.newSite(t, o)
	s.start()
	return s
}

func (s *coldSite) connect(n *rig.Node) {
	n.Env = append(n.Env, "AWS_ENDPOINT_URL_S3="+s.front.endpoint(n.ID))
}

func (s *coldSite) location(name string) string { return "s3://" + path.Join("lake", s.prefix, name) }

func (s *coldSite) expand(text string) string {
	return strings.NewReplacer("COLD", s.location("cold"), "LAKE", s.location("")).Replace(text)
}

func (s *coldSite) start() {
	s.Start(s, s.Nodes...)
	s.AwaitReady(s)
}

// restart kills and starts all nodes, which empties their caches.
func (s *coldSite) restart() {
	s.Kill(s, s.Nodes...)
	s.start()
}

// run runs a command that must succeed. Its words are expanded like a definition.
func (s *coldSite) run(line string, more ...string) string {
	s.Helper()
	return s.Nyala(s, append(strings.Fields(s.expand(line)), more...)...)
}

func (s *coldSite) apply(definition string) {
	s.Helper()
	s.Define(s, s.expand(definition))
	s.run("apply --yes", s.Config)
}

// A row's id is its age in days times perDay, plus its number within the day.
const perDay = 10_000_000

var today = time.Now().UTC().Truncate(24 * time.Hour)

func idOf(age, n int) int { return age*perDay + n }

func keyOf(id int) row {
	at := today.AddDate(0, 0, -id/perDay).Add(time.Duration(id%perDay) * time.Millisecond)
	return row{"time": at.Format(time.RFC3339Nano), "id": id}
}

// event returns a row with a payload of that many random bytes, as text.
func event(id, version, payload int) row {
	raw := make([]byte, payload)
	for i := range raw {
		raw[i] = byte(rand.Uint32())
	}
	return with(keyOf(id), row{"version": version, "note": fmt.Sprint("note", id%7), "payload": base64.RawURLEncoding.EncodeToString(raw)})
}

func with(r, changes row) row {
	r = maps.Clone(r)
	maps.Copy(r, changes)
	return r
}

// onDays returns the condition for the rows whose ages are from newest to oldest.
func onDays(newest, oldest int) string {
	day := func(age int) string { return today.AddDate(0, 0, -age).Format(time.DateOnly) }
	return fmt.Sprintf("time >= '%s' and time < '%s'", day(oldest), day(newest-1))
}

// send writes rows, without changing the model.
func (s *coldSite) send(op string, rows ...row) {
	s.Helper()
	var body []byte
	for _, r := range rows {
		body = append(append(body, rig.Must(json.Marshal(r))...), '\n')
	}
	res, err := s.Any().Client().Send(s.Context(), http.MethodPost, "/api/v1/tables/events/rows", url.Values{"op": {op}}, "",
		bytes.NewReader(body))
	rig.Check(s, err)
	rig.Check(s, res.Body.Close())
}

func (s *coldSite) upsert(rows ...row) {
	s.Helper()
	s.send("upsert", rows...)
	s.expect(rows...)
}

func (s *coldSite) expect(rows ...row) {
	for _, r := range rows {
		s.rows[r["id"].(int)] = r
	}
}

// fill writes the first rows of a day.
func (s *coldSite) fill(age, count, payload int) {
	s.Helper()
	var rows []row
	for n := range count {
		rows = append(rows, event(idOf(age, n), 10, payload))
	}
	for some := range slices.Chunk(rows, 2<<20/(payload+100)) {
		s.upsert(some...)
	}
}

// offload moves the ranges that are due, and checks that only their stubs stay.
func (s *coldSite) offload() {
	s.Helper()
	s.Logf("nyala tablet offload\n%s", s.run("tablet offload events"))
	s.AwaitStatus(s, "without pending bytes", func(status api.Status) bool {
		table := eventsIn(status)
		return table.ColdBytes > 0 && table.PendingBytes == 0 && !table.SizeUnknown
	})
}

func eventsIn(status api.Status) api.Table {
	if i := slices.IndexFunc(status.Tables, func(t api.Table) bool { return t.Name == "events" }); i >= 0 {
		return status.Tables[i]
	}
	return api.Table{}
}

// objects returns the sizes of the test's cold files, by their keys.
func (s *coldSite) objects() map[string]int64 {
	sizes := map[string]int64{}
	for o := range s.lake.ListObjectsIter(s.Context(), "lake", minio.ListObjectsOptions{Prefix: s.prefix + "/cold/", Recursive: true}) {
		rig.Check(s, o.Err)
		if isColdFile(o.Key) {
			sizes[o.Key] = o.Size
		}
	}
	return sizes
}

func total(sizes map[string]int64) (sum int64) {
	for _, size := range sizes {
		sum += size
	}
	return sum
}

// line returns a row as CSV. No value needs quotes.
func (s *coldSite) line(r row) string {
	values := make([]string, len(s.columns))
	for i, column := range s.columns {
		if r[column] != nil {
			values[i] = fmt.Sprint(r[column])
		}
	}
	return strings.Join(values, ",")
}

// compare returns an error unless CSV with a header has the model's rows of some days.
func (s *coldSite) compare(csv []byte, newest, oldest int) error {
	var want []string
	for id, r := range s.rows {
		if newest <= id/perDay && id/perDay <= oldest {
			want = append(want, s.line(r))
		}
	}
	_, rows, _ := strings.Cut(string(csv), "\n")
	got := strings.Fields(rows)
	slices.Sort(want)
	slices.Sort(got)
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return wrongRows(fmt.Sprintf("got %d rows with %.80q, want %d with %.80q", len(got), got[i], len(want), want[i]))
		}
	}
	if len(got) != len(want) {
		return wrongRows(fmt.Sprintf("got %d rows, want %d", len(got), len(want)))
	}
	return nil
}

// wrongRows is the error for a read that has succeeded with other rows than the model's.
type wrongRows string

func (e wrongRows) Error() string { return string(e) }

// reader compares the rows of some days with the model, through one node.
type reader func(s *coldSite, ctx context.Context, n *rig.Node, newest, oldest int) error

var readers = map[string]reader{"scan": (*coldSite).scan, "get": (*coldSite).get, "DuckDB": (*coldSite).query}

func (s *coldSite) scan(ctx context.Context, n *rig.Node, newest, oldest int) error {
	res, err := n.Client().Do(ctx, http.MethodGet, "/api/v1/tables/events/rows",
		url.Values{"format": {"csv"}, "columns": {strings.Join(s.columns, ",")}, "where": {onDays(newest, oldest)}}, nil)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	csv, err := io.ReadAll(res.Body)
	if err != nil {
		return fmt.Errorf("aborted: %w", err)
	}
	return s.compare(csv, newest, oldest)
}

// query uses nyala sql, whose DuckDB reads through the Iceberg catalog.
func (s *coldSite) query(ctx context.Context, n *rig.Node, newest, oldest int) error {
	csv, err := s.sql(ctx, n, "select "+strings.Join(s.columns, ",")+" from events where "+onDays(newest, oldest))
	if err != nil {
		return err
	}
	return s.compare(csv, newest, oldest)
}

func (s *coldSite) sql(ctx context.Context, n *rig.Node, query string) ([]byte, error) {
	cli := n.CLI()
	cli.Env = s.lake.duckDB
	return cli.Run(ctx, "sql", "--format", "csv", query)
}

// get asks for the first 100 keys of each day, which are those that the tests change.
func (s *coldSite) get(ctx context.Context, n *rig.Node, newest, oldest int) error {
	var ids []int
	for i := range 100 * (oldest - newest + 1) {
		ids = append(ids, idOf(newest+i/100, i%100))
	}
	return s.getIDs(ctx, n, ids...)
}

func (s *coldSite) getIDs(ctx context.Context, n *rig.Node, ids ...int) error {
	var q api.GetRequest
	for _, id := range ids {
		q.Keys = append(q.Keys, keyOf(id))
	}
	res, err := n.Client().Do(ctx, http.MethodPost, "/api/v1/tables/events/get", nil, q)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	var found api.GetResponse
	decoder := json.NewDecoder(res.Body)
	decoder.UseNumber()
	if err := decoder.Decode(&found); err != nil {
		return fmt.Errorf("aborted: %w", err)
	}
	for i, id := range ids {
		if got, want := s.line(found.Rows[i]), s.line(s.rows[id]); got != want {
			return wrongRows(fmt.Sprintf("key %d: got %.80q, want %.80q", id, got, want))
		}
	}
	return nil
}

// oldest is the age of the oldest day that a test may fill.
const oldest = 60

// check compares the entire table with the model, with each reader and on each node.
func (s *coldSite) check(when string) {
	s.Helper()
	s.checkDays(when, 0, oldest)
}

func (s *coldSite) checkDays(when string, newest, oldest int) {
	s.Helper()
	wait.Sleep(s.Context(), time.Second) // an engine reads as of the last full second
	for name, read := range readers {
		for _, n := range s.Nodes {
			if err := read(s, s.Context(), n, newest, oldest); err != nil {
				s.Fatalf("%s, %s on %s: %v", when, name, n.ID, err)
			}
		}
	}
}

// Await replaces the rig's, which checks more often than many clusters on one machine can afford.
func (s *coldSite) Await(t testing.TB, what string, check func() error) {
	t.Helper()
	w := s.Wait()
	w.Every = time.Second
	w.Await(t, what, check)
}

// AwaitStatus replaces the rig's, which starts a process for each check.
func (s *coldSite) AwaitStatus(t testing.TB, what string, wanted func(api.Status) bool) (status api.Status) {
	t.Helper()
	s.Await(t, "a cluster that is "+what, func() error {
		status = api.Status{}
		if err := s.Any().Client().Get(t.Context(), "/api/v1/status", nil, &status); err != nil {
			return err
		}
		return rig.Expect(wanted(status), "its status has the reasons %q", status.Reasons)
	})
	return status
}

func (s *coldSite) AwaitHealthy(t testing.TB) api.Status {
	t.Helper()
	return s.AwaitStatus(t, "healthy", func(status api.Status) bool { return status.Healthy })
}

// awaitReason waits until the cluster is unhealthy, and its status has a line with all of some texts.
func (s *coldSite) awaitReason(texts ...string) {
	s.Helper()
	s.AwaitStatus(s, fmt.Sprintf("unhealthy because of %q", texts), func(status api.Status) bool {
		return !status.Healthy && slices.ContainsFunc(status.Problems, func(p api.Problem) bool {
			return slices.ContainsFunc(append(p.Effects, p.Text), func(line string) bool { return containsAll(line, texts...) })
		})
	})
	out, _ := s.Any().Run(s.Context(), "status") // its exit status says that the cluster is not healthy
	problems, _, _ := strings.Cut(string(out), "\n\n")
	s.Log(problems)
	if !containsAll(problems, texts...) {
		s.Errorf("nyala status does not print %q", texts)
	}
}

func containsAll(text string, parts ...string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}
