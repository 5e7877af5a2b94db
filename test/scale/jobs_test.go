//go:build external

package scale

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

const (
	jobTimeout = 2 * time.Hour
	feedRate   = 10_000 // records a second during a job
	feedPause  = 200 * time.Millisecond
)

// jobs runs long jobs in turn on one table. Its methods return their errors, so that a failed job
// does not hide the others.
type jobs struct {
	*run
	rows   *members
	loaded time.Time // after the initial rows, and before all others
	cost   string    // of the current job; set by measure
}

func testJobs(t *testing.T) {
	rows := &members{initial: scaled(*rowsFlag)}
	j := &jobs{rows: rows, run: begin(t, setup{name: "jobs", binary: currentBinary(t), replicas: 1, memoryMiB: 512,
		table: membersTable(4), workload: rows})}
	j.ingest(rows.initial)
	j.topic.keep.Store(true) // for the restored connector and the verification
	wait.Sleep(t.Context(), 2*time.Second)
	j.loaded = time.Now().Truncate(time.Second)
	var summary []string
	for _, job := range []struct {
		name string
		do   func() error
	}{
		{"backup", j.backup}, {"restore", j.restore}, {"export", j.export}, {"verify --since", j.verify}, {"purge", j.purge},
		{"rebuild", j.rebuild},
	} {
		j.cost = "not run"
		if !j.Nodes[0].Running() {
			j.Start(j.t, j.Nodes...)
		}
		err, result := j.awaitIngestion(), "exact"
		if err == nil {
			err = job.do()
		}
		if err != nil {
			result = "FAILED"
			j.check(false, "%s: %v", job.name, err)
		}
		summary = append(summary, fmt.Sprintf("%-14s %-6s %s", job.name, result, j.cost))
	}
	j.logf("jobs on %d rows:\n%s", rows.initial, strings.Join(summary, "\n"))
	j.eventually("the table has its rows", j.hasExpectedCount)
	j.checkGets(200)
	j.checkEnd()
}

// backup leaves its output to restore, which compares the rows.
func (j *jobs) backup() error {
	if err := j.measure(nil, "backup", "create", "--to", j.file("backup")); err != nil {
		return err
	}
	_, err := j.nyala(nil, "backup", "verify", "--from", j.file("backup"))
	return err
}

func (j *jobs) restore() (err error) {
	defer func() { err = errors.Join(err, os.RemoveAll(j.file("backup")), j.dropCopies()) }()
	if err := j.measure(nil, "restore", "--from", j.file("backup"), "--table", "t", "--as", "restored", "--yes"); err != nil {
		return err
	}
	if _, err := j.nyala(nil, "connector", "resume", "c-restored"); err != nil {
		return err
	}
	return j.compare("restored")
}

func (j *jobs) export() (err error) {
	defer func() { err = errors.Join(err, os.RemoveAll(j.file("export"))) }()
	before := j.topic.sent
	if err := j.measure(nil, "export", "t", "--to", j.file("export")); err != nil {
		return err
	}
	seen := j.rows.newCensus()
	if err := filepath.WalkDir(j.file("export"), seen.addParquet); err != nil {
		return err
	}
	return seen.hasAllBelow(before)
}

func (j *jobs) verify() error {
	var v api.Verification
	least := j.topic.sent - j.rows.initial
	if err := j.measure(&v, "verify", "t", "--since", j.loaded.UTC().Format(time.RFC3339), "--json"); err != nil {
		return err
	}
	if most := j.topic.sent - j.rows.initial; !v.Exact || v.NotCheckable > 0 || min(v.Records, v.Rows) < least || v.Records > most {
		return fmt.Errorf("got %+v, want %d to %d exact records", v, least, most)
	}
	return nil
}

func (j *jobs) purge() error {
	if found, err := filesWith(j.Nodes[0].Data, erasedName); len(found) == 0 {
		return errors.Join(errors.New("the search does not find the name before the purge"), err)
	}
	var purged, left api.Deletion
	args := []string{"delete", "t", "--where", "name = '" + erasedName + "'", "--purge", "--json"}
	failed := j.measure(&purged, append(args, "--yes")...)
	_, err := j.nyala(&left, append(args, "--dry-run")...)
	j.rows.purged = err == nil && left.Rows == 0
	if err := errors.Join(failed, err); err != nil {
		return err
	}
	found, err := filesWith(j.Nodes[0].Data, erasedName)
	if err != nil || purged.Rows != erasedRows || left.Tablets > 0 || len(found) > 0 {
		return errors.Join(fmt.Errorf("%d of %d rows were purged; %d tablets and the files %q still have some", purged.Rows, erasedRows,
			left.Tablets, found), err)
	}
	return j.compare("t")
}

func (j *jobs) rebuild() (err error) {
	const buckets = 6
	defer func() { err = errors.Join(err, j.dropCopies()) }()
	if err := os.WriteFile(j.file("table.yaml"), []byte("tables: [{name: t, "+membersTable(buckets)+"}]\n"), 0o644); err != nil {
		return err
	}
	if err := j.measure(nil, "apply", j.file("table.yaml"), "--add", "--rebuild", "--yes", "--timeout", jobTimeout.String()); err != nil {
		return err
	}
	var table api.TableDetail
	if err := j.query("tables/t", &table); err != nil || table.Buckets != buckets {
		return errors.Join(fmt.Errorf("got %d buckets, want %d", table.Buckets, buckets), err)
	}
	return j.compare("t")
}

