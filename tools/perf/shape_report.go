package perf

// The results of perf ingest with node processes, as JSON and as text.

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/table"
)

// shapeReport is the output of `perf ingest --shape ... --json`. Its field names are stable, and so
// are those of the figures.
type shapeReport struct {
	Shape      string        `json:"shape"`
	Events     int64         `json:"events,omitempty"`
	Days       int64         `json:"days,omitempty"`
	First      float64       `json:"first_seconds,omitempty"`
	Tables     int           `json:"tables,omitempty"`
	Rate       int64         `json:"rate,omitempty"`
	Tablets    int           `json:"tablets,omitempty"`
	Partitions int           `json:"partitions,omitempty"`
	Replicas   int           `json:"replicas"`
	TLS        bool          `json:"tls,omitempty"`
	Memory     string        `json:"memory"`
	Brokers    []string      `json:"brokers,omitempty"` // empty for the embedded broker
	Binaries   []*binaryRuns `json:"binaries"`
	Machine    machine       `json:"machine"`
}

// binaryRuns are the runs of one program.
type binaryRuns struct {
	Binary  string    `json:"binary"`
	Version string    `json:"version"`
	Median  figures   `json:"median"`
	Runs    []figures `json:"runs"`
}

// figures are the results of a run by name. Which ones it has depends on the shape.
type figures map[string]float64

// figureRows lists all figures, in the order of the text.
var figureRows = []struct {
	name, what, unit string
	digits           int
}{
	{"first_row_seconds", "first row readable", "s", 2},
	{"committed_seconds", "all rows readable", "s", 2},
	{"committed_per_second", "committed and readable", "events/s", 0},
	{"running_per_second", "  from the first row", "events/s", 0},
	{"first_per_second", "  in the first period", "events/s", 0},
	{"later_per_second", "  later", "events/s", 0},
	{"later_to_first", "  later to first", "", 2},
	{"seconds", "all rows flushed", "s", 2},
	{"events_per_second", "flushed on every replica", "events/s", 0},
	{"produced_per_second", "produced", "events/s", 0},
	{"cpu_us_per_event", "CPU", "us per event, all nodes", 2},
	{"healthy_seconds", "healthy after", "s", 1},
	{"idle_cores", "idle CPU", "cores, all nodes", 3},
	{"idle_cores_elsewhere", "idle CPU elsewhere", "cores, the rest of this machine", 3},
	{"freshness_mean_ms", "freshness, mean", "ms", 1},
	{"freshness_p99_ms", "freshness, p99", "ms, at most", 0},
	{"rss_bytes_max", "peak resident", "bytes, largest node", 0},
	{"compactions", "compactions", "finished, all nodes", 0},
	{"rows", "counted", "rows", 0},
}

func newShapeReport(o options) *shapeReport {
	r := &shapeReport{Shape: o.shape, Events: o.events, Tablets: o.tablets, Partitions: o.partitions, Replicas: o.replicas, TLS: o.tls,
		Memory: o.memory, Brokers: o.brokers, Machine: thisMachine(cmp.Or(o.dir, os.TempDir()))}
	switch o.shape {
	case shapeBackfill:
		r.Days = o.days
	case shapeSustained:
		r.First = o.first.Seconds()
	case shapeSteady:
		r.Rate, r.Events = o.rate, o.rate*o.freshness.Milliseconds()/1000
	case shapeTables:
		r.Tables, r.Rate, r.Events, r.Tablets, r.Partitions = o.tables, o.rate, 0, 0, 0
	}
	return r
}

// add records a run, and updates the medians.
func (b *binaryRuns) add(f figures) {
	b.Runs, b.Median = append(b.Runs, f), figures{}
	for name := range f {
		var all []float64
		for _, run := range b.Runs {
			if v, ok := run[name]; ok {
				all = append(all, v)
			}
		}
		slices.Sort(all)
		b.Median[name] = (all[(len(all)-1)/2] + all[len(all)/2]) / 2
	}
}

func (r *shapeReport) rounded() any {
	for _, b := range r.Binaries {
		for _, f := range append([]figures{b.Median}, b.Runs...) {
			for _, row := range figureRows {
				if v, ok := f[row.name]; ok {
					f[row.name] = round(v, row.digits)
				}
			}
		}
	}
	return r
}

// write prints a column of medians for each binary, with their ratios to the first.
func (r *shapeReport) write(w io.Writer) error {
	t, header, legend := newTable(), table.Row{""}, ""
	for i, b := range r.Binaries {
		header = append(header, fmt.Sprintf("binary %d", i+1))
		legend += fmt.Sprintf("binary %d: %s (%s), median of %d\n", i+1, b.Binary, b.Version, len(b.Runs))
	}
	t.AppendHeader(append(header, ""))
	alignRight(t, 2, len(header))
	for _, row := range figureRows {
		base, ok := r.Binaries[0].Median[row.name]
		if !ok {
			continue
		}
		cells := table.Row{row.what}
		for i, b := range r.Binaries {
			cell := ""
			if v, ok := b.Median[row.name]; ok {
				cell = humanize.Commaf(round(v, row.digits))
				if i > 0 && base > 0 {
					cell += fmt.Sprintf(" (%.2fx)", v/base)
				}
			}
			cells = append(cells, cell)
		}
		t.AppendRow(append(cells, row.unit))
	}
	_, err := fmt.Fprintf(w, "%s\n%s\n%s\n%s\n", strings.Join(r.facts(), ", "), strings.Join(r.Machine.facts(), ", "), legend, t.Render())
	return err
}

// facts describes the settings as text.
func (r *shapeReport) facts() []string {
	size := fmt.Sprintf("%s events, %d tablets, %d partitions", perSecond(float64(r.Events)), r.Tablets, r.Partitions)
	switch r.Shape {
	case shapeBackfill:
		size += fmt.Sprintf(", %d days", r.Days)
	case shapeSustained:
		size += fmt.Sprintf(", a first period of %g s", r.First)
	case shapeSteady:
		size += fmt.Sprintf(", %s events/s", perSecond(float64(r.Rate)))
	case shapeTables:
		size = fmt.Sprintf("%d tables, %s events/s", r.Tables, perSecond(float64(r.Rate)))
	}
	facts := []string{"shape " + r.Shape, size, replicas(r.Replicas), r.Memory + " a node", "fsync", "embedded broker"}
	if len(r.Brokers) > 0 {
		facts[len(facts)-1] = "Kafka at " + strings.Join(r.Brokers, ",")
	}
	if r.TLS {
		facts = append(facts, "TLS")
	}
	return facts
}
