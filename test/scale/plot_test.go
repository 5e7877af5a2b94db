//go:build external

package scale

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
)

// figure is a panel of the plot, and a column of the CSV file. It is computed from a sample and the
// one before it. NaN means no value.
type figure struct {
	name  string
	value func(before, s sample) float64
}

var figures = []figure{
	{"thousand records a second", rate},
	{"CPU us a record", cost},
	{"resident MiB", func(_, s sample) float64 { return s.residentMiB }},
	{"data directory MiB", func(_, s sample) float64 { return s.diskMiB }},
	{"tablets MiB", func(_, s sample) float64 { return s.tabletMiB }},
	{"height", func(_, s sample) float64 { return float64(s.height) }},
	{"files", func(_, s sample) float64 { return float64(s.files) }},
}

// figuresOf adds the cold bytes to the figures, if a run has any.
func figuresOf(samples []sample) []figure {
	if !slices.ContainsFunc(samples, func(s sample) bool { return s.coldMiB > 0 }) {
		return figures
	}
	return append(slices.Clip(figures), figure{"cold storage MiB", func(_, s sample) float64 { return s.coldMiB }})
}

func rate(before, s sample) float64 {
	return float64(s.records-before.records) / 1e3 / (s.seconds - before.seconds)
}

func cost(before, s sample) float64 {
	if s.records == before.records {
		return math.NaN()
	}
	return (s.cpuSeconds - before.cpuSeconds) * 1e6 / float64(s.records-before.records)
}

func (r *run) plot() {
	samples := r.history.samples()
	err := os.WriteFile(r.file("samples.csv"), csvOf(samples), 0o644)
	if err := errors.Join(err, os.WriteFile(r.file("plot.svg"), svgOf(samples), 0o644)); err != nil {
		r.t.Error(err)
	}
}

func csvOf(samples []sample) []byte {
	figures := figuresOf(samples)
	out := []byte("seconds,records,CPU seconds,")
	for _, f := range figures {
		out = append(out, f.name+","...)
	}
	out = append(out, "problem\n"...)
	for i, s := range samples[1:] {
		out = fmt.Appendf(out, "%.1f,%d,%.2f,", s.seconds, s.records, s.cpuSeconds)
		for _, f := range figures {
			out = fmt.Appendf(out, "%.2f,", f.value(samples[i], s))
		}
		out = append(out, `"`+strings.ReplaceAll(s.problem, `"`, `""`)+"\"\n"...)
	}
	return out
}

func svgOf(samples []sample) []byte {
	const left, width, height, gap, ticks = 70, 760, 100, 50, 4
	figures := figuresOf(samples)
	out := fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="12">`+
		`<rect width="%[1]d" height="%[2]d" fill="white"/>`, left+width+gap, len(figures)*(height+gap)+10)
	text := func(x, y float64, anchor, label string) {
		out = fmt.Appendf(out, `<text x="%.0f" y="%.0f" text-anchor="%s">%s</text>`+"\n", x, y, anchor, label)
	}
	end := samples[len(samples)-1].seconds
	for panel, f := range figures {
		bottom, top := float64(panel*(height+gap)+height+30), 1.0
		for i, s := range samples[1:] {
			if v := f.value(samples[i], s); v > top {
				top = v
			}
		}
		top = math.Ceil(top/ticks) * ticks
		text(left, bottom-height-8, "start", f.name)
		for tick := range ticks + 1 {
			share := float64(tick) / ticks
			out = fmt.Appendf(out, `<path d="M%d %.0fh%d" stroke="#ddd"/>`, left, bottom-share*height, width)
			text(left-6, bottom-share*height+4, "end", fmt.Sprintf("%.0f", share*top))
			text(left+share*width, bottom+15, "middle", fmt.Sprintf("%.0f s", share*end))
		}
		out = append(out, `<polyline fill="none" stroke="#1f5fa8" stroke-width="1.4" points="`...)
		for i, s := range samples[1:] {
			if v := f.value(samples[i], s); !math.IsNaN(v) {
				out = fmt.Appendf(out, "%.1f,%.1f ", left+s.seconds/end*width, bottom-v/top*height)
			}
		}
		out = append(out, "\"/>\n"...)
	}
	return append(out, "</svg>\n"...)
}
