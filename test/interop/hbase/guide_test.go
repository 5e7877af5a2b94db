//go:build external

package hbase

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

var seed = flag.Int("seed", 1, "the seed of the workload")

const (
	topic   = "visits"
	daemon  = "hbase-connectors-daemon.sh start kafkaproxy "
	waitMax = 3 * time.Minute // for one condition on a busy machine
)

// The commands of docs/sources/hbase.md run as printed, except for the ports and the script that starts the
// proxy. HBase is written between the steps, during the load, and while nodes are killed.
func TestGuideMovesATableWithoutAGap(t *testing.T) {
	m := newMigration(t)
	m.hbase.do(m.ctx, "create")
	m.hbase.do(m.ctx, "write 2500")

	m.hbase.do(m.ctx, "replicate")
	m.follow("Start the feed")
	m.hbase.do(m.ctx, "await-peer")
	m.hbase.do(m.ctx, "write 1000")
	m.awaitRecords(1000)
	m.follow("Create the table")

	// The export is outdated when it is loaded: the table already has the later puts and deletes.
	old := m.export("hourly/10")
	m.writeWhileKilling(1500, m.cluster.Nodes[1:2])
	m.hbase.do(m.ctx, "mark")
	m.cluster.Await(m, "the marker row", func() error {
		_, err := m.shell(`nyala scan visits --where "user_id = 'marker'" | grep marker`)
		return err
	})
	rig.Must(m.cluster.Nodes[0].Run(m.ctx, "tablet", "flush", "visits")) // so that the load meets deletes in files
	checkOutdated(t, old, m.scanHBase())
	written := m.hbase.begin(m.ctx, "write 500")
	m.follow("Load the old files")
	written()

	m.writeWhileKilling(1000, m.cluster.Nodes)
	m.writeWhileKilling(500, m.cluster.Nodes[:1])
	want := m.export("hourly/11")
	m.cluster.Await(m, "the rows of HBase", func() error { return difference(m.scanNyala(), want) })
	t.Logf("the table equals HBase's %d rows", len(want))

	outdated := m.steps["Compare"][0]
	if out, err := m.shell(strings.Replace(outdated.script, "hourly/11", "hourly/10", 1)); err != nil || hasLines(out, outdated.want) {
		t.Fatalf("the guide's comparison must find differences in the outdated export: %v\n%s", err, out)
	}
	m.follow("Compare")
	t.Log(string(rig.Must(m.cluster.Nodes[0].Run(m.ctx, "verify", "visits"))))
	m.follow("Move the readers")
	m.hbase.do(m.ctx, "compare-reads "+m.cluster.Nodes[0].HTTP)

	m.follow("Move the writers")
	rig.Check(t, difference(m.scanNyala(), want))
	m.hbase.do(m.ctx, "compare-writes "+m.cluster.Nodes[0].HTTP)
	want = m.scanHBase()
	rig.Check(t, difference(m.scanNyala(), want))
	m.checkDailyRanges(want)
	if len(m.steps) > 0 {
		t.Errorf("the commands of %q were not run", slices.Sorted(maps.Keys(m.steps)))
	}
}

func TestGuideQuotesTheTestedService(t *testing.T) {
	page, service := rig.Must(os.ReadFile("../../../docs/sources/hbase.md")), rig.Must(os.ReadFile("NyalaVisits.java"))
	for _, block := range regexp.MustCompile("(?ms)^```java\n(.*?)^```$").FindAllSubmatch(page, -1) {
		if !bytes.Contains(service, block[1]) {
			t.Errorf("NyalaVisits.java lacks\n%s", block[1])
		}
	}
}

// migration has the servers, and the steps of the guide that have not run yet, by heading.
type migration struct {
	*testing.T
	ctx     context.Context
	broker  string
	hbase   *hbase
	cluster *rig.Cluster
	steps   map[string][]step
}

// step is a block of commands, and the lines of its output that the page shows.
type step struct{ script, want string }

var fenced = regexp.MustCompile("(?ms)^```(sh|text)\n(.*?)^```$")

