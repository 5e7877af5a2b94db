package links

// What a node remembers between evaluations: how long faults have lasted, and who keeps failing.

import "time"

const (
	probationMin = 15 * time.Second // after the second failure; each further one doubles it
	probationMax = 8 * time.Minute
	// failureMemory is how long a node must work, after its probation, to clear its record.
	failureMemory = 10 * time.Minute
)

// record counts the failures of one node, as this node sees them.
type record struct {
	process  string    // of its last row; empty before the first
	failing  bool      // at the last evaluation
	excused  bool      // the current failure does not count
	failures int       // that have ended
	until    time.Time // the end of its probation
}

// observe notes whether the node fails now. A failure counts when it ends, unless it was excused at
// any time.
func (r *record) observe(now time.Time, failing, excused bool) {
	switch {
	case failing:
		r.excused = r.excused || excused
	case r.failing && !r.excused:
		r.failures++
		r.until = now.Add(probationAfter(r.failures))
	default:
		r.excused = false
		if now.Sub(r.until) > failureMemory {
			r.failures = 0
		}
	}
	r.failing = failing
}

// suspect reports whether the node is due a probation, now or at the end of its current failure.
func (r *record) suspect(now time.Time) bool {
	return now.Before(r.until) || r.failing && !r.excused && r.failures > 0
}

func probationAfter(failures int) time.Duration {
	if failures < 2 {
		return 0
	}
	return min(probationMin<<min(failures-2, 10), probationMax)
}

// streaks counts for how many consecutive evaluations each edge was present.
type streaks map[edge]int

// next returns the streaks after one more evaluation.
func (s streaks) next(present []edge) streaks {
	next := streaks{}
	for _, e := range present {
		next[e] = s[e] + 1
	}
	return next
}
