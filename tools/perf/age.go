package perf

// The perf age command, which fills a table with a year of daily ranges and measures it while idle.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/internal/wait"
)

// aging is one run of perf age.
type aging struct {
	*run
	year   year
	report *ageReport
}

// age fills a table, or reuses the one kept in --dir, and measures it. given reports whether the
// user set a flag.
func age(ctx context.Context, o options, given func(flag string) bool, p *progress) (r result, err error) {
	defer p.end()
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("perf: cannot locate this executable, which is needed to run the nodes: %w", err)
	}
	a := &aging{run: &run{options: o, progress: p}, year: untilYesterday(time.Now(), o.days, o.rows)}
	filled, remove, err := a.openTable(given)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, remove()) }()
	a.report = &ageReport{Days: a.year.Days, Events: a.year.Days * a.year.Rows, Replicas: a.options.replicas, Memory: o.memory,
		Machine: thisMachine(a.dir)}
	if !filled {
		a.options.stored = a.report.Events
		if err := a.checkFreeSpace(); err != nil {
			return nil, err
		}
		a.options.stored = 0 // the broker does not need to remember keys
		if err := a.withCluster(ctx, program, a.fillYear); err != nil {
			return nil, err
		}
	}
	// The broker's records were lost when it exited, so the measured nodes have no connectors.
	a.options.partitions = 0
	if err := a.withCluster(ctx, program, a.measureAge); err != nil {
		return nil, err
	}
	a.report.Machine.LoadEnd = loadAverage()
	return a.report, nil
}

// fillYear produces the days in order. Each is committed before the next one starts.
func (a *aging) fillYear(m *run, ctx context.Context) error {
	if err := m.release(); err != nil {
		return err
	}
	for day := range a.year.Days {
		m.progress.begin("filling days", a.year.Days, "days")
		m.progress.at(day)
		response, err := m.broker.call(request{Year: &a.year, Day: day}, nil)
		m.produced += response.Done
		if err != nil {
			return err
		}
		if err := m.cluster.awaitCommitted(ctx, m.produced, func(int64) {}); err != nil {
			return fmt.Errorf("%w, on day %d of %d", err, day+1, a.year.Days)
		}
	}
	if err := a.flushTablets(ctx); err != nil {
		return err
	}
	if err := a.awaitCheckpoints(ctx); err != nil {
		return err
	}
	if err := a.markFilled(); err != nil {
		return err
	}
	return m.cluster.stop()
}

// flushTablets flushes each tablet through its leader. Sleeping tablets are already flushed.
func (a *aging) flushTablets(ctx context.Context) error {
	a.progress.begin("writing files", 0, "")
	flushed := map[string]bool{}
	return a.cluster.awaitStatus(ctx, healthLimit, "rows are still in memory", func(ctx context.Context, s api.Status) (last error) {
		for _, t := range s.Tablets {
			if t.Table != events || t.Asleep || flushed[t.ID] {
				continue
			}
			res, err := a.cluster.alive().Do(ctx, http.MethodPost, "/api/v1/tablets/"+t.ID+"/flush", nil, nil)
			if err != nil {
				last = err // it may have just gone to sleep
				continue
			}
			res.Body.Close()
			flushed[t.ID] = true
		}
		return last
	})
}

// awaitCheckpoints waits until the checkpoints cover all events, because a tablet does not sleep
// before then.
func (a *aging) awaitCheckpoints(ctx context.Context) error {
	a.progress.begin("waiting for checkpoints", 0, "")
	return a.cluster.awaitStatus(ctx, healthLimit, "the checkpoints still lag", func(_ context.Context, s api.Status) error {
		var passed int64
		for _, k := range s.Connectors {
			for _, p := range k.Partitions {
				passed += p.Checkpoint
			}
		}
		if passed < a.produced {
			return fmt.Errorf("they cover %d of %d events", passed, a.produced)
		}
		return nil
	})
}

// measureAge waits until old tablets sleep, restarts the nodes, and measures.
func (a *aging) measureAge(m *run, ctx context.Context) error {
	if a.options.sleepTimeout > 0 {
		if err := a.awaitAsleep(ctx, time.Now); err != nil {
			return err
		}
	}
	m.progress.begin("starting nodes", 0, "")
	if err := m.cluster.stop(); err != nil {
		return err
	}
	began := time.Now()
	if err := m.cluster.startAll(); err != nil {
		return err
	}
	ready := func(ctx context.Context) error { return m.cluster.processes.Ready(ctx, *m.cluster.alive()) }
	if err := m.cluster.await(ctx, restartLimit, "not all nodes are ready", ready); err != nil {
		return err
	}
	a.report.ReadySeconds = time.Since(began).Seconds()
	if err := m.cluster.awaitHealthy(ctx, 0); err != nil {
		return err
	}
	if err := a.measureIdle(ctx); err != nil {
		return err
	}
	if err := a.measureCounts(ctx); err != nil {
		return err
	}
	return a.measureNodes(ctx)
}

