package main

// The table of YCSB's results.

import (
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// reportYCSB prints the medians, and compares the first system's rate with each other's.
func reportYCSB(w io.Writer, o options, results []ycsbResult) error {
	if len(results) == 0 {
		return nil
	}
	t := table.NewWriter()
	t.Style().Format.Header = text.FormatDefault
	t.AppendHeader(table.Row{"workload", "system", "operations/s", "the first's\nrate", "server's CPU,\nus/operation",
		"read,\nKB/operation", "p99, ms"})
	for _, workload := range append([]string{loadName}, o.workloads...) {
		first := medianRun(results[0].runs[workload])
		for _, result := range results {
			m := medianRun(result.runs[workload])
			var p99 []string
			for _, operation := range slices.Sorted(maps.Keys(m.p99Millis)) {
				p99 = append(p99, fmt.Sprintf("%s %.1f", operation, m.p99Millis[operation]))
			}
			t.AppendRow(table.Row{workload, result.name, humanize.Comma(int64(m.rate)), times(first.rate / m.rate),
				humanize.Comma(int64(m.cpuMicros)), fmt.Sprintf("%.1f", m.readKB), strings.Join(p99, ", ")})
		}
		t.AppendSeparator()
	}
	_, err := fmt.Fprintf(w,
		"YCSB %s: %s rows of 1 KB on one server with 1 GiB; median of %d runs of %d s. %d threads share its %d cores.\n"+
			"The load runs once, in batches, and its CPU and reads include a flush. Nyala syncs its log, and HBase does not.\n\n%s\n\n",
		ycsbVersion, humanize.Comma(o.rows), o.runs, o.seconds, ycsbThreads, runtime.NumCPU(), t.Render())
	return err
}

// medianRun returns the median of each figure.
func medianRun(runs []ycsbRun) ycsbRun {
	var rate, cpu, read []float64
	p99 := map[string][]float64{}
	for _, r := range runs {
		rate, cpu, read = append(rate, r.rate), append(cpu, r.cpuMicros), append(read, r.readKB)
		for operation, millis := range r.p99Millis {
			p99[operation] = append(p99[operation], millis)
		}
	}
	m := ycsbRun{rate: median(rate), cpuMicros: median(cpu), readKB: median(read), p99Millis: map[string]float64{}}
	for operation, all := range p99 {
		m.p99Millis[operation] = median(all)
	}
	return m
}
