package simulation

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// Counts the events of each seed. Otherwise a fault that no longer occurs in any seed would go
// unnoticed.

const eventsPrefix = "events: "

// tellEvents prints what happened in a seed, for the runner.
func (s *simulation) tellEvents() {
	if *simInside {
		fmt.Println(eventsPrefix + strings.Join(s.Events(), ", "))
	}
}

func (r *runner) count(events []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range events {
		r.mu.events[e]++
	}
}

// seedsForAll is the number of seeds from which a run must have everything that mustHappen lists.
const seedsForAll = 250

// mustHappen lists the faults, and the steps of compactions and ranges, that some seeds must reach.
func mustHappen() (events []string) {
	for _, f := range faults {
		events = append(events, f.name)
	}
	events = append(events, "direct write", "evolve", "live read", "write after a truncation", "recovered", "space reclaimed",
		"online apply", "rebuild", "versions", "merges")
	events = append(events, seekEvents...)
	events = append(events, "backup.uploaded", "restore.copied")
	events = append(events, eraseEvents...)
	return append(events, rangePoints...)
}

// checkEvents prints how many seeds had each event, and requires all events in a run of many seeds.
func (r *runner) checkEvents(seeds int, wanted []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var had []string
	for _, e := range slices.Sorted(maps.Keys(r.mu.events)) {
		had = append(had, fmt.Sprintf("%s %d", e, r.mu.events[e]))
	}
	fmt.Fprintf(os.Stderr, "simulation: in so many seeds: %s\n", strings.Join(had, ", "))
	for _, e := range wanted {
		if r.mu.events[e] == 0 && seeds >= seedsForAll && r.mu.failed == 0 {
			r.t.Errorf("%q happened in none of %d seeds", e, seeds)
		}
	}
}
