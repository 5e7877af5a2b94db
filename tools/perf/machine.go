package perf

// The description of the machine, and the resource usage of processes.

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// machine describes the machine and its load. A figure means little without it.
type machine struct {
	CPU        string `json:"cpu,omitempty"`
	Cores      int    `json:"cores"`
	GoMaxProcs int    `json:"gomaxprocs"`
	Memory     int64  `json:"memory_bytes,omitempty"`
	OS         string `json:"os"`
	Arch       string `json:"arch"`
	Go         string `json:"go"`
	FileSystem string `json:"file_system,omitempty"` // of the data directory

	// One-minute load averages. A value above the number of cores may be due to other processes or
	// to this run.
	LoadBegin float64 `json:"load_begin"`
	LoadEnd   float64 `json:"load_end"`
}

func thisMachine(dir string) machine {
	m := machine{Cores: runtime.NumCPU(), GoMaxProcs: runtime.GOMAXPROCS(0), LoadBegin: loadAverage(), OS: runtime.GOOS,
		Arch: runtime.GOARCH, Go: runtime.Version()}
	// Anything that the system does not report is omitted.
	m.CPU = field("/proc/cpuinfo", "model name")
	m.Memory = kilobytes("/proc/meminfo", "MemTotal")
	m.FileSystem = fileSystem(dir)
	return m
}

// facts describes the machine as text.
func (m *machine) facts() []string {
	facts := []string{fmt.Sprintf("%d cores", m.Cores), fmt.Sprintf("GOMAXPROCS %d", m.GoMaxProcs), m.OS + "/" + m.Arch, m.Go}
	if m.CPU != "" {
		facts = append([]string{m.CPU}, facts...)
	}
	if m.Memory > 0 {
		facts = append(facts, fmt.Sprintf("%.0f GiB", float64(m.Memory)/(1<<30)))
	}
	if m.FileSystem != "" {
		facts = append(facts, m.FileSystem)
	}
	if m.LoadBegin+m.LoadEnd > 0 {
		facts = append(facts, fmt.Sprintf("load %.1f at the start and %.1f at the end", m.LoadBegin, m.LoadEnd))
	}
	return facts
}

// loadAverage returns the one-minute load average, or 0 if it is unavailable.
func loadAverage() float64 {
	text, _ := os.ReadFile("/proc/loadavg")
	first, _, _ := strings.Cut(string(text), " ")
	load, _ := strconv.ParseFloat(first, 64)
	return load
}

// memoryAvailable returns the machine's available memory, or 0 if it is unknown.
func memoryAvailable() int64 { return kilobytes("/proc/meminfo", "MemAvailable") }

// tickOfCPU is the unit in which Linux reports the CPU time of processes.
const tickOfCPU = 10 * time.Millisecond

// processCPU returns the user and system time of a process, or 0 if it is unknown.
func processCPU(pid int) time.Duration {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	// The second field is the program's name in parentheses, which may contain any character.
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) < 13 {
		return 0
	}
	user, _ := strconv.ParseInt(fields[11], 10, 64)
	system, _ := strconv.ParseInt(fields[12], 10, 64)
	return time.Duration(user+system) * tickOfCPU
}

// machineCPU returns the CPU time of all processes on the machine, or 0 if it is unknown.
func machineCPU() time.Duration {
	text, _ := os.ReadFile("/proc/stat")
	var user, nice, system, idle, ioWait, irq, softIRQ int64
	_, _ = fmt.Sscanf(string(text), "cpu %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ)
	return time.Duration(user+nice+system+irq+softIRQ) * tickOfCPU
}

// kilobytes finds "name : n kB" in a file of /proc, in bytes.
func kilobytes(file, name string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSuffix(field(file, name), " kB"), 10, 64)
	return n << 10
}

// field finds "name : value" in a file of /proc.
func field(file, name string) string {
	text, _ := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// fileSystem describes the mount that contains a directory, which is the one with the longest
// matching path.
func fileSystem(dir string) string {
	text, _ := os.ReadFile("/proc/self/mounts")
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	best, longest := "", -1
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) < 3 || len(f[1]) < longest {
			continue
		}
		if below, err := filepath.Rel(f[1], dir); err == nil && below != ".." && !strings.HasPrefix(below, "../") {
			best, longest = f[2]+" on "+f[0], len(f[1])
		}
	}
	return best
}

// usage is this process's resource usage so far.
type usage struct {
	at        time.Time
	cpu       time.Duration // user and system
	allocated uint64        // bytes of the Go heap
}

func used() usage {
	u := usage{at: time.Now()}
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err == nil {
		u.cpu = time.Duration(r.Utime.Nano() + r.Stime.Nano())
	}
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	u.allocated = sample[0].Value.Uint64()
	return u
}

// size describes the content of a directory tree.
type size struct {
	files   int
	bytes   int64
	merging bool // a compaction is writing a file
}

// sizeOf walks a directory. Files that are deleted during the walk are ignored.
func sizeOf(dir string) (n size) {
	_ = filepath.WalkDir(dir, func(_ string, d os.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		if info, err := d.Info(); err == nil && !d.IsDir() {
			n.files, n.bytes = n.files+1, n.bytes+info.Size()
			n.merging = n.merging || strings.HasPrefix(d.Name(), "compacted")
		}
		return nil
	})
	return n
}
