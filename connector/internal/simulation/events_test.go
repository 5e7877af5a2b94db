package simulation

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"nyala/connector/internal/clustertest"
)

// Counts the events of each seed. Otherwise a feature or a fault that no longer occurs in any seed
// would go unnoticed.

var eventsLine = regexp.MustCompile(`(?m)^events: (.+)$`)

// noteFeatures records the features that the seed has selected, and that have no event of their own.
func (s *simulation) noteFeatures() {
	minutes, _ := hasMinutes(s.Seed)
	for feature, has := range map[string]bool{
		"older release": s.upgrades(), "access": s.Security != nil, "replays": s.replaying != nil, "batches": s.batches != nil,
		"one-minute ranges": minutes, "standby nodes": s.Crowd > 0, "five nodes": len(s.IDs()) == 5,
	} {
		if has {
			s.Happened(feature)
		}
	}
}

// printEvents prints what happened in a seed, for the runner.
func (s *simulation) printEvents() {
	if *simInside {
		fmt.Println("events:", strings.Join(s.Events(), ", "))
		fmt.Println("compared:", clustertest.JSON(s.compared))
	}
}

// eventsIn returns the events that a seed's output lists.
func eventsIn(output string) []string {
	if m := eventsLine.FindStringSubmatch(output); m != nil {
		return strings.Split(m[1], ", ")
	}
	return nil
}

// checkEvents prints how many seeds had each event, and requires the wanted ones.
func (r *runner) checkEvents(wanted []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var had []string
	for _, e := range slices.Sorted(maps.Keys(r.mu.events)) {
		had = append(had, fmt.Sprintf("%s %d", e, r.mu.events[e]))
	}
	fmt.Fprintf(os.Stderr, "simulation: seeds by event: %s\n", strings.Join(had, ", "))
	for _, e := range wanted {
		if r.mu.events[e] == 0 && r.mu.failed == 0 {
			r.t.Errorf("%q happened in none of %d seeds; see seeds_test.go", e, r.mu.done)
		}
	}
}
