package main

// The dashboard's tables.

import (
	"fmt"
	"io"
	"math"
	"runtime"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

const peerNotes = `All results equal Nyala's, and those that a peer approximates are within %.0f %%.
A speedup is the peer's time divided by Nyala's. docs/internals/benchmarks.md describes the method and the settings.
`

// reportDashboard prints a table for each of Nyala's clusters beside each peer, or alone if there is no peer.
func reportDashboard(w io.Writer, clusters, peers []measured) error {
	p := clusters[0].Plan
	report := fmt.Sprintf("%s: %s rows, %d cores. Milliseconds of wall time; medians of %d first runs and of %d refreshes.\n",
		scenarios[p.Scenario].title, humanize.Comma(p.Rows), runtime.NumCPU(), p.Runs, p.Runs*p.Refreshes)
	for _, m := range slices.Concat(clusters, peers) {
		report += fmt.Sprintf("%s: %s; measured until %s UTC, at a load of %s.\n", m.name, m.Version, m.Time.Format(time.DateTime), m.Load)
	}
	if len(peers) > 0 {
		report += fmt.Sprintf(peerNotes, 100*approximationError)
	}

	for _, ours := range clusters {
		if len(peers) == 0 {
			report += "\n" + tableAlone(ours) + "\n"
		}
		for _, peer := range peers {
			report += "\n" + tableBeside(ours, peer) + "\n"
		}
	}
	_, err := fmt.Fprintln(w, report)
	return err
}

func tableAlone(ours measured) string {
	t := newTable("query", "first run:\n"+ours.name, "refresh:\n"+ours.name)
	for i, p := range panels {
		t.AppendRow(table.Row{p.name, millis(ours.median(i, true)), millis(ours.median(i, false))})
	}
	return t.Render()
}

func tableBeside(ours, peer measured) string {
	t := newTable("query", "first run:\n"+ours.name, "\n"+peer.name, "\nspeedup", "refresh:\n"+ours.name, "\n"+peer.name, "\nspeedup")
	var first, refresh speedups
	for i, p := range panels {
		row := table.Row{p.name}
		if p.isApproximate && peer.approximates {
			row = table.Row{p.name + " (peer approximates)"}
		}
		row = append(row, first.add(ours.median(i, true), peer.median(i, true))...)
		row = append(row, refresh.add(ours.median(i, false), peer.median(i, false))...)
		t.AppendRow(row)
	}

	t.AppendSeparator()
	t.AppendRow(table.Row{"Nyala is faster in", "", "", first.wins(), "", "", refresh.wins()})
	t.AppendRow(table.Row{"geometric mean", "", "", times(first.geometricMean()), "", "", times(refresh.geometricMean())})
	return t.Render()
}

// newTable returns a table whose first column has names, and whose other columns have figures.
func newTable(header ...any) table.Writer {
	t := table.NewWriter()
	t.Style().Format.Header = text.FormatDefault
	t.AppendHeader(header)
	var columns []table.ColumnConfig
	for number := 2; number <= len(header); number++ {
		columns = append(columns, table.ColumnConfig{Number: number, Align: text.AlignRight})
	}
	t.SetColumnConfigs(columns)
	return t
}

func millis(ms float64) string { return fmt.Sprintf("%.1f", ms) }

func wholeNumber(n float64) string { return humanize.Comma(int64(n)) }

// speedups has a peer's time divided by Nyala's, for each panel.
type speedups []float64

// add records a panel's times, and returns their cells.
func (s *speedups) add(ours, theirs float64) table.Row {
	*s = append(*s, theirs/ours)
	return table.Row{millis(ours), millis(theirs), times(theirs / ours)}
}

func (s speedups) wins() string {
	wins := 0
	for _, speedup := range s {
		if speedup > 1 {
			wins++
		}
	}
	return fmt.Sprintf("%d of %d", wins, len(s))
}

func (s speedups) geometricMean() float64 {
	sum := 0.0
	for _, speedup := range s {
		sum += math.Log(speedup)
	}
	return math.Exp(sum / float64(len(s)))
}