// measure runs a job's command while records arrive, checks the memory, and sets j.cost.
func (j *jobs) measure(out any, args ...string) error {
	pid, before := j.Nodes[0].PID(), j.sample()
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0); err != nil {
		j.logf("the peak includes earlier work, because it cannot be reset: %v", err)
	}
	feeding, stop := context.WithCancel(j.t.Context())
	fed, began := make(chan error), time.Now()
	go func() { fed <- j.feed(feeding) }()
	command, err := j.nyala(out, args...)
	took, after := time.Since(began), j.sample()
	stop()
	err = errors.Join(err, <-fed)
	_, peak := launch.Resident(pid)
	j.cost = fmt.Sprintf("%6.1f s; node: %6.1f CPU s, peak %3d MiB; command: %5.1f CPU s, peak %3d MiB; %d of %d new records stored",
		took.Seconds(), after.cpuSeconds-before.cpuSeconds, peak/mib, command.cpu.Seconds(), command.peakBytes/mib,
		after.records-before.records, j.topic.sent-before.records)
	j.logf("%s: %s", args[0], j.cost)
	j.atMost("peak resident MiB of the node", float64(peak)/mib, 1.1*float64(j.memoryMiB))
	j.check(command.peakBytes <= int64(j.memoryMiB)*mib, "the command needs no more memory than the node has")
	return err
}

// feed produces records until ctx is done. It does not interrupt a batch, whose fate would be unknown.
func (j *jobs) feed(ctx context.Context) (err error) {
	for more := true; more; more = err == nil && wait.Sleep(ctx, feedPause) {
		err = j.topic.send(j.t.Context(), j.rows, int64(feedRate*feedPause/time.Second)/partitions)
	}
	return err
}

// nyala runs a command once. Unless out is nil, it decodes the last JSON value of the output.
func (r *run) nyala(out any, args ...string) (usage, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), jobTimeout)
	defer cancel()
	cmd := rig.CLI{Binary: r.Binary, Env: []string{}, Server: r.Any().HTTP}.Command(ctx, args...)
	cmd.Stderr = io.MultiWriter(os.Stderr, r.report)
	text, used, err := output(cmd)
	for values := json.NewDecoder(bytes.NewReader(text)); err == nil && out != nil && values.More(); {
		err = values.Decode(out)
	}
	if err != nil {
		return used, fmt.Errorf("nyala %s: %w: %.2000s", strings.Join(args, " "), err, text)
	}
	return used, nil
}

// usage is what a command has consumed.
type usage struct {
	cpu       time.Duration
	peakBytes int64
}

// output runs a command. It polls the peak memory, because the one in rusage includes the parent's.
func output(cmd *exec.Cmd) (_ []byte, used usage, _ error) {
	var text bytes.Buffer
	cmd.Stdout = &text
	if err := cmd.Start(); err != nil {
		return nil, used, err
	}
	pid, ended := cmd.Process.Pid, make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			used.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			return text.Bytes(), used, err
		case <-time.After(50 * time.Millisecond):
			_, peak := launch.Resident(pid)
			used.peakBytes = max(used.peakBytes, peak)
		}
	}
}

// until is like await, but the test continues if the node has ended.
func (j *jobs) until(condition func() error) error {
	w := rig.Wait{Timeout: timeout, Every: pollInterval, Abort: j.Exited}
	return w.Until(j.t.Context(), func(context.Context) error { return condition() })
}

// awaitIngestion waits until all connectors have stored all records.
func (j *jobs) awaitIngestion() error {
	return j.until(func() error {
		offsets, err := j.offsets()
		for _, o := range offsets {
			if want := j.topic.sent / partitions; o.Watermark < want {
				return fmt.Errorf("got %+v, want the offset %d", o, want)
			}
		}
		return err
	})
}

// compare checks that a table has exactly the rows of all records.
func (j *jobs) compare(table string) error {
	if err := j.awaitIngestion(); err != nil {
		return err
	}
	seen := j.rows.newCensus()
	if err := j.eachBatch(table, seen.addBatch); err != nil {
		return err
	}
	return seen.hasAllBelow(j.topic.sent)
}

// dropCopies drops the tables of a restore or a rebuild, and waits until their files are deleted.
func (j *jobs) dropCopies() error {
	s, err := j.status()
	for _, table := range s.Tables {
		if err == nil && table.Name != "t" && !strings.HasPrefix(table.Name, "nyala.") {
			_, err = j.nyala(nil, "table", "drop", table.Name, "--yes")
		}
	}
	if err != nil {
		return err
	}
	return j.until(func() error {
		s, err := j.status()
		if dirs, _ := filepath.Glob(filepath.Join(j.Nodes[0].Data, "tablets", "*")); err == nil && len(dirs) > len(s.Tablets) {
			return fmt.Errorf("%d tablets have the directories %q", len(s.Tablets), dirs)
		}
		return err
	})
}
