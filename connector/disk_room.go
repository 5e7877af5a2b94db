package connector

// Pauses ingestion while a disk of the node is nearly full.

import (
	"context"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"time"

	"nyala/connector/disks"
	"nyala/raftlog"
	"nyala/store/vfs"
)

const (
	// diskLook is how often the node looks how full its disks are. In a second not much comes in.
	diskLook = time.Second
	// diskResume is how many percent less than node.disk must be in use until ingestion goes on, or a
	// disk at the limit would stop and start it all the time.
	diskResume = 5
)

// diskRoom knows how full the disks of the node's data are. Reads, flushes and merges never wait for
// it: they need little, or give room back.
type diskRoom struct {
	fs    vfs.FS
	data  string
	homes func() []string // the directories of tablets
	limit int64           // percent in use
	stats func() raftlog.Stats
	log   *slog.Logger
	mu    struct {
		sync.Mutex
		disks  []diskUse
		full   string        // why ingestion waits; empty: it does not
		goesOn chan struct{} // closed when it goes on; nil: it does not wait
	}
}

// diskUse is how full the disk of one directory of the data is.
type diskUse struct {
	name string // of the directory in data, or its whole path on another disk
	vfs.Space
	full bool
}

func newDiskRoom(n *Node, set *disks.Set) *diskRoom {
	d := &diskRoom{fs: n.options.FS, data: n.self.Data, homes: set.Working, limit: int64(n.options.Config.Node.DiskPercent), stats: n.raft.Stats, log: n.log}
	d.look()
	return d
}

// watch looks until ctx is done.
func (d *diskRoom) watch(ctx context.Context) {
	tick := time.NewTicker(diskLook)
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
func (d *diskRoom) look() {
	log := d.stats().WAL
	d.mu.Lock()
	before := d.mu.disks
	d.mu.Unlock()
	var disks []diskUse
	full := ""
	for _, dir := range append(d.homes(), path.Join(d.data, walDir)) {
		name := dir
		if path.Dir(dir) == path.Clean(d.data) {
			name = path.Base(dir)
		}
		space, err := vfs.SpaceOf(d.fs, dir)
		if err != nil || space.Total <= 0 {
			continue
		}
		use, own := diskUse{name: name, Space: space}, int64(0)
		if name == walDir {
			own = log.FreeBytes // it writes over these first
		}
		limit := d.limit
		for _, b := range before {
			if b.name == name && b.full {
				limit -= diskResume
			}
		}
		used := 100 * (space.Total - min(space.Total, space.Free+own)) / space.Total
		use.full = used >= limit
		disks = append(disks, use)
		if use.full && full == "" {
			full = fmt.Sprintf("the disk of %s is %d %% full, with %d MiB free: make room on it, or give it more; reading from Kafka goes on below %d %%",
				dir, used, space.Free/mib, d.limit-diskResume)
		}
	}
	if full == "" && log.Full != nil {
		full = fmt.Sprintf("the log waits for room on its disk: make some: %v", log.Full)
	}
	d.set(disks, full)
}

func (d *diskRoom) set(disks []diskUse, full string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.disks, d.mu.full = disks, full
	switch waits := d.mu.goesOn != nil; {
	case full != "" && !waits:
		d.mu.goesOn = make(chan struct{})
		d.log.Warn("disk nearly full, reading from Kafka waits", "reason", full)
	case full == "" && waits:
		close(d.mu.goesOn)
		d.mu.goesOn = nil
		d.log.Info("disk has room again, reading from Kafka goes on")
	}
}

// reason says why ingestion waits; it is empty if it does not.
func (d *diskRoom) reason() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.full
}

// disks returns how full the disks are that say so.
func (d *diskRoom) disks() []diskUse {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.disks
}

// await waits until no disk is full, or ctx is done.
func (d *diskRoom) await(ctx context.Context) error {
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

// acquire waits for a disk with room, and for memory: all that comes from Kafka takes it.
func (n *Node) acquire(ctx context.Context, bytes int64) error {
	if err := n.disks.await(ctx); err != nil {
		return err
	}
	return n.tablets.Budget().Acquire(ctx, bytes)
}
