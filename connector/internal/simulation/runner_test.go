package simulation

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var (
	simWorkers  = flag.Int("sim.workers", 0, "how many processes simulate at a time; 0 means one for each processor")
	simInside   = flag.Bool("sim.inside", false, "simulate in this process, whatever the number of seeds")
	simFailures = flag.Int("sim.failures", 5, "no more seeds are begun after so many failed")
	simKnown    = flag.Bool("sim.regressions", false, "also simulate the seeds that have ever failed")
)

// regressionSeeds are the seeds that have ever failed, by test. Add a seed with its fix.
var regressionSeeds = map[string][]uint64{
	"TestSimulation": {8, 10, 36, 43, 60, 114, 166, 192, 201, 255, 277, 286, 760, 954, 1107, 1112, 1179, 1344, 2003, 2308, 4209, 4406,
		4735, 5112, 10142, 10339, 10375, 10513, 10730, 107968, 700007, 700297, 910052, 1228142, 117444258, 117444261, 119775360},
	"TestHealingSimulation": {294, 544},
}

const (
	seedsInside = 4                // this few are not worth a process
	seedsChunk  = 5                // seeds per process, whose exit frees their memory
	seedTimeout = 10 * time.Minute // without output from a process; a seed takes a second of CPU, but the machine may be busy
)

// runner spreads seeds over processes. One CPU per process is cheaper than sharing all CPUs among a
// bubble's goroutines, no memory is kept between seeds, and a panic ends only its own process.
type runner struct {
	t     *testing.T
	began time.Time
	mu    struct {
		sync.Mutex
		next, end    uint64   // seeds not yet taken
		regressions  []uint64 // likewise; they are taken last, one at a time
		done, failed int
		cpu          time.Duration
		events       map[string]int // number of seeds with each event
	}
}

func spread(t *testing.T, first uint64, count int, events []string) {
	r := &runner{t: t, began: time.Now()}
	r.mu.events = map[string]int{}
	r.mu.next, r.mu.end = first, first+uint64(count)
	if *simKnown {
		r.mu.regressions = regressionSeeds[t.Name()]
	}
	workers := *simWorkers
	if workers == 0 {
		workers = runtime.NumCPU()
	}
	var wg sync.WaitGroup
	for range workers {
		wg.Go(r.work)
	}
	stop := make(chan struct{})
	go r.report(stop)
	wg.Wait()
	close(stop)
	r.print()
	r.checkEvents(count, events)
}

// take returns the next seeds to run; from equals to when none is left.
func (r *runner) take() (from, to uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.failed >= *simFailures {
		return 0, 0
	}
	if r.mu.next == r.mu.end && len(r.mu.regressions) > 0 {
		from, r.mu.regressions = r.mu.regressions[0], r.mu.regressions[1:]
		return from, from + 1
	}
	from = r.mu.next
	r.mu.next = min(r.mu.end, from+seedsChunk)
	return from, r.mu.next
}

func (r *runner) work() {
	for {
		from, to := r.take()
		if from == to {
			return
		}
		for from < to {
			from = r.run(from, to)
		}
	}
}

// report prints the progress periodically, since a soak takes an hour.
func (r *runner) report(stop <-chan struct{}) {
	tick := time.NewTicker(20 * time.Second)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			r.print()
		case <-stop:
			return
		}
	}
}

func (r *runner) print() {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(os.Stderr, "simulation: %d seeds, %d failed, begun below %d, %.1f seeds/s, %.2f s of CPU a seed\n", r.mu.done, r.mu.failed,
		r.mu.next, float64(r.mu.done)/time.Since(r.began).Seconds(), r.mu.cpu.Seconds()/float64(max(r.mu.done, 1)))
}

// run simulates the seeds in [from, to) in one process, and returns the first that it did not reach
// because of a panic.
func (r *runner) run(from, to uint64) (next uint64) {
	cmd := exec.Command(os.Args[0], "-test.run=^"+r.t.Name()+"$", "-test.v", "-test.timeout=0", "-sim.inside",
		fmt.Sprint("-sim.seed=", from), fmt.Sprint("-sim.seeds=", to-from))
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=300")
	pipe, err := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		r.t.Error(err)
		return to
	}
	next = r.read(cmd, pipe, from, to)
	_ = cmd.Wait() // failures are in its output
	r.mu.Lock()
	r.mu.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	r.mu.Unlock()
	return next
}

// verdict is what a process prints after each seed; go test prints its own only at the end.
const verdict = "simulated: seed %d, passed: %t\n"

// read follows a process's output, seed by seed. A process that exits without a verdict on its last
// seed has panicked. One that is silent for too long is made to dump its stacks, which ends it.
func (r *runner) read(cmd *exec.Cmd, out io.Reader, from, to uint64) (next uint64) {
	watchdog := time.AfterFunc(seedTimeout, func() { _ = cmd.Process.Signal(syscall.SIGQUIT) })
	defer watchdog.Stop()
	var said strings.Builder
	lines := bufio.NewReader(out)
	for next = from; ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			break
		}
		watchdog.Reset(seedTimeout)
		if list, ok := strings.CutPrefix(line, eventsPrefix); ok {
			r.count(strings.Split(strings.TrimSpace(list), ", "))
			continue
		}
		var seed uint64
		var passed bool
		if n, _ := fmt.Sscanf(line, verdict, &seed, &passed); n == 2 {
			r.ended(seed, passed, said.String())
			said.Reset()
			next = seed + 1
			continue
		}
		said.WriteString(line)
	}
	if next < to {
		r.ended(next, false, said.String())
		next++
	}
	return next
}

func (r *runner) ended(seed uint64, passed bool, said string) {
	r.mu.Lock()
	r.mu.done++
	if !passed {
		r.mu.failed++
	}
	r.mu.Unlock()
	if passed {
		return
	}
	fmt.Fprintf(os.Stderr, "seed %d failed; again: go test -tags invariants -run '^%s$' ./connector -sim.seed %d\n%s\n",
		seed, r.t.Name(), seed, said[:min(len(said), 400_000)]) // immediately, for anyone watching
	// The cause is repeated at the end of the run, because a log that is cut keeps only that.
	cause, _, _ := strings.Cut(said, fmt.Sprintf("seed %d:\n", seed))
	r.t.Errorf("seed %d failed, see its trace above:\n%.2000s", seed, cause)
}
