//go:build external

package engines

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/connector/api"
)

const sleepingConfig = `
tables:
  - name: events
    columns: [{name: id, type: int64}, {name: version, type: int64}]
    primary_key: [id]
    hash: {columns: [id], buckets: 1}
  - name: times
    columns: [{name: t, type: timestamp}, {name: id, type: int64}]
    primary_key: [t, id]
    range: {column: t, every: 12h, past: 100000d}
  - name: dates
    columns: [{name: t, type: date}, {name: id, type: int64}]
    primary_key: [t, id]
    range: {column: t, every: 1d, past: 100000d}
`

const day = 24 * time.Hour

func TestEnginesReadSleepingRanges(t *testing.T) {
	readSleeping(t, "requirements.txt", "duckdb", "pyiceberg", "polars", "clickhouse")
}

func TestSparkReadsSleepingRanges(t *testing.T) {
	fetchSpark(t)
	readSleeping(t, "requirements-spark.txt", "spark")
}

func TestTrinoReadsSleepingRanges(t *testing.T) {
	startTrino(t)
	readSleeping(t, "requirements-trino.txt", "trino")
}

// sleeping has two tables with so many ranges around 1970 that the first sleep after a minute.
type sleeping struct {
	*cluster
	rows    map[string]map[int]time.Time // by table and id
	fetched sync.Map                     // the paths of the stable manifests that engines have requested
}

var stableManifest = regexp.MustCompile(`/\d+-0-\d+-\w+\.avro$`)

func readSleeping(t *testing.T, requirements string, names ...string) {
	s := &sleeping{cluster: startSingleReplicas(t, sleepingConfig), rows: map[string]map[int]time.Time{"times": {}, "dates": {}}}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if stableManifest.MatchString(r.URL.Path) {
			s.fetched.Store(r.URL.Path, true)
		}
		s.balance(w, r)
	}))
	defer proxy.Close()
	s.fill("times", day/2, time.Microsecond)
	s.fill("dates", day, day)
	var engines []*engine
	for _, name := range names {
		engines = append(engines, startEngine(t, requirements, name, proxy.Listener.Addr().String()))
	}
	s.checkLaterDeletes(engines)
	for table := range s.rows {
		s.awaitAsleep(table, 140)
		for _, e := range engines {
			s.checkPruning(e, table)
		}
	}
	s.change("times", "upsert", map[int]time.Time{9999: time.Unix(5, 0)}) // both wake a range
	s.change("times", "delete", map[int]time.Time{-3: s.rows["times"][-3]})
	time.Sleep(2 * time.Second)
	for _, e := range engines {
		s.expectBetween(e, "times", time.Unix(0, 0).Add(-2*day), time.Unix(0, 0).Add(2*day))
	}
}

// fill writes a row at each end of each range, and a third one that it deletes.
func (s *sleeping) fill(table string, every, unit time.Duration) {
	for first := -20; first < 300; first += 40 {
		all, dead := map[int]time.Time{}, map[int]time.Time{}
		for i := first; i < first+40; i++ {
			low := time.Unix(0, 0).Add(time.Duration(i) * every)
			all[3*i], all[3*i+1], all[3*i+2], dead[3*i+1] = low, low, low.Add(every-unit), low
		}
		s.change(table, "upsert", all)
		s.change(table, "delete", dead)
	}
}

func (s *sleeping) change(table, op string, rows map[int]time.Time) {
	layout := map[string]string{"times": time.RFC3339Nano, "dates": time.DateOnly}[table]
	var body []byte
	for id, at := range rows {
		body = fmt.Appendf(body, `{"t":%q,"id":%d}`+"\n", at.UTC().Format(layout), id)
		s.rows[table][id] = at
		if op == "delete" {
			delete(s.rows[table], id)
		}
	}
	s.writeRows(table, op, body)
}

// checkPruning compares the rows at the edges of ranges, days and groups, and counts manifests.
func (s *sleeping) checkPruning(e *engine, table string) {
	epoch, unit := time.Unix(0, 0), map[string]time.Duration{"times": time.Microsecond, "dates": day}[table]
	fetched := func() (n int) {
		for range s.fetched.Range {
			n++
		}
		return n
	}
	s.fetched.Clear()
	s.expectBetween(e, table, epoch.Add(-5*day), epoch.Add(-4*day))
	few := fetched()
	s.expectBetween(e, table, epoch.Add(-1000*day), epoch.Add(1000*day))
	s.t.Logf("%s, %s: read %d of %d stable manifests", e.name, table, few, fetched())
	if skips := e.name != "duckdb" && e.name != "clickhouse"; few == 0 || skips && few == fetched() {
		s.t.Errorf("%s, %s: no manifest was skipped", e.name, table)
	}
	for _, days := range []time.Duration{-1, 0, 1, 64, 128} {
		edge := epoch.Add(days * day)
		s.expectBetween(e, table, edge, edge)
		s.expectBetween(e, table, edge.Add(-unit), edge.Add(-unit))
	}
	if e.name != "pyiceberg" && e.name != "polars" {
		s.expectValue(e, table, "select count(*) from TABLE", len(s.rows[table]))
	}
	if e.name == "duckdb" {
		s.expectValue(e, table, "select count(*) from TABLE where t > '-infinity' and t < 'infinity'", len(s.rows[table]))
	}
}