// awaitAsleep waits until the tablets of old days sleep and no tablet's compactions are behind. A
// day is old once a full day has passed since its end.
func (a *aging) awaitAsleep(ctx context.Context, now func() time.Time) error {
	limit := a.options.sleepTimeout
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	high := map[string]int64{} // upper bound of each tablet's range
	var table api.TableDetail
	if err := a.cluster.alive().Get(ctx, "/api/v1/tables/"+events, nil, &table); err != nil {
		return err
	}
	for _, p := range table.Partitions {
		for _, id := range p.Tablets {
			high[id] = p.High
		}
	}
	began := false
	return a.cluster.awaitStatus(ctx, limit, "the table has not settled", func(_ context.Context, s api.Status) error {
		old := 0
		var awake, behind []string
		for _, t := range s.Tablets {
			isOld := t.Table == events && high[t.ID] > 0 && high[t.ID]+dayMicros <= now().UnixMicro()
			if isOld {
				old++
			}
			if isOld && !t.Asleep {
				awake = append(awake, t.ID)
			}
			if slices.ContainsFunc(t.Replicas, func(r api.Replica) bool { return r.MergesBehind != "" }) {
				behind = append(behind, t.ID)
			}
		}
		if !began {
			began = true
			a.progress.begin("waiting until old tablets sleep", int64(old), "tablets")
		}
		a.progress.at(int64(old - len(awake)))
		if len(awake)+len(behind) == 0 {
			return nil
		}
		why := fmt.Sprintf("%d of %d tablets of old days are awake%s", len(awake), old, someOf(awake))
		if len(behind) > 0 {
			why += fmt.Sprintf(", and compactions are behind in %d%s", len(behind), someOf(behind))
		}
		return fmt.Errorf("%s; a tablet sleeps 10 minutes after its last row, or an hour if many of its rows are dead: "+
			"pass a longer --settle, or --settle 0 to measure immediately", why)
	})
}

// someOf lists the first few tablets.
func someOf(tablets []string) string {
	if len(tablets) == 0 {
		return ""
	}
	return " (such as " + strings.Join(tablets[:min(len(tablets), reasonsMax)], ", ") + ")"
}

// measureIdle measures the CPU time of all nodes while they receive no requests.
func (a *aging) measureIdle(ctx context.Context) error {
	a.progress.begin("idle nodes", 0, "")
	cpu := func() (sum time.Duration) {
		for _, n := range a.cluster.nodes {
			sum += processCPU(n.PID())
		}
		return sum
	}
	began, before := time.Now(), cpu()
	if !wait.Sleep(ctx, a.options.idle) {
		return context.Cause(ctx)
	}
	a.report.IdleSeconds = time.Since(began).Seconds()
	a.report.IdleCores = (cpu() - before).Seconds() / a.report.IdleSeconds
	return a.cluster.failed()
}

// countReads is the number of times that each count is repeated.
const countReads = 9

// measureCounts counts single days across the table and then all rows, and checks the results. The
// days come first, before anything has opened their files.
func (a *aging) measureCounts(ctx context.Context) error {
	a.progress.begin("counting rows", 0, "")
	var ofDay, ofAll distribution
	for i := range int64(countReads) {
		day := i * a.year.Days / countReads
		from := a.year.Begin + day*dayMicros
		took, _, err := a.timeCount(ctx, fmt.Sprintf("day %d", day+1), a.year.rowsOf(day), fmt.Sprintf("event_time >= %d", from),
			fmt.Sprintf("event_time < %d", from+dayMicros))
		if err != nil {
			return err
		}
		ofDay.add(took, 1)
	}
	want := a.year.allRows()
	for range countReads {
		took, rows, err := a.timeCount(ctx, "all days", want)
		if err != nil {
			return err
		}
		a.report.Rows = rows
		ofAll.add(took, 1)
	}
	a.report.CountDay, a.report.CountAll = ofDay.quantile(0.5), ofAll.quantile(0.5)
	return nil
}

// timeCount counts rows, and returns the elapsed time in milliseconds.
func (a *aging) timeCount(ctx context.Context, what string, want int64, where ...string) (took float64, rows int64, err error) {
	q := url.Values{"count": {"true"}, "where": where}
	began := time.Now()
	if err := a.cluster.alive().Get(ctx, rowsPath, q, &rows); err != nil {
		return 0, 0, fmt.Errorf("perf: age: count of %s: %w", what, err)
	}
	took = float64(time.Since(began).Microseconds()) / 1000
	if rows != want {
		return 0, 0, fmt.Errorf("perf: age: count of %s: got %d rows, want %d: the figures are not valid", what, rows, want)
	}
	return took, rows, nil
}

// measureNodes adds each node's memory and disk usage to the report.
func (a *aging) measureNodes(ctx context.Context) error {
	s, err := a.cluster.status(ctx)
	if err != nil {
		return err
	}
	asleep := map[string]bool{}
	for _, t := range s.Tablets {
		asleep[t.ID] = t.Asleep
		if t.Table == events {
			a.report.Tablets++
		}
	}
	awake := map[string]int{}
	for _, n := range s.Nodes {
		awake[n.ID] = n.Replicas
	}
	for _, n := range a.cluster.nodes {
		out := agedNode{ID: n.ID, Awake: awake[n.ID], FileBytes: sizeOf(filepath.Join(n.Data, "tablets")).bytes,
			WALBytes: sizeOf(filepath.Join(n.Data, "wal")).bytes}
		out.RSS, out.RSSMax = launch.Resident(n.PID())
		for tablet, rowsets := range rowSetsOf(n.Data) {
			out.RowSets += rowsets
			most := &a.report.RowSetsAwake
			if asleep[tablet] {
				most = &a.report.RowSetsAsleep
			}
			*most = max(*most, rowsets)
		}
		a.report.Nodes = append(a.report.Nodes, out)
	}
	return nil
}

// rowSetsOf counts the DiskRowSets of each tablet in a node's directory. Their names are numeric,
// unlike the output of a running compaction.
func rowSetsOf(dir string) map[string]int {
	files, _ := filepath.Glob(filepath.Join(dir, "tablets", "*", "[0-9]*.parquet")) // the pattern is valid
	rowsets := map[string]int{}
	for _, f := range files {
		rowsets[filepath.Base(filepath.Dir(f))]++
	}
	return rowsets
}
