package simulation

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"
)

var (
	simWorkers  = flag.Int("sim.workers", runtime.NumCPU(), "how many processes simulate at a time")
	simInside   = flag.Bool("sim.inside", false, "print a seed's events for the runner, and its steps only if it fails")
	simFailures = flag.Int("sim.failures", 5, "no more seeds are begun after so many failed")
)

// seedTimeout ends a seed that hangs. Most take seconds of CPU, but one whose purge waits for an hour of
// history takes four minutes, and the machine may be busy.
const seedTimeout = 20 * time.Minute

// runner plays each seed in a process of its own. One CPU per process is cheaper than sharing all
// CPUs among a bubble's goroutines, no memory is kept between seeds, and a panic ends only its seed.
type runner struct {
	t  *testing.T
	mu struct {
		sync.Mutex
		done, failed int
		cpu          time.Duration
		events       map[string]int // number of seeds with each event
		compared     comparisons
	}
}

// runSeeds plays the seeds that the flags select, and requires the events that they must cover.
func runSeeds(t *testing.T, set seedSet, simulate func(*testing.T, uint64)) {
	seeds, wanted := set.selected()
	if *simCold { // the lists are for seeds with all features
		wanted = nil
	}
	if len(seeds) == 1 {
		t.Run(fmt.Sprintf("seed=%d", seeds[0]), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { simulate(t, seeds[0]) })
		})
		return
	}
	r := &runner{t: t}
	r.mu.events, r.mu.compared = map[string]int{}, comparisons{}
	var workers errgroup.Group
	workers.SetLimit(*simWorkers)
	for _, seed := range seeds {
		workers.Go(func() error { r.run(seed, len(seeds)); return nil })
	}
	_ = workers.Wait()
	r.checkEvents(wanted)
	if wanted == nil { // a few arbitrary seeds may lack any feature
		set.compared = nil
	}
	r.checkComparisons(set.compared)
}

// run plays one of total seeds, unless too many have failed.
func (r *runner) run(seed uint64, total int) {
	r.mu.Lock()
	stopped := r.mu.failed >= *simFailures
	r.mu.Unlock()
	if stopped {
		return
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), seedTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^"+r.t.Name()+"$", "-test.v", "-test.timeout=0", "-sim.inside",
		fmt.Sprint("-sim.seed=", seed), "-sim.traces="+*simTraces, fmt.Sprint("-sim.cold=", *simCold),
		fmt.Sprint("-sim.large=", *simLarge))
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=300")
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) } // it prints its stacks
	output, err := cmd.CombinedOutput()
	if err != nil {
		r.report(seed, err, string(output))
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.done++
	if err != nil {
		r.mu.failed++
	}
	if p := cmd.ProcessState; p != nil {
		r.mu.cpu += p.UserTime() + p.SystemTime()
	}
	r.mu.compared.addFrom(string(output))
	for _, e := range eventsIn(string(output)) {
		r.mu.events[e]++
	}
	if r.mu.done%20 == 0 || r.mu.done == total {
		fmt.Fprintf(os.Stderr, "simulation: %d of %d seeds, %d failed, %.2f s of CPU a seed\n", r.mu.done, total, r.mu.failed,
			r.mu.cpu.Seconds()/float64(r.mu.done))
	}
}

// report prints a failed seed's output at once, and adds it to the seed's trace.
func (r *runner) report(seed uint64, exit error, output string) {
	trace, err := appendToTrace(output)
	if err != nil {
		r.t.Errorf("seed %d: %v", seed, err)
	}
	fmt.Fprintf(os.Stderr, "seed %d failed; the same faults again: make test PACKAGES=./connector/internal/simulation "+
		"ARGS='-run ^%s -sim.seed %d'\n%.100000s\n", seed, r.t.Name(), seed, output)
	// The cause is repeated at the end of the run, because a log that is truncated keeps only that.
	cause, _, _ := strings.Cut(output, fmt.Sprintf("seed %d:\n", seed))
	r.t.Errorf("seed %d failed: %v; its full trace is %s\n%.2000s", seed, exit, trace, cause)
}
