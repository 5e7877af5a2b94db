package status

// What the status and the metrics say of the files of tablets.

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/api"
)

var (
	descRowSets      = describe("rowsets", "Parquet files of the tablets on this node.", "table")
	descHeight       = describe("rowset_height", "The most files of a tablet that a lookup of one key may have to ask.", "table")
	descDeadBytes    = describe("reclaimable_bytes", "About what dead rows take of the files: merging gives it back.", "table")
	descWrittenAgain = describe("compaction_written_bytes_total", "Bytes of files that took the place of others.")
)

// ObserveMerge records a compaction.
func (m *Metrics) ObserveMerge(took time.Duration) { m.compaction.Observe(took.Seconds()) }

// collectFiles reports the files of each table on this node.
func (c *collector) collectFiles(ch chan<- prometheus.Metric, gauge func(*prometheus.Desc, float64, ...string), l api.Local) {
	type sum struct {
		files, height int
		dead          int64
	}
	tables := map[string]*sum{}
	for _, running := range c.node.Replicas.All() {
		table, r := running.Tablet.Spec().Table, l.Replicas[TabletID(running.ID)]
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
	ch <- prometheus.MustNewConstMetric(descWrittenAgain, prometheus.CounterValue, float64(c.node.tablets.WrittenAgain()))
}

// mergesBehind gathers the tablets of a table whose files are not merged as they come.
type mergesBehind struct {
	tablets int
	first   string // of them, and why
}

// add looks at a tablet. Its leader merges the files, so only what that one says counts.
func (b *mergesBehind) add(t *api.Tablet) {
	for _, r := range t.Replicas {
		if !r.Leader || r.MergesBehind == "" {
			continue
		}
		if b.tablets++; b.tablets == 1 {
			b.first = fmt.Sprintf("tablet %s on %s: %s", t.ID, r.Node, r.MergesBehind)
		}
	}
}

func (b *mergesBehind) text() string {
	if b.tablets == 0 {
		return ""
	}
	text := "merging its files is behind in " + b.first
	if b.tablets > 1 {
		text += fmt.Sprintf("; and in %d more", b.tablets-1)
	}
	return text
}
