package complete

// The samples that one connector has yet to reach.

import (
	"slices"

	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/offsets"
)

// samplesMax bounds the samples of a connector that lags. Its time then advances in steps of about
// this fraction of its lag.
const samplesMax = 32

// sample is the ends of a connector's logs, at a time or later.
type sample struct {
	at   catalog.Micros
	logs []ingest.Log
}

// samples are sorted by time. One sample would not do. If it were replaced, a connector with a steady
// lag would never reach any. If it were kept, a deleted topic would hold the time back permanently.
type samples []sample

// with returns the samples and a new one.
func (all samples) with(next sample) samples {
	// Later times came from clocks that were wrong. The same logs are better known by the later time.
	all = slices.DeleteFunc(all, func(s sample) bool { return s.at >= next.at || slices.Equal(s.logs, next.logs) })
	all = append(all, next)
	if len(all) <= samplesMax {
		return all
	}

	// Drop the sample that leaves the smallest gap, so that the others stay evenly spread.
	gapWithout := func(i int) catalog.Micros { return all[i+1].at - all[i-1].at }
	drop := 1
	for i := 2; i < len(all)-1; i++ {
		if gapWithout(i) < gapWithout(drop) {
			drop = i
		}
	}
	return slices.Delete(all, drop, drop+1)
}

// reached returns the time of the newest sample that some positions have reached, or 0.
func (all samples) reached(position func(offsets.Source) int64) catalog.Micros {
	for _, s := range slices.Backward(all) {
		if !slices.ContainsFunc(s.logs, func(p ingest.Log) bool { return position(p.Source) < p.Next }) {
			return s.at
		}
	}
	return 0
}

// within returns the samples of the interval (after, until].
func (all samples) within(after, until catalog.Micros) samples {
	return slices.DeleteFunc(all, func(s sample) bool { return s.at <= after || s.at > until })
}
