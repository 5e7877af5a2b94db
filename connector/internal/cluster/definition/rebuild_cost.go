package definition

// The disk space and the time that a rebuild needs.

import (
	"fmt"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/progress"
)

// One core copied 625,000 narrow rows a second into one replica, or 42 MiB of wide ones. Less than half
// of that allows for syncs, and for the compactions of a larger table.
const (
	copyRowsPerSecond  = 250_000
	copyBytesPerSecond = 20 << 20
)

// sizeOf returns the live rows and bytes of one replica of a table. They are lower bounds unless known.
// The bytes include those in cold storage, because a rebuild's entire copy is local at first.
func sizeOf(t *catalog.Table, view *catalog.Snapshot, nodes control.Nodes) (rows, bytes int64, known bool) {
	known = true
	for _, p := range t.Partitions {
		for _, id := range p.Tablets {
			var newest api.Replica
			for _, l := range nodes.Said {
				if r := l.Replicas[fmt.Sprint(id)]; r.Reason == "" && r.State != "" && r.AppliedIndex >= newest.AppliedIndex {
					newest = r
				}
			}
			if tablet, ok := view.Tablet(id); ok && tablet.Asleep != nil {
				newest = api.Replica{Rows: tablet.Asleep.Rows, Bytes: tablet.Asleep.Bytes, ColdBytes: tablet.Asleep.Cold}
			} else if newest.State == "" {
				known = false
			}
			rows, bytes = rows+newest.Rows, bytes+max(0, newest.Bytes+newest.ColdBytes-newest.DeadBytes)
		}
	}
	return rows, bytes, known
}

// rebuildCost describes the space and time of a rebuild, or returns an error if it does not fit.
func rebuildCost(c *catalog.BeginRebuild, view *catalog.Snapshot, nodes control.Nodes) ([]string, error) {
	t, _ := view.TableByID(c.Old)
	rows, bytes, known := sizeOf(t, view, nodes)
	need := diskspace.Replicated{Once: bytes, All: bytes * int64(c.Spec.Replicas)}
	what := "the rebuild of table " + t.Name
	if t.ColdDirectory.To != "" {
		what += ", including its cold ranges,"
	}
	space, err := need.Check(what, nodes.List())
	if !known {
		return []string{"the space and time that it needs are unknown, because no replica reports the size of some tablets"}, err
	}
	atOnce := 1 // each replica of a row costs about as much as its copying
	if len(t.Partitions) > 0 {
		atOnce = max(1, min(len(nodes.Names)/c.Spec.Replicas, len(t.Partitions)*len(t.Partitions[0].Tablets)))
	}
	seconds := 1 + max(rows/copyRowsPerSecond, bytes/copyBytesPerSecond)/int64(atOnce)
	return []string{space, fmt.Sprintf("copying its %s %s takes roughly %s on idle nodes: nyala job list shows the measured time left",
		humanize.Comma(rows), english.PluralWord(int(rows), "row", ""), progress.Time(seconds))}, err
}
