package diskspace

// Pauses ingestion while a disk of the node is nearly full.

import (
	"context"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"time"

	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store/vfs"
)

const (
	// Interval is how often the node checks disk usage. Little data arrives in one second.
	Interval = time.Second
	// diskResume is how many percentage points usage must fall below node.disk before ingestion
	// resumes. Without this hysteresis, a disk at the limit would pause and resume it constantly.
	diskResume = 5
)

// Options are the dependencies of a Monitor.
type Options struct {
	FS     vfs.FS
	Data   string          // the data directory
	WAL    string          // the name of the log's directory in Data
	Homes  func() []string // the tablet directories
	Limit  int64           // percent in use
	Stats  func() raftlog.Stats
	Logger *slog.Logger
}

// Monitor tracks the usage of the node's data disks. Reads, flushes and compactions never wait for
// it, because they need little space or free some.
type Monitor struct {
	Options
	mu struct {
		sync.Mutex
		disks   []Usage
		full    string        // why ingestion is paused; empty if it is not
		resumed chan struct{} // closed when ingestion resumes; nil unless it is paused
	}
}

// Usage is the usage of the disk that holds one directory.
type Usage struct {
	Name string // relative to data, or the full path on another disk
	vfs.Space
	full bool
}

// New returns a Monitor that has measured the disks once.
func New(o Options) *Monitor {
	d := &Monitor{Options: o}
	d.measure()
	return d
}

// Watch polls until ctx is done.
func (d *Monitor) Watch(ctx context.Context) {
	for wait.Sleep(ctx, Interval) {
		d.measure()
	}
}

// measure measures disk usage, and pauses or resumes ingestion. The log and the tablets may be on
// different disks. A disk of unknown usage pauses ingestion only if the log is out of space.
func (d *Monitor) measure() {
	log := d.Stats().WAL
	d.mu.Lock()
	before := d.mu.disks
	d.mu.Unlock()
	var disks []Usage
	full := ""
	for _, dir := range append(d.Homes(), path.Join(d.Data, d.WAL)) {
		name := dir
		if path.Dir(dir) == path.Clean(d.Data) {
			name = path.Base(dir)
		}
		space, err := vfs.SpaceOf(d.FS, dir)
		if err != nil || space.Total <= 0 {
			continue
		}
		use, own := Usage{Name: name, Space: space}, int64(0)
		if name == d.WAL {
			own = log.FreeBytes // the log reuses these first
		}
		limit := d.Limit
		for _, b := range before {
			if b.Name == name && b.full {
				limit -= diskResume
			}
		}
		used := 100 * (space.Total - min(space.Total, space.Free+own)) / space.Total
		use.full = used >= limit
		disks = append(disks, use)
		if use.full && full == "" {
			full = fmt.Sprintf(
				"the disk of %s is %d %% full, with %d MiB free: free up space or enlarge the disk; reading from Kafka resumes below %d %%",
				dir, used, space.Free>>20, d.Limit-diskResume)
		}
	}
	if full == "" && log.Full != nil {
		full = fmt.Sprintf("the log is out of disk space: free up space on its disk: %v", log.Full)
	}
	d.set(disks, full)
}

func (d *Monitor) set(disks []Usage, full string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.disks, d.mu.full = disks, full
	switch waits := d.mu.resumed != nil; {
	case full != "" && !waits:
		d.mu.resumed = make(chan struct{})
		d.Logger.Warn("disk nearly full, reading from Kafka waits", "reason", full)
	case full == "" && waits:
		close(d.mu.resumed)
		d.mu.resumed = nil
		d.Logger.Info("disk has free space again, reading from Kafka resumes")
	}
}

// Reason returns why ingestion is paused, or "" if it is not.
func (d *Monitor) Reason() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.full
}

// Disks returns the usage of the disks that report it.
func (d *Monitor) Disks() []Usage {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.disks
}

// Await waits until no disk is full, or ctx is done.
func (d *Monitor) Await(ctx context.Context) error {
	d.mu.Lock()
	resumed := d.mu.resumed
	d.mu.Unlock()
	if resumed == nil {
		return nil
	}
	select {
	case <-resumed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
