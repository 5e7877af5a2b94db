package releases

// The steps by which a release makes its fixtures.

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/template"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

var binaries = flag.String("record", "", "record the fixtures of the binaries in this folder, which are named after their versions")

func TestRecord(t *testing.T) {
	if *binaries == "" {
		t.Skip("record.sh runs this test")
	}
	for _, binary := range rig.Must(os.ReadDir(*binaries)) {
		for _, name := range []string{binary.Name() + "-stopped", binary.Name() + "-killed"} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				r := recorder{fixture: newFixture(t, name), staging: t.TempDir()}
				r.record(filepath.Join(*binaries, binary.Name()))
			})
		}
	}
}

// recorder runs a release, and collects the files of its fixture.
type recorder struct {
	*fixture
	staging    string // the folder that becomes the archive
	connectors []string
}

// oldRangesSleep is longer than any release lets the tablets of a past range stay awake.
const oldRangesSleep = 15 * time.Minute

func (r *recorder) record(binary string) {
	r.configure(binary, r.minor, r.definition(false))
	r.connectors = connectorsOf(r.definition(false))
	r.startBroker(r.connectors...)
	r.start()

	// The first rows get into files under the first definition.
	r.ingest(inserts(r.minor, 0))
	r.writeAccounts(0)
	r.flush()
	r.runExports()

	// Under the second definition, they are updated and deleted, and that gets into files too.
	r.stop()
	r.write("definition.yaml", []byte(r.definition(true)))
	r.cluster.Define(r, r.definition(true))
	r.start()
	r.ingest(inserts(r.minor, 1), changes(r.minor, 1))
	r.writeAccounts(1)
	r.flush()
	r.fillColdRanges()
	if !r.isKilled {
		r.awaitSleep()
		r.save()
	}

	// The next changes stay in the logs, because a node does not flush when it stops.
	r.ingest(inserts(r.minor, 2), changes(r.minor, 2))
	r.writeAccounts(2)
	r.list("stored", r.tables()...)
	if r.isKilled {
		r.killUnderLoad()
	} else {
		r.stop()
	}
	r.stage("data", "destinations", "kafka")

	// The release itself shows what a successor must make of the later records.
	later := append(inserts(r.minor, 50), changes(r.minor, 3)...)
	r.write("later.json", rig.Must(json.Marshal(later)))
	r.start()
	r.ingest(later)
	r.list("continued", r.tables()...)

	r.stage("expected")
	for _, name := range []string{"definition.yaml", "later.json", "columns.yaml"} {
		if r.has(name) {
			rig.Check(r, os.WriteFile(filepath.Join(r.staging, name), r.read(name), 0o644))
		}
	}
	rig.Pack(r, r.staging, r.archive())
}

// definition returns the release's first or second definition.
func (r *recorder) definition(isChanged bool) string {
	return r.expand("definition.yaml", object{"Changed": isChanged, "Exports": !r.isKilled, "Destinations": r.path("destinations")})
}

// expand executes a template of testdata/definition.yaml.
func (r *recorder) expand(name string, data object) string {
	since := func(minor int) bool { return r.minor >= minor }
	templates := template.Must(template.New("").Funcs(template.FuncMap{"since": since}).ParseFiles("testdata/definition.yaml"))

	var text strings.Builder
	rig.Check(r, templates.ExecuteTemplate(&text, name, data))
	return text.String() + "\n"
}

var connectorStart = regexp.MustCompile(`name: (\w+), topics:`)

// connectorsOf returns the names of a definition's connectors.
func connectorsOf(definition string) (names []string) {
	for _, match := range connectorStart.FindAllStringSubmatch(definition, -1) {
		names = append(names, match[1])
	}
	return names
}

func (r *recorder) tables() []string {
	tables := append(slices.Clone(r.connectors), deadLetters)
	if r.minor >= 2 {
		tables = append(tables, "accounts")
	}
	if r.minor >= 6 {
		tables = append(tables, "aged")
	}
	return tables
}

// start starts the nodes, and waits until they run the definition in their file. Their health says
// nothing here, because the bad records make it fail.
func (r *recorder) start() {
	r.cluster.Start(r, r.cluster.Nodes...)
	r.cluster.AwaitReady(r)
	if r.has("definition.yaml") {
		r.cluster.Await(r, "the second definition", func() error {
			_, err := r.cluster.Any().Run(r.Context(), "scan", "null_defaults", "--columns", "city")
			return err
		})
	}
	r.cluster.AwaitStatus(r, "reading all topics", func(s api.Status) bool {
		return len(s.Connectors) == len(r.connectors) && !slices.ContainsFunc(s.Connectors, func(c api.Connector) bool {
			return len(c.Partitions) < partitions || c.State != api.ConnectorRunning
		})
	})
}

func (r *recorder) ingest(rounds ...[]record) {
	r.Helper()
	rig.Check(r, r.produce(slices.Concat(rounds...)))
	r.awaitCommits(r.connectors)
}

