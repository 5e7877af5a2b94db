package diskspace

// Pauses ingestion while a disk of the node is nearly full.

import (
	"context"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"time"

	"nyala/raftlog"
	"nyala/store/vfs"
)

const (
	// Interval is how often the node looks how full its disks are. In a second not much comes in.
	Interval = time.Second
	// diskResume is how many percent less than node.disk must be in use until ingestion goes on, or a
	// disk at the limit would stop and start it all the time.
	diskResume = 5
)

// Options are the dependencies of a Monitor.
type Options struct {
	FS     vfs.FS
	Data   string          // the data directory
	WAL    string          // the name of the log's directory in Data
	Homes  func() []string // the directories of tablets
	Limit  int64           // percent in use
	Stats  func() raftlog.Stats
	Logger *slog.Logger
}

// Monitor knows how full the disks of the node's data are. Reads, flushes and merges never wait for
// it: they need little, or give room back.
type Monitor struct {
	Options
	mu struct {
		sync.Mutex
		disks  []Usage
		full   string        // why ingestion waits; empty: it does not
		goesOn chan struct{} // closed when it goes on; nil: it does not wait
	}
}

// Usage is how full the disk of one directory of the data is.
type Usage struct {
	Name string // of the directory in data, or its whole path on another disk
	vfs.Space
	full bool
}

// New returns a Monitor that has measured the disks once.
func New(o Options) *Monitor {
	d := &Monitor{Options: o}
	d.look()
	return d
}

// Watch looks until ctx is done.
func (d *Monitor) Watch(ctx context.Context) {
	tick := time.NewTicker(Interval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			d.look()
		case <-ctx.Done():
			return
		}
	}
}

// look finds out how full the disks are, and has ingestion wait or go on. The log and the tablets may
// be on several disks. Where nobody knows how full a disk is, nothing waits for it, unless the log does.
func (d *Monitor) look() {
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
			own = log.FreeBytes // it writes over these first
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
			full = fmt.Sprintf("the disk of %s is %d %% full, with %d MiB free: make room on it, or give it more; reading from Kafka goes on below %d %%",
				dir, used, space.Free>>20, d.Limit-diskResume)
		}
	}
	if full == "" && log.Full != nil {
		full = fmt.Sprintf("the log waits for room on its disk: make some: %v", log.Full)
	}
	d.set(disks, full)
}

func (d *Monitor) set(disks []Usage, full string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.disks, d.mu.full = disks, full
	switch waits := d.mu.goesOn != nil; {
	case full != "" && !waits:
		d.mu.goesOn = make(chan struct{})
		d.Logger.Warn("disk nearly full, reading from Kafka waits", "reason", full)
	case full == "" && waits:
		close(d.mu.goesOn)
		d.mu.goesOn = nil
		d.Logger.Info("disk has room again, reading from Kafka goes on")
	}
}

// Reason says why ingestion waits; it is empty if it does not.
func (d *Monitor) Reason() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.full
}

// Disks returns how full the disks are that say so.
func (d *Monitor) Disks() []Usage {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.disks
}

// Await waits until no disk is full, or ctx is done.
func (d *Monitor) Await(ctx context.Context) error {
	d.mu.Lock()
	goesOn := d.mu.goesOn
	d.mu.Unlock()
	if goesOn == nil {
		return nil
	}
	select {
	case <-goesOn:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
