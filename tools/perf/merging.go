package perf

// A comparison of the seconds of a phase with and without compactions.

// merging compares the seconds with and without compactions. A second in which a compaction starts
// or ends counts as neither. So do the seconds up to the first event and from the last one on, in
// which the load starts and stops.
type merging struct {
	With    seconds `json:"with"`
	Without seconds `json:"without"`
	before  bool    // a node was compacting at the end of the previous second
	events  int64   // processed by then
	all     int64   // total events in the phase
}

// seconds aggregates several samples.
type seconds struct {
	Seconds         int     `json:"seconds"`
	EventsPerSecond float64 `json:"events_per_second"`
	FreshP99        float64 `json:"fresh_p99_ms"`
	rates           float64 // their sum
	fresh           distribution
}

func (m *merging) add(x second, fresh *distribution) {
	to := &m.Without
	if x.Merging {
		to = &m.With
	}
	if x.Merging == m.before && m.events > 0 && x.Events < m.all {
		to.Seconds++
		to.rates += x.EventsPerSecond
		to.fresh.values = append(to.fresh.values, fresh.values...)
	}
	m.before, m.events = x.Merging, x.Events
}

// finish computes the figures, and reports whether there were seconds of both kinds.
func (m *merging) finish() bool {
	for _, s := range []*seconds{&m.With, &m.Without} {
		if s.Seconds == 0 {
			return false
		}
		s.EventsPerSecond, s.FreshP99 = round(s.rates/float64(s.Seconds), 0), round(s.fresh.quantile(0.99), 2)
	}
	return true
}
