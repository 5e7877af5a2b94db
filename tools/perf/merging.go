package perf

// The seconds of a phase in which files are merged, beside those in which none are.

// merging compares them. A second in which a merge begins or ends counts for neither. Nor do
// the seconds up to the first event, and from the last one on: the load begins and ends in them.
type merging struct {
	With    seconds `json:"with"`
	Without seconds `json:"without"`
	before  bool    // a node merged at the end of the last second
	events  int64   // decided by then
	all     int64   // events of the phase
}

// seconds are some samples together.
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

// finish works out the figures, and tells whether there were seconds of both kinds.
func (m *merging) finish() bool {
	for _, s := range []*seconds{&m.With, &m.Without} {
		if s.Seconds == 0 {
			return false
		}
		s.EventsPerSecond, s.FreshP99 = round(s.rates/float64(s.Seconds), 0), round(s.fresh.quantile(0.99), 2)
	}
	return true
}