func newMigration(t *testing.T) *migration {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	t.Cleanup(cancel)
	binary, python := rig.Binary(t), rig.Must(foreign.Python("requirements.txt"))
	m := &migration{T: t, ctx: ctx, hbase: startHBase(ctx, t, *seed), steps: map[string][]step{}}
	m.broker = rig.Kafka(t, kafka.Options{JavaFlags: []string{rig.QuickJava},
		Settings: map[string]string{"broker.session.timeout.ms": "60000"}}).Addr()
	rig.Check(t, kafka.CreateTopic(ctx, m.broker, topic, 3))

	m.cluster = rig.NewCluster(t, rig.Options{Binary: binary, Timeout: waitMax, Nodes: 3, Memory: "1GiB", Kafka: m.broker})
	m.start(m.cluster.Nodes)

	server := m.cluster.Nodes[0].HTTP
	local := strings.NewReplacer("127.0.0.1:9092", m.broker, "127.0.0.1:7481", server)
	page := local.Replace(string(rig.Must(os.ReadFile("../../../docs/sources/hbase.md"))))
	for section := range strings.SplitSeq(page, "\n## ") {
		heading, _, _ := strings.Cut(strings.TrimLeft(section, "0123456789. "), "\n")
		for _, block := range fenced.FindAllStringSubmatch(section, -1) {
			steps := m.steps[heading]
			if block[1] == "sh" {
				m.steps[heading] = append(steps, step{script: block[2]})
			} else {
				steps[len(steps)-1].want = block[2]
			}
		}
	}
	t.Setenv("PATH", filepath.Dir(binary)+":"+filepath.Dir(python)+":"+os.Getenv("PATH"))
	t.Setenv("TZ", "UTC")
	t.Setenv("NYALA_SERVER", server)
	t.Chdir(t.TempDir())
	return m
}

// follow runs the commands below a heading.
func (m *migration) follow(heading string) {
	if len(m.steps[heading]) == 0 {
		m.Fatalf("the guide has no commands below %q", heading)
	}
	for _, s := range m.steps[heading] {
		if args, ok := strings.CutPrefix(s.script, daemon); ok {
			m.hbase.startProxy(strings.Fields(args))
			continue
		}
		out, err := m.shell(s.script)
		m.Logf("%s%s", s.script, out)
		rig.Check(m.T, err)
		if !hasLines(out, s.want) {
			m.Fatalf("want the lines\n%s", s.want)
		}
	}
	delete(m.steps, heading)
}

func (m *migration) shell(script string) (string, error) {
	out, err := exec.CommandContext(m.ctx, "sh", "-ec", script).CombinedOutput()
	return string(out), err
}

// hasLines reports whether out has the lines of want, in order. It ignores indentation and comments.
func hasLines(out, want string) bool {
	missing := slices.Collect(strings.Lines(want))
	for line := range strings.Lines(out) {
		line, _, _ = strings.Cut(line, " # ")
		if len(missing) > 0 && strings.TrimSpace(line) == strings.TrimSpace(missing[0]) {
			missing = missing[1:]
		}
	}
	return len(missing) == 0
}

func (m *migration) awaitRecords(want int64) {
	client := rig.Must(kgo.NewClient(kgo.SeedBrokers(m.broker)))
	defer client.Close()
	m.cluster.Await(m, "the feed", func() error {
		var got int64
		ends, err := kadm.NewClient(client).ListEndOffsets(m.ctx, topic)
		ends.Each(func(o kadm.ListedOffset) { got += o.Offset })
		if got < want {
			return fmt.Errorf("got %d records, want %d: %v", got, want, err)
		}
		return nil
	})
}

func (m *migration) start(nodes []*rig.Node) {
	m.cluster.Start(m, nodes...)
	for _, p := range nodes {
		m.cluster.Await(m, p.ID, func() error { _, err := p.Run(m.ctx, "status"); return err })
	}
}

