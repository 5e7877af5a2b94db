//go:build external

package scale

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/test/internal/rig"
)

const sampleInterval, progressInterval = 5 * time.Second, 15 * time.Second

// sample is the cluster at one moment. Memory, disk and files are those of the node with the most.
type sample struct {
	seconds              float64
	records              int64   // stored so far
	cpuSeconds           float64 // of all node processes so far
	residentMiB, peakMiB float64
	diskMiB, tabletMiB   float64 // of the data directory, and of the tablets in it
	coldMiB              float64 // of the table, in cold storage
	height, files        int
	problem              string // "" if the cluster is healthy
}

// history is what the test's goroutine and the sampler have observed. The zero value is empty.
type history struct {
	mu struct {
		sync.Mutex
		samples []sample
		stored  [partitions]int64 // the highest watermarks
		cpu     map[int]float64   // seconds by process id, including processes that have ended
		peak    int64             // resident bytes; reset by forgetPeak
	}
}

func (h *history) advance(offsets []api.Offset) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, o := range offsets {
		h.mu.stored[o.Partition] = max(h.mu.stored[o.Partition], o.Watermark, o.Checkpoint)
	}
}

func (h *history) stored() (records int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, n := range h.mu.stored {
		records += n
	}
	return records
}

// account returns a sample of CPU and memory. Call it before a process ends, or its figures are lost.
func (h *history) account(nodes []*rig.Node) (s sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.cpu == nil {
		h.mu.cpu = map[int]float64{}
	}
	for _, n := range nodes {
		if n.Running() {
			pid := n.PID()
			now, peak := launch.Resident(pid)
			s.residentMiB, h.mu.peak = max(s.residentMiB, float64(now)/mib), max(h.mu.peak, peak)
			h.mu.cpu[pid] = max(h.mu.cpu[pid], cpuSeconds(pid))
		}
	}
	for _, seconds := range h.mu.cpu {
		s.cpuSeconds += seconds
	}
	s.peakMiB = float64(h.mu.peak) / mib
	return s
}

// add inserts a sample by its time, because two may be taken concurrently.
func (h *history) add(s sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := len(h.mu.samples)
	for i > 0 && h.mu.samples[i-1].seconds > s.seconds {
		i--
	}
	h.mu.samples = slices.Insert(h.mu.samples, i, s)
}

func (h *history) samples() []sample {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.mu.samples)
}

// highest returns the greatest disk usage and height so far.
func (h *history) highest() (diskMiB float64, height int) {
	for _, s := range h.samples() {
		diskMiB, height = max(diskMiB, s.diskMiB), max(height, s.height)
	}
	return diskMiB, height
}

// cpuMicros returns the CPU time a record between two numbers of stored records.
func (h *history) cpuMicros(from, to int64) float64 {
	return (h.cpuAt(to) - h.cpuAt(from)) * 1e6 / float64(to-from)
}

// cpuAt interpolates the CPU seconds at which a number of records was reached.
func (h *history) cpuAt(records int64) float64 {
	samples := h.samples()
	i := slices.IndexFunc(samples, func(s sample) bool { return s.records >= max(records, 1) })
	if i < 1 {
		return math.NaN()
	}
	a, b := samples[i-1], samples[i]
	return a.cpuSeconds + (b.cpuSeconds-a.cpuSeconds)*float64(records-a.records)/float64(b.records-a.records)
}

// sample takes a sample, and trims the topic.
func (r *run) sample() sample {
	offsets, _ := r.offsets() // the status reports a node that does not respond
	s := r.history.account(r.Nodes)
	s.seconds, s.records = time.Since(r.began).Seconds(), r.history.stored()
	for _, n := range r.Nodes {
		s.diskMiB = max(s.diskMiB, sizeMiB(r.dataOf(n)))
	}
	s.tabletMiB = r.tabletMiB()
	status, err := r.status()
	if err != nil {
		s.problem = err.Error()
	} else if !status.Healthy {
		s.problem = status.Headline
	}
	files := map[string]int{}
	for _, tablet := range status.Tablets {
		s.coldMiB += float64(tablet.ColdBytes) / mib
		for _, replica := range tablet.Replicas {
			files[replica.Node] += replica.DiskRowSets
			s.height, s.files = max(s.height, replica.Height), max(s.files, files[replica.Node])
		}
	}
	if ctx := r.t.Context(); ctx.Err() == nil {
		r.history.add(s)
		if err := r.topic.trim(ctx, offsets); err != nil && ctx.Err() == nil {
			r.logf("the topic was not trimmed: %v", err)
		}
	}
	return s
}

