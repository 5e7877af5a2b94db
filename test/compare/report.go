package main

// The table of results.

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"nyala/test/kafka"
	"nyala/tools/perf"
)

// report prints the medians. Each peer is compared with the first system that has as many replicas.
func report(w io.Writer, b backlog, systems []*system) error {
	t := table.NewWriter()
	t.Style().Format.Header = text.FormatDefault
	t.AppendHeader(table.Row{"system", "version", "replicas", "rows", "readable\nevents/s", "in files\nevents/s", "CPU\nus/event",
		"Nyala's rate,\nreadable", "Nyala's rate,\nin files", "Nyala's\nCPU"})
	var notes, compactions []string
	for _, s := range systems {
		m, n := s.medians(), float64(b.events)
		row := table.Row{s.name, s.version, s.replicas, humanize.Comma(s.runs[0].Rows), humanize.Comma(int64(n / m.readable)),
			humanize.Comma(int64(n / m.flushed)), fmt.Sprintf("%.2f", m.cpu*1e6/n), "", "", ""}
		if base := systems[slices.IndexFunc(systems, func(o *system) bool { return o.replicas == s.replicas })]; base != s {
			ours := base.medians()
			copy(row[7:], table.Row{times(m.readable / ours.readable), times(m.flushed / ours.flushed), times(ours.cpu / m.cpu)})
		}
		t.AppendRow(row)
		if s.name == "Nyala" {
			compactions = append(compactions, fmt.Sprintf("%.0f with %s", m.compactions, english.Plural(s.replicas, "replica", "")))
		}
		note := strings.TrimRight(fmt.Sprintf("%s: %s. %s", s.name, s.settings, s.limits), ". ") + "."
		note = text.WrapSoft(note, 120)
		if !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	notes = append(notes, "Compactions that Nyala finished in a run: "+strings.Join(compactions, ", ")+".")
	_, err := fmt.Fprintf(w, "%s reference events in %d partitions of Kafka %s, lz4; median of %d\n"+
		"%d cores, shared by all processes and the broker; load %s at the end. CPU excludes the broker.\n\n%s\n\n%s\n",
		humanize.Comma(b.events), partitions, kafka.Version, len(systems[0].runs), runtime.NumCPU(), loadAverage(), t.Render(),
		strings.Join(notes, "\n\n"))
	return err
}

// reportRandom prints the median rates of gets and puts.
func reportRandom(w io.Writer, ours, kudu rates) error {
	t := table.NewWriter()
	t.Style().Format.Header = text.FormatDefault
	t.AppendHeader(table.Row{"operations/s", "Nyala", "Kudu", "Nyala's rate"})
	for _, op := range operations {
		a, b := median(ours[op.name]), median(kudu[op.name])
		t.AppendRow(table.Row{op.name, humanize.Comma(int64(a)), humanize.Comma(int64(b)), times(a / b)})
	}
	_, err := fmt.Fprintf(w, "%s flushed rows in 4 tablets, 3 replicas, fsync; median of %d. The clients share the %d cores.\n\n%s\n\n",
		humanize.Comma(randomRows), len(ours[operations[0].name]), runtime.NumCPU(), t.Render())
	return err
}

func loadAverage() string {
	load, _ := os.ReadFile("/proc/loadavg") // it is only a note
	first, _, _ := strings.Cut(string(load), " ")
	return first
}

func median(all []float64) float64 {
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

func times(ratio float64) string { return fmt.Sprintf("%.2fx", ratio) }

// figures are those of a perf.Drained, with the times in seconds.
type figures struct{ readable, flushed, cpu, compactions float64 }

func (s *system) medians() figures {
	middle := func(of func(perf.Drained) float64) float64 {
		var all []float64
		for _, d := range s.runs {
			all = append(all, of(d))
		}
		return median(all)
	}
	return figures{
		readable:    middle(func(d perf.Drained) float64 { return d.Readable.Seconds() }),
		flushed:     middle(func(d perf.Drained) float64 { return d.Flushed.Seconds() }),
		cpu:         middle(func(d perf.Drained) float64 { return d.CPU.Seconds() }),
		compactions: middle(func(d perf.Drained) float64 { return float64(d.Compactions) }),
	}
}
