package status

// Status and metrics of tablet files.

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/api"
)

var (
	descRowSets      = Describe("rowsets", "Parquet files of the tablets on this node.", "table")
	descHeight       = Describe("rowset_height", "Maximum number of a tablet's files that a lookup of one key may have to search.", "table")
	descDeadBytes    = Describe("reclaimable_bytes", "Estimated bytes of dead rows in files, which compaction reclaims.", "table")
	descWrittenAgain = Describe("compaction_written_bytes_total", "Bytes of files written by compaction.")
	descScrubAge     = Describe("scrub_age_seconds", "Time since this node last finished verifying all its files. NaN before that.")
)

// ObserveCompaction records a compaction.
func (m *Metrics) ObserveCompaction(took time.Duration) { m.compaction.Observe(took.Seconds()) }

// collectFiles reports the files of each table on this node.
func (c *collector) collectFiles(ch chan<- prometheus.Metric, gauge func(*prometheus.Desc, float64, ...string), l api.Local) {
	type sum struct {
		files, height int
		dead          int64
	}
	tables, view := map[string]*sum{}, c.node.catalog.Snapshot()
	for _, running := range c.node.Replicas.All() {
		table, r := running.Tablet.Spec().Table, l.Replicas[TabletID(running.ID)]
		if t, ok := view.Tablet(running.ID); ok { // the table may have been renamed
			of, _ := view.TableByID(t.Table)
			table = of.Name
		}
		s := tables[table]
		if s == nil {
			s = &sum{}
			tables[table] = s
		}
		s.files += r.DiskRowSets
		s.height = max(s.height, r.Height)
		s.dead += r.DeadBytes
	}
	for table, s := range tables {
		gauge(descRowSets, float64(s.files), table)
		gauge(descHeight, float64(s.height), table)
		gauge(descDeadBytes, float64(s.dead), table)
	}
	gauge(descScrubAge, cmp.Or(float64(l.Node.ScrubAgeSeconds), math.NaN()))
	ch <- prometheus.MustNewConstMetric(descWrittenAgain, prometheus.CounterValue, float64(c.node.tablets.WrittenAgain()))
}

// compactionBacklog collects the tablets of a table whose compaction is lagging.
type compactionBacklog struct {
	tablets int
	first   string // the first such tablet, and why
}

// add examines a tablet. The leader does the compaction, so only its report counts.
func (b *compactionBacklog) add(t *api.Tablet) {
	for _, r := range t.Replicas {
		if !r.Leader || r.MergesBehind == "" {
			continue
		}
		b.tablets++
		if b.tablets == 1 {
			b.first = fmt.Sprintf("tablet %s on %s: %s", t.ID, r.Node, r.MergesBehind)
		}
	}
}

func (b *compactionBacklog) text() string {
	if b.tablets == 0 {
		return ""
	}
	text := "compaction is behind in " + b.first
	if b.tablets > 1 {
		text += fmt.Sprintf("; and in %d more", b.tablets-1)
	}
	return text
}