// startSampler samples, plots and prints the progress until the test ends.
func (r *run) startSampler() {
	printed := r.sample()
	var wg sync.WaitGroup
	wg.Go(func() {
		for ticks := time.Tick(sampleInterval); ; {
			select {
			case <-r.t.Context().Done():
				return
			case <-ticks:
			}
			if s := r.sample(); s.seconds-printed.seconds > (progressInterval - sampleInterval/2).Seconds() {
				fmt.Print(r.line("http://%s %.1fM records, %.0fk/s, %.2f us each, resident %.0f MiB (peak %.0f), "+
					"disk %.0f MiB (tablets %.0f), %d files, height %d %.200s", r.client().Server, float64(s.records)/1e6,
					rate(printed, s), cost(printed, s), s.residentMiB, s.peakMiB, s.diskMiB, s.tabletMiB, s.files, s.height, s.problem))
				printed = s
				r.plot()
			}
		}
	})
	r.t.Cleanup(func() {
		wg.Wait()
		r.plot()
		r.summarize()
	})
}

// summarize reports the figures that each run has, even one that ended early.
func (r *run) summarize() {
	samples := r.history.samples()
	count, records := len(samples), samples[len(samples)-1].records
	var tenths []float64
	for i := range int64(10) {
		tenths = append(tenths, r.history.cpuMicros(records*i/10, records*(i+1)/10))
	}
	r.logf("%d records; CPU us a record: %.2f, by tenth %.2f", records, r.history.cpuMicros(0, records), tenths)
	end := r.history.account(r.Nodes)
	disk, height := r.history.highest()
	r.logf("peaks: resident %.0f MiB of %d, disk %.0f MiB, height %d", end.peakMiB, r.memoryMiB, disk, height)
	unhealthy := slices.DeleteFunc(samples, func(s sample) bool { return s.problem == "" })
	r.logf("%d of %d samples were not healthy; CPU seconds: nodes %.1f, test %.1f", len(unhealthy), count, end.cpuSeconds,
		cpuSeconds(os.Getpid()))
}

// tabletMiB returns the size of all files of the tablets, on the node with the most.
func (r *run) tabletMiB() (most float64) {
	for _, n := range r.Nodes {
		most = max(most, sizeMiB(filepath.Join(r.dataOf(n), "tablets")))
	}
	return most
}

// tabletsBelow returns the condition that tabletMiB is below a limit.
func (r *run) tabletsBelow(limitMiB float64) func() error {
	return func() error {
		if got := r.tabletMiB(); got >= limitMiB {
			return fmt.Errorf("the tablets have %.1f MiB, want less than %.1f", got, limitMiB)
		}
		return nil
	}
}

// sizeMiB adds up the files below a directory. It skips those that are deleted meanwhile.
func sizeMiB(dir string) (size float64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error { // it returns no error
		if err == nil && !info.IsDir() {
			size += float64(info.Size()) / mib
		}
		return nil
	})
	return size
}

// cpuSeconds returns the user and system time of a process, or 0 if it has ended.
func cpuSeconds(pid int) (seconds float64) {
	const utime, ticksPerSecond = 11, 100 // see proc_pid_stat(5)
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	for i := utime; i < min(utime+2, len(fields)); i++ {
		ticks, _ := strconv.ParseFloat(fields[i], 64) // the kernel writes numbers
		seconds += ticks / ticksPerSecond
	}
	return seconds
}

// threadCPU returns the CPU time of a call, without that of other goroutines.
func threadCPU(call func()) (time.Duration, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before)
	call()
	err = errors.Join(err, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after))
	return time.Duration(after.Nano() - before.Nano()), err
}
