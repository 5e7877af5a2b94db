package vfs

// Limits the write throughput of a file system.

import (
	"sync"
	"time"
)

// Slow limits the total write throughput of another FS, and adds latency to each fsync. Writes
// queue, so as on a real disk, a large write delays the others. It holds no lock while it waits.
type Slow struct {
	FS
	rate int64
	sync time.Duration
	mu   struct {
		sync.Mutex
		free time.Time // when all earlier writes will have finished
	}
}

// NewSlow limits fsys to rate bytes per second. A rate of 0 is unlimited.
func NewSlow(fsys FS, rate int64, sync time.Duration) *Slow {
	return &Slow{FS: fsys, rate: rate, sync: sync}
}

// Create implements FS.
func (d *Slow) Create(name string) (File, error) { return d.wrap(d.FS.Create(name)) }

// OpenFile implements FS.
func (d *Slow) OpenFile(name string) (File, error) { return d.wrap(d.FS.OpenFile(name)) }

func (d *Slow) wrap(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return &slowFile{File: f, disk: d}, nil
}

// write waits for the time that n more bytes take.
func (d *Slow) write(n int) {
	if d.rate == 0 {
		return
	}
	d.mu.Lock()
	now := time.Now()
	if d.mu.free.Before(now) {
		d.mu.free = now
	}
	d.mu.free = d.mu.free.Add(time.Duration(int64(n) * int64(time.Second) / d.rate))
	wait := d.mu.free.Sub(now)
	d.mu.Unlock()
	time.Sleep(wait)
}

type slowFile struct {
	File
	disk *Slow
}

func (f *slowFile) Write(p []byte) (int, error) {
	f.disk.write(len(p))
	return f.File.Write(p)
}

func (f *slowFile) WriteAt(p []byte, off int64) (int, error) {
	f.disk.write(len(p))
	return f.File.WriteAt(p, off)
}

func (f *slowFile) WritevAt(bufs [][]byte, off int64) (int, error) {
	n := 0
	for _, b := range bufs {
		n += len(b)
	}
	f.disk.write(n)
	return f.File.WritevAt(bufs, off)
}

func (f *slowFile) Sync() error {
	time.Sleep(f.disk.sync)
	return f.File.Sync()
}