// writeWhileKilling sends SIGKILL to the nodes after half of the mutations, and restarts them.
func (m *migration) writeWhileKilling(mutations int, nodes []*rig.Node) {
	half := fmt.Sprint("write ", mutations/2)
	m.hbase.do(m.ctx, half)
	written := m.hbase.begin(m.ctx, half)
	m.cluster.Kill(m, nodes...)
	m.start(nodes)
	written()
}

// checkDailyRanges shortens the retention, which must drop exactly the oldest days.
func (m *migration) checkDailyRanges(rows map[string]row) {
	const day = 24 * time.Hour
	output(m.T, exec.CommandContext(m.ctx, "sh", "-ec", "nyala config pull | sed 's/retain: 90d/retain: 2d/' | nyala apply - --yes"))
	all := len(rows)
	m.cluster.Await(m, "the retention", func() error {
		first := time.Now().Add(-2 * day).Truncate(day)
		maps.DeleteFunc(rows, func(_ string, r row) bool { return r["visited_at"].(time.Time).Before(first) })
		out, err := m.cluster.Nodes[0].Run(m.ctx, "scan", "visits", "--format", "ndjson")
		if err != nil { // a range was dropped during the scan
			return err
		}
		return difference(parseRows(out), rows)
	})
	if len(rows) == 0 || len(rows) == all {
		m.Fatalf("the retention has left %d of %d rows", len(rows), all)
	}
}

// row has the cells that exist. Its integers are below 2^53, so float64 holds them exactly.
type row map[string]any

func (m *migration) scanHBase() map[string]row {
	file := rig.Must(filepath.Abs("scan.ndjson"))
	m.hbase.do(m.ctx, "scan "+file)
	return parseRows(rig.Must(os.ReadFile(file)))
}

// export is the old hourly job. It writes a Scan of HBase as Parquet files, and returns the rows.
func (m *migration) export(dir string) map[string]row {
	rows := m.scanHBase()
	rig.Check(m.T, os.MkdirAll(dir, 0o755))
	for i, region := range []string{"user_id < 'user2'", "user_id >= 'user2'"} {
		query := fmt.Sprintf("copy (select * replace (visited_at::timestamptz as visited_at) from 'scan.ndjson' where %s) "+
			"to '%s/%d.parquet'", region, dir, i)
		output(m.T, exec.CommandContext(m.ctx, "duckdb", "-c", query))
	}
	return rows
}

func (m *migration) scanNyala() map[string]row {
	return parseRows(rig.Must(m.cluster.Nodes[0].Run(m.ctx, "scan", "visits", "--format", "ndjson")))
}

func parseRows(text []byte) map[string]row {
	rows := map[string]row{}
	for line := range strings.Lines(string(text)) {
		var r row
		rig.Must(0, json.Unmarshal([]byte(line), &r))
		maps.DeleteFunc(r, func(name string, value any) bool { return value == nil || name == "version" || name == "cell_versions" })
		r["visited_at"] = rig.Must(time.Parse(time.RFC3339, r["visited_at"].(string)))
		key := fmt.Sprint(r["user_id"], " ", r["visited_at"])
		if rows[key] != nil {
			panic("two rows have the key " + key)
		}
		rows[key] = r
	}
	return rows
}

func difference(got, want map[string]row) error {
	all := maps.Clone(got)
	maps.Copy(all, want)
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if !maps.Equal(got[key], want[key]) {
			lines = append(lines, fmt.Sprintf("got  %v\nwant %v", got[key], want[key]))
		}
	}
	if len(lines) > 0 {
		return fmt.Errorf("%d of %d rows differ:\n%s", len(lines), len(all), strings.Join(lines[:min(len(lines), 5)], "\n"))
	}
	return nil
}

// checkOutdated requires each kind of row that a load must handle.
func checkOutdated(t *testing.T, old, current map[string]row) {
	var deleted, changed, same int
	for key, r := range old {
		switch {
		case current[key] == nil:
			deleted++
		case maps.Equal(r, current[key]):
			same++
		default:
			changed++
		}
	}
	t.Logf("since the export, %d rows were deleted, %d changed, and %d did not", deleted, changed, same)
	if min(deleted, changed, same) < 10 {
		t.Fatal("want at least 10 of each")
	}
}