func (s *sleeping) expectValue(e *engine, table, sql string, want int) {
	if got, err := e.query(request{Table: table, SQL: sql}); !slices.Equal(got, []string{fmt.Sprint(want)}) {
		s.t.Errorf("%s, %s: %s: got %v, want %d: %v", e.name, table, sql, got, want, err)
	}
}

func (s *sleeping) expectBetween(e *engine, table string, first, last time.Time) {
	var want []string
	for id, at := range s.rows[table] {
		if !at.Before(first) && !at.After(last) {
			want = append(want, fmt.Sprint(id))
		}
	}
	slices.Sort(want)
	where := fmt.Sprintf("t >= %s and t <= %s", timeLiteral(e.name, table, first), timeLiteral(e.name, table, last))
	if got, err := e.query(request{Table: table, Where: where, Paths: []string{"id"}}); !slices.Equal(got, want) || want == nil {
		s.t.Errorf("%s, %s where %s: got %.80s, want %.80s: %v", e.name, table, where, fmt.Sprint(got), fmt.Sprint(want), err)
	}
}

// timeLiteral writes a time in a zone in which UTC's midnight is on the day before.
func timeLiteral(engine, table string, at time.Time) string {
	local := at.In(time.FixedZone("", -9*3600-1800))
	text := local.Format("'2006-01-02T15:04:05.000000-07:00'")
	switch {
	case table == "dates" && engine == "trino":
		return at.UTC().Format("date '2006-01-02'")
	case table == "dates":
		return at.UTC().Format("'2006-01-02'")
	case engine == "trino":
		return "timestamp " + strings.Replace(text, "T", " ", 1)
	case engine == "clickhouse":
		return fmt.Sprintf("fromUnixTimestamp64Micro(toInt64(%d), 'Pacific/Marquesas')", at.UnixMicro())
	case engine == "polars":
		return at.UTC().Format("'2006-01-02 15:04:05.000000'")
	}
	return text
}

// checkLaterDeletes reads a data file that has two delete files with interleaved positions.
func (s *sleeping) checkLaterDeletes(engines []*engine) {
	const rows = 40_000
	s.writeVersions(0, rows, 1, 0)
	s.tablets("flush", "events")
	s.writeVersions(0, rows, 2, 1)
	s.tablets("flush", "events")
	s.writeVersions(1, rows, 1000, 2)
	time.Sleep(2 * time.Second)
	if now, err := s.load("events"); now.summary["total-delete-files"] != "2" {
		s.t.Fatalf("got %v, want two delete files: %v", now.summary, err)
	}
	for _, e := range engines {
		got, err := e.query(request{Table: "events", Paths: []string{"id"}})
		if len(got) != rows || len(slices.Compact(got)) != rows {
			s.t.Errorf("%s: got %d rows, want %d distinct ones: %v", e.name, len(got), rows, err)
		}
	}
}

// writeVersions upserts every step-th id of [first, end) into the table events.
func (c *cluster) writeVersions(first, end, step, version int) {
	var body []byte
	for id := first; id < end; id += step {
		body = fmt.Appendf(body, `{"id":%d,"version":%d}`+"\n", id, version)
		if len(body) > 2<<20 || id+step >= end {
			c.writeRows("events", "upsert", body)
			body = nil
		}
	}
}

func (c *cluster) writeRows(table, op string, ndjson []byte) {
	url := fmt.Sprintf("http://%s/api/v1/tables/%s/rows?op=%s&source=test&sequence=%d", c.Nodes[0].HTTP, table, op, time.Now().UnixMicro())
	within(3*time.Minute).Await(c.t, "the write", func() error {
		res, err := http.Post(url, "application/x-ndjson", bytes.NewReader(ndjson))
		if err != nil {
			return err
		}
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		if res.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", url, text)
		}
		if res.StatusCode == http.StatusBadRequest {
			c.t.Fatal(err)
		}
		return err
	})
}

// awaitAsleep waits until at least so many tablets of a table sleep.
func (c *cluster) awaitAsleep(table string, want int) {
	within(20*time.Minute).Await(c.t, "sleeping tablets", func() error {
		time.Sleep(3 * time.Second)
		var status api.Status
		client := api.Client{Server: c.Nodes[0].HTTP, HTTP: http.DefaultClient}
		err := client.Get(c.t.Context(), "/api/v1/status", nil, &status)
		if got := len(slices.DeleteFunc(status.Tablets, func(t api.Tablet) bool { return t.Table != table || !t.Asleep })); got < want {
			return fmt.Errorf("table %s: %d tablets sleep, want %d: %v", table, got, want, err)
		}
		return nil
	})
}
