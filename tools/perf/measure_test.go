package perf

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var realTime = flag.Bool("perf.measure", false, "run the tests that start node processes, and measure them in real time")

func skipUnlessMeasuring(t *testing.T) {
	t.Helper()
	if !*realTime {
		t.Skip("measures node processes in real time; make suite NAME=perf runs it")
	}
}

// perf runs a command on a real disk and returns its output. The command must leave its directory
// empty.
func perf(t *testing.T, args ...string) map[string]any {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "new")
	r := perfIn(t, dir, args...)
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("%s is still there: %v", dir, err)
	}
	return r
}

// perfIn runs a command with its data in dir.
func perfIn(t *testing.T, dir string, args ...string) map[string]any {
	t.Helper()
	var out bytes.Buffer
	c := Command()
	c.SetOut(&out)
	c.SetArgs(slices.Concat(args[:1], []string{"--memory", "128MiB"}, args[1:], []string{"--dir", dir, "--json"})) // the last flag wins
	if err := c.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	var r map[string]any
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatalf("%v of %s", err, out.String())
	}
	return r
}

// at looks up a value in nested objects.
func at(t *testing.T, r map[string]any, path string) any {
	t.Helper()
	var v any = r
	for _, name := range strings.Split(path, ".") {
		o, ok := v.(map[string]any)
		v = o[name]
		if !ok || v == nil {
			t.Errorf("%s: is not in %v", path, r)
			return nil
		}
	}
	return v
}

func above0(t *testing.T, r map[string]any, paths ...string) {
	t.Helper()
	for _, p := range paths {
		if v, ok := at(t, r, p).(float64); !ok || v <= 0 {
			t.Errorf("%s: got %v, want a number above 0", p, v)
		}
	}
}

func equal(t *testing.T, r map[string]any, want map[string]float64) {
	t.Helper()
	for p, v := range want {
		if got := at(t, r, p); got != v {
			t.Errorf("%s: got %v, want %v", p, got, v)
		}
	}
}

func ordered(t *testing.T, r map[string]any, path string) {
	t.Helper()
	above0(t, r, path+".p50", path+".p99")
	if p50, p99 := at(t, r, path+".p50").(float64), at(t, r, path+".p99").(float64); p50 > p99 {
		t.Errorf("%s: p50 %g is above p99 %g", path, p50, p99)
	}
}

// TestIngest runs a short benchmark and checks the report.
func TestIngest(t *testing.T) {
	skipUnlessMeasuring(t)
	for _, replicas := range []int{1, 3} {
		t.Run(fmt.Sprintf("replicas=%d", replicas), func(t *testing.T) {
			samples := filepath.Join(t.TempDir(), "samples")
			r := perf(t, "ingest", "--events", "20k", "--replicas", fmt.Sprint(replicas), "--tablets", "2", "--partitions", "4",
				"--freshness", "2300ms", "--rate", "1000", "--kills", "1", "--stored", "5000", "--upserts", "3k", "--rounds", "2",
				"--samples", samples)
			above0(t, r, "events_per_second", "committed_per_second", "seconds", "cpu_us_per_event", "allocated_bytes_per_event",
				"bytes_per_event", "machine.cores", "upserts.events_per_second", "upserts.to_inserts")
			ordered(t, r, "freshness_ms")
			ordered(t, r, "resume_ms")
			equal(t, r, map[string]float64{"events": 20_000, "replicas": float64(replicas), "tablets": 2, "partitions": 4, "stored": 5000,
				"rows": 5000 + 20_000 + 1000 + 2300, "upserts.events": 3000, "resume_ms.kills": 1})
			seen, err := readSamples(samples)
			if err != nil {
				t.Fatal(err)
			}
			if last := seen[len(seen)-1]; last.Phase != phaseFreshness || last.Events <= 0 || last.Files < 1 || last.WALBytes <= 0 {
				t.Errorf("got the sample %+v", last)
			}
		})
	}
}

// TestIngestSeries runs a timed benchmark for two table sizes.
func TestIngestSeries(t *testing.T) {
	skipUnlessMeasuring(t)
	r := perf(t, "ingest", "--tls", "--events", "5k", "--replicas", "1", "--tablets", "1,2", "--for", "200ms",
		"--freshness", "0", "--kills", "0")
	all, _ := r["series"].([]any)
	if len(all) != 2 {
		t.Fatalf("got %v", r)
	}
	for i, one := range all {
		o, _ := one.(map[string]any)
		equal(t, o, map[string]float64{"tablets": float64(i + 1), "events_before": 5000})
		above0(t, o, "events_per_second", "events")
	}
}

