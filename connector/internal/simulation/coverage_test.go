package simulation

// Counts what the oracles compare. An oracle that skips or excuses everything would otherwise pass.

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"

	"nyala/connector/internal/clustertest"
)

// comparisons has a count for each kind of comparison.
type comparisons map[string]int

// comparisonsMin is what ten seeds of TestSimulation must reach: about a third of the usual.
var comparisonsMin = comparisons{
	"rows": 250_000, "dead letters": 5000, "versioned rows": 25, "checkpoints": 400, "ledger offsets": 200,
	"reads during faults": 20, "repeated reads": 20, "aggregates, gets and pages": 20, "moments": 40,
	"verifications during faults": 2, "pairs of replicas": 60, "replicas without dead rows": 10, "purged disks": 6,
	"increments": 600, "records through failovers": 3000, "healthy statuses in failovers": 10, "cold objects": 50,
	"complete partitions": 5000,
}

var comparedLine = regexp.MustCompile(`(?m)^compared: (.+)$`)

// addFrom adds the counts that a seed has printed.
func (c comparisons) addFrom(output string) {
	var seed comparisons
	if m := comparedLine.FindStringSubmatch(output); m != nil {
		_ = json.Unmarshal([]byte(m[1]), &seed) // a damaged line counts as nothing
	}
	for kind, n := range seed {
		c[kind] += n
	}
}

// checkComparisons prints the counts of all seeds, and requires an average for each ten.
func (r *runner) checkComparisons(least comparisons) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(os.Stderr, "simulation: compared: %s\n", clustertest.JSON(r.mu.compared))
	for kind, n := range least {
		if want := n * r.mu.done / 10; r.mu.compared[kind] < want && r.mu.failed == 0 {
			r.t.Errorf("%d seeds compared %d %s, want at least %d; see coverage_test.go", r.mu.done, r.mu.compared[kind], kind, want)
		}
	}
}