// writeAccounts writes directly to the table accounts, in every way that the release has. Each round
// inserts rows, and the later ones also change rows of round 0.
func (r *recorder) writeAccounts(round int) {
	if r.minor < 2 {
		return
	}
	const path = "/api/v1/tables/accounts/rows"
	owner := "owner"
	if round > 0 && r.minor >= 3 {
		owner = "holder"
	}

	var rows strings.Builder
	for id := round * 100; id < round*100+20; id++ {
		fmt.Fprintf(&rows, `{"id":%d,"props":{"seats":9},%q:"owner %[1]d","note":"note %[1]d"}`+"\n", id, owner)
	}
	r.post(path, url.Values{"source": {"bank"}, "sequence": {fmt.Sprint(round * 100)}, "ignore_unknown": {"true"}}, rows.String())
	if round == 0 {
		return
	}

	write := func(op, row string) {
		query := url.Values{"op": {op}}
		if r.minor < 4 { // these releases require a named writer
			query.Set("source", op)
			query.Set("sequence", fmt.Sprint(round))
		}
		r.post(path, query, row)
	}
	first := round * 5
	write("update", fmt.Sprintf(`{"id":%d,%q:null}`, first, owner))
	write("insert", fmt.Sprintf(`{"id":%d,%q:"ignored"}`, first+1, owner))
	write("delete", fmt.Sprintf(`{"id":%d}`, first+2))
	if r.minor >= 3 {
		r.cluster.Nyala(r, "delete", "accounts", "--where", fmt.Sprint("id = ", first+3), "--yes")
	}
	if r.minor >= 5 {
		// 0.5.0 compares JSON as text, so its entry must keep that meaning when the log is replayed.
		condition := "props['seats'] < 100"
		if r.minor == 5 {
			condition = "props['seats'] > 100"
		}
		r.post(path, url.Values{"op": {"update"}, "if": {condition}}, fmt.Sprintf(`{"id":%d,%q:"on condition"}`, first+4, owner))
	}
}

// flush gets all rows into files.
func (r *recorder) flush() {
	if r.minor >= 2 {
		for _, table := range r.tables() {
			r.cluster.Nyala(r, "tablet", "flush", table)
		}
		return
	}

	// 0.1.0 has no such command, and its status does not show the rows in memory. It flushes them when
	// they are two minutes old.
	time.Sleep(150 * time.Second)
}

// fillColdRanges moves two ranges of the table aged to cold storage, and then deletes rows of one.
func (r *recorder) fillColdRanges() {
	if r.minor < 6 {
		return
	}
	var rows strings.Builder
	for id := range 100 {
		fmt.Fprintf(&rows, `{"day":%q,"id":%d}`+"\n", firstDay.AddDate(0, 0, id/50).Format(time.RFC3339), id)
	}
	r.post("/api/v1/tables/aged/rows", nil, rows.String())
	r.offload()
	r.cluster.Nyala(r, "delete", "aged", "--where", "id < 10", "--yes")
}

// awaitSleep waits until the six tablets of the past ranges of events sleep.
func (r *recorder) awaitSleep() {
	if r.minor < 2 {
		return
	}
	rig.Wait{Timeout: oldRangesSleep, Every: 10 * time.Second}.Await(r, "sleeping tablets", func() error {
		asleep := 0
		for line := range strings.Lines(r.cluster.Nyala(r, "tablet", "list", "events")) {
			if strings.Contains(line, "asleep") {
				asleep++
			}
		}
		return rig.Expect(asleep >= 6, "%d tablets sleep", asleep)
	})
}

// save writes the backup and the exports.
func (r *recorder) save() {
	r.list("saved", r.tables()...)
	r.write("columns.yaml", []byte(r.expand("events", nil)))
	r.cluster.Nyala(r, "export", "events", "--to", r.path("destinations", "once"))
	r.runExports()
	if r.minor >= 3 {
		r.cluster.Nyala(r, "backup", "create", "--to", r.path("destinations", "backups"))
	}
}

// killUnderLoad kills all nodes while rounds of inserts arrive in every topic.
func (r *recorder) killUnderLoad() {
	const firstRound, listedRound, killedRound, lastRound = 3, 10, 14, 16
	var background sync.WaitGroup
	for number := firstRound; number <= lastRound; number++ {
		rig.Check(r, r.produce(inserts(r.minor, number)))
		switch number {
		case listedRound:
			r.list("stored", "events")
		case killedRound:
			for _, node := range r.cluster.Nodes {
				background.Go(node.Kill)
			}
		default:
			time.Sleep(50 * time.Millisecond)
		}
	}
	background.Wait()
}

// list stores the present rows of some tables as the expected ones of a stage.
func (r *recorder) list(stage string, tables ...string) {
	for _, table := range tables {
		rows := r.rows(r.cluster.Any(), table)
		if len(rows) == 0 {
			r.Fatalf("%s has no rows; the dead letters:\n%s", table, r.cluster.Nyala(r, "dead-letters", "list"))
		}
		r.write(filepath.Join("expected", stage, table), []byte(strings.Join(rows, "")))
	}
}

// stage copies folders of the fixture as they are now.
func (r *recorder) stage(folders ...string) {
	for _, name := range folders {
		rig.Check(r, os.CopyFS(filepath.Join(r.staging, name), os.DirFS(r.path(name))))
	}
}