func TestScan(t *testing.T) {
	skipUnlessMeasuring(t)
	r := perf(t, "scan", "--events", "20k", "--replicas", "1", "--tablets", "2", "--for", "50ms")
	equal(t, r, map[string]float64{"rows": 20_000, "reads.count.rows": 20_000, "reads.columns.rows": 20_000,
		"reads.count_where.rows": at(t, r, "reads.columns_where.rows").(float64)})
	for _, k := range readings {
		above0(t, r, "reads."+k.name+".rows_per_second", "reads."+k.name+".rows_per_second_per_core", "reads."+k.name+".p99_ms")
	}
	above0(t, r, "points.reads", "points.p50_ms", "points.p99_ms", "points.cpu_us_per_read")
}

// TestRecover kills real processes.
func TestRecover(t *testing.T) {
	skipUnlessMeasuring(t)
	r := perf(t, "recover", "--memory", "4GiB", "--kills", "1", "--rate", "2k", "--restarts", "1")
	ordered(t, r, "resume_ms")
	ordered(t, r, "restart_ms")
	above0(t, r, "resume_ms.rows", "restart_ms.wal_bytes")
	equal(t, r, map[string]float64{"replicas": 3, "tablets": 16, "resume_ms.kills": 1, "resume_ms.rate": 2000, "restart_ms.restarts": 1,
		"restart_ms.unflushed_rows": 600_000})
}

func TestScanUnderLoad(t *testing.T) {
	skipUnlessMeasuring(t)
	r := perf(t, "scan", "--events", "20k", "--replicas", "1", "--for", "1s", "--rate", "1k")
	above0(t, r, "events_per_second", "points.reads")
}

func TestHeal(t *testing.T) {
	skipUnlessMeasuring(t)
	r := perf(t, "heal", "--stored", "20k", "--rate", "1k", "--for", "500ms")
	for _, period := range []string{"undisturbed", "rolling_restart", "refill"} {
		ordered(t, r, period+".freshness_ms")
	}
	above0(t, r, "rows", "refill_bytes", "refill_mb_per_second", "rolling_restart.events_per_second")
}

