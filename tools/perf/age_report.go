package perf

// The results of perf age, as JSON and as text.

import (
	"fmt"
	"io"
	"strings"
)

// ageReport is the output of `perf age --json`. Its field names are stable.
type ageReport struct {
	Days          int64      `json:"days"`
	Events        int64      `json:"events"`
	Rows          int64      `json:"rows"` // counted, after updates
	Replicas      int        `json:"replicas"`
	Memory        string     `json:"memory"` // of a node, as node.memory
	Tablets       int        `json:"tablets"`
	RowSetsAwake  int        `json:"rowsets_most_awake"`  // maximum in one awake tablet
	RowSetsAsleep int        `json:"rowsets_most_asleep"` // maximum in one sleeping tablet
	Nodes         []agedNode `json:"nodes"`
	ReadySeconds  float64    `json:"ready_seconds"`        // from the start of all nodes until each is ready
	IdleCores     float64    `json:"idle_cores,omitempty"` // of all nodes together
	IdleSeconds   float64    `json:"idle_seconds"`         // duration of the idle measurement
	CountAll      float64    `json:"count_ms"`             // median
	CountDay      float64    `json:"count_day_ms"`         // median over days from across the table
	Machine       machine    `json:"machine"`
}

// agedNode holds the measurements of one node.
type agedNode struct {
	ID        string `json:"id"`
	Awake     int    `json:"awake_tablets"` // including system tablets
	RowSets   int    `json:"rowsets"`
	FileBytes int64  `json:"file_bytes"`
	WALBytes  int64  `json:"wal_bytes"`
	RSS       int64  `json:"rss_bytes,omitempty"`
	RSSMax    int64  `json:"rss_bytes_max,omitempty"` // peak since the node started
}

func (r *ageReport) rounded() any {
	out := *r
	roundAll(3, &out.ReadySeconds, &out.IdleCores, &out.IdleSeconds)
	roundAll(1, &out.CountAll, &out.CountDay)
	return &out
}

// write prints the report as text. Per-node figures are the maximum over all nodes.
func (r *ageReport) write(w io.Writer) error {
	var most agedNode
	for _, n := range r.Nodes {
		most.Awake, most.RowSets = max(most.Awake, n.Awake), max(most.RowSets, n.RowSets)
		most.FileBytes, most.WALBytes = max(most.FileBytes, n.FileBytes), max(most.WALBytes, n.WALBytes)
		most.RSS, most.RSSMax = max(most.RSS, n.RSS), max(most.RSSMax, n.RSSMax)
	}
	t := newTable()
	add := func(what, value, note string) { t.AppendRow([]any{what, value, note}) }
	add("awake tablets", fmt.Sprint(most.Awake), "on a node")
	add("DiskRowSets", fmt.Sprint(most.RowSets), fmt.Sprintf("on a node; at most %d in an awake tablet, %d in a sleeping one",
		r.RowSetsAwake, r.RowSetsAsleep))
	add("files", bytesText(most.FileBytes), "on a node")
	add("log", bytesText(most.WALBytes), "on a node")
	if most.RSSMax > 0 {
		add("memory", bytesText(most.RSS), fmt.Sprintf("resident on a node; peak of %s since it started", bytesText(most.RSSMax)))
	}
	if r.IdleCores > 0 {
		add("idle", fmt.Sprintf("%.1f %%", 100*r.IdleCores), fmt.Sprintf("of a core, all nodes, over %.0f s", r.IdleSeconds))
	}
	add("start", fmt.Sprintf("%.1f s", r.ReadySeconds), "of all nodes, until each is ready")
	add("count of all rows", fmt.Sprintf("%.0f ms", r.CountAll), "median")
	add("count of a day", fmt.Sprintf("%.0f ms", r.CountDay), "median")
	_, err := fmt.Fprintf(w, "%d days, %s events, %s rows, %d tablets, %s; per-node figures are the maximum over all nodes\n%s\n\n%s\n",
		r.Days, perSecond(float64(r.Events)), perSecond(float64(r.Rows)), r.Tablets, replicas(r.Replicas),
		strings.Join(r.Machine.facts(), ", "), t.Render())
	return err
}