// TestUsageErrors checks that each invalid flag is reported as a usage error.
func TestUsageErrors(t *testing.T) {
	for args, want := range map[string]string{
		"ingest --replicas 2":                      "--replicas 2: want an odd number",
		"ingest --events 0":                        "--events 0: want at least 1",
		"ingest --events 2m":                       "want a number, such as 500000, 500k or 2M",
		"ingest --events 1,2":                      "want one number",
		"ingest --session text":                    `--session "text": want uuid or string`,
		"ingest --tablets 0":                       "--tablets 0: want 1 to 1024",
		"ingest --tablets 4,2000":                  "--tablets 2000: want 1 to 1024",
		"ingest --tablets 4,8 --samples f":         "--cpuprofile, --allocprofile and --samples need a single run",
		"ingest --rate -1":                         "want a number, such as",
		"ingest --memory lots":                     `--memory "lots": want a size`,
		"ingest --share 2":                         "--share 2: want more than 0 and at most 1",
		"ingest --rounds 5":                        "--rounds 5 needs --upserts",
		"ingest --upserts 5":                       "--upserts 5: want at most --stored, which is 0",
		"ingest --shape round":                     `--shape "round": want reference`,
		"ingest --days 5":                          "--days does not apply without --shape",
		"ingest --shape wide --days 5":             "--days does not apply to the shape wide",
		"ingest --brokers a:1 --kills 0":           "--kills does not apply to the shape reference",
		"ingest --shape tables --events 5":         "--events does not apply to the shape tables",
		"ingest --shape steady":                    "the shape steady needs a --rate",
		"ingest --shape wide --tablets 4,8":        "--tablets: a list does not apply",
		"ingest --shape tables --idle 0s":          "--idle 0s: want more than 0",
		"ingest --binary /nowhere/nyala":           "--binary: ",
		"ingest --runs 0":                          "--runs 0: want at least 1",
		"ingest more":                              `takes only flags, got "more"`,
		"scan --for 0s":                            "--for 0s: want more than 0",
		"recover --unflushed 4M --tablets 4":       "a tablet flushes at",
		"recover --unflushed 4M --memory 1GiB":     "a node flushes at",
		"recover --restarts 0":                     "--restarts 0: want at least 1",
		"heal --replicas 1":                        "want at least 3 replicas",
		"age --days 0":                             "--days 0: want 1 to 3600",
		"age --rows 0":                             "--rows 0: want 1 to 100M",
		"age --idle 0s":                            "--idle 0s: want 0 or more, and more than 0",
		"age --keep":                               "--keep needs --dir",
		"recovery":                                 `unknown command "recovery"`,
		"plot":                                     "want one file",
		"plot /nowhere/samples":                    "no such file",
		"ingest --events 1 --dir /dev/null/x":      "--dir",
		"ingest --events 1 --samples /nowhere/x":   "--samples",
		"ingest --events 900G --dir .":             "use another --dir, or fewer events or replicas",
		"recover --kills 0 --restarts 1 --tablets": "needs an argument",
	} {
		c := Command()
		c.SetArgs(strings.Fields(args))
		c.SilenceUsage, c.SilenceErrors = true, true
		if err := c.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}

func TestPlot(t *testing.T) {
	file := filepath.Join(t.TempDir(), "samples")
	var text strings.Builder
	for i := range 5 {
		fmt.Fprintf(&text, `{"phase":"ingest","second":%d,"events_per_second":%d,"fresh_p99_ms":77000,"rss_bytes":1048576}`+"\n", i+1,
			1000*i)
	}
	text.WriteString(`{"phase":"freshness","second":1,"fresh_p99_ms":123}` + "\n")
	if err := os.WriteFile(file, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	samples, err := readSamples(file)
	if err != nil {
		t.Fatal(err)
	}
	times, marks := timeline(samples)
	if fmt.Sprint(times) != "[1 2 3 4 5 6]" || len(marks) != 1 || marks[0] != (mark{"freshness", 5}) {
		t.Errorf("got %v and %v", times, marks)
	}
	picture := plot(samples)
	if strings.Contains(picture, "NaN") || strings.Count(picture, "<polyline") != len(panels) ||
		strings.Count(picture, "freshness from here") != len(panels) {
		t.Errorf("got %s", picture)
	}
	if strings.Contains(picture, ">10000<") || strings.Contains(picture, ">50000<") || !strings.Contains(picture, ">150<") {
		t.Errorf("how long events waited in the topic is taken for freshness: %s", picture)
	}
	if early := plot(samples[3:]); !strings.Contains(early, `text-anchor="end" fill="#c33"`) ||
		!strings.Contains(plot(append(samples[4:], second{Phase: phaseFreshness, Second: 9})), `text-anchor="start" fill="#c33"`) {
		t.Error("a mark's label is not on the side with more space")
	}
	for _, bad := range []string{"", "{", `{"tablets":4}`} {
		if err := os.WriteFile(file, []byte(bad), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := readSamples(file); err == nil {
			t.Errorf("%q was taken for samples", bad)
		}
	}
}

func TestNiceStep(t *testing.T) {
	for v, want := range map[float64]float64{0.7: 1, 1: 1, 1.1: 2, 3: 5, 6: 10, 120: 200, 0.03: 0.05} {
		if got := niceStep(v); got < want*0.999 || got > want*1.001 {
			t.Errorf("%g: got %g, want %g", v, got, want)
		}
	}
}

func TestCounts(t *testing.T) {
	for text, want := range map[string]int64{"5": 5, "500k": 500_000, "2M": 2_000_000, "0.5M": 500_000, "1G": 1e9, "0": 0} {
		if got, err := parseCount(text); err != nil || got != want {
			t.Errorf("%s: got %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "M", "-1", "1.5", "1e30", "two", "NaN", "Inf"} {
		if got, err := parseCount(text); err == nil {
			t.Errorf("%q: got %d", text, got)
		}
	}
	for n, want := range map[int64]string{5: "5", 1500: "1500", 2000: "2k", 3_000_000: "3M", 0: "0"} {
		if got := countText(n); got != want {
			t.Errorf("%d: got %s", n, got)
		}
	}
}

func TestKeySample(t *testing.T) {
	const want, of = 100, 10_000
	s := newKeySample(want, of)
	for i := range int64(of + 500) { // later keys are ignored
		s.add(eventKey{id: i})
	}
	late := 0
	for _, k := range s.keys {
		if k.id >= of {
			t.Errorf("key %d was not to be seen", k.id)
		}
		if k.id >= of/2 {
			late++
		}
	}
	if len(s.keys) != want || late < want/4 || late > want*3/4 {
		t.Errorf("%d keys, %d of the second half", len(s.keys), late)
	}
	if s.shuffle(want+1) == nil {
		t.Error("more keys than are known were promised")
	}
}
