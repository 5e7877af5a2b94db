package connector

import (
	"context"
	"log/slog"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/raftlog"
	"nyala/store/vfs"
)

// fillDisk leaves a node's disk so many bytes.
func (c *cluster) fillDisk(id string, free int64) {
	c.t.Helper()
	d := c.disks[id]
	d.SetTotal(1 << 40)
	s, err := vfs.SpaceOf(d, "/")
	if err != nil {
		c.t.Fatal(err)
	}
	d.SetTotal(s.Total - s.Free + free)
}

// TestLogDiskFull fills the disk of a node in the middle of ingestion, when its log needs new files:
// the node waits, and starts again there. When the disk has room, all rows come, each once.
func TestLogDiskFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, 1)
		c.segment = 64 << 10
		c.startAll()
		c.produce(0, 1000)
		c.await("n1", 1000)
		c.fillDisk("n1", 10<<10)
		c.produce(1000, 20_000)
		for range 2 {
			time.Sleep(10 * time.Minute)
			select {
			case <-c.nodes["n1"].Done():
				t.Fatalf("the node ended: %v", c.nodes["n1"].raft.Err())
			default:
			}
			c.kill("n1", 0.5)
			c.start("n1")
		}
		c.disks["n1"].SetTotal(0)
		c.await("n1", 20_000)
		c.awaitHealthy("n1")
		c.stopAll()
	})
}

// TestDiskFills fills the disk of a node beyond its limit in the middle of ingestion: reading from
// Kafka waits, the status says why, and the rows that are there can be read, also after a start. When
// there is room again, all rows come, each once.
func TestDiskFills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, 1)
		c.config.Node.MemoryBytes = 64 << 20 // which is full of records before all are fetched
		c.startAll()
		c.produce(0, 1000)
		c.await("n1", 1000)
		c.disks["n1"].SetTotal(1 << 40)
		time.Sleep(2 * diskLook)
		c.awaitHealthy("n1")
		c.fillDisk("n1", 3<<20)
		time.Sleep(2 * diskLook)
		c.produce(1000, 20_000)
		time.Sleep(time.Minute)
		c.produce(20_000, 30_000) // of which no fetch tells
		for _, restart := range []bool{true, false} {
			time.Sleep(10 * time.Minute)
			if got, err := c.rows("n1"); err != nil || len(got) != 1000 {
				t.Fatalf("got %d rows, %v, want the 1000 from before", len(got), err)
			}
			s := c.nodes["n1"].status(context.Background())
			if s.Healthy || !regexp.MustCompile("^node n1: the disk of data/n1/tablets is 9. % full, with . MiB free: make room").MatchString(s.Reasons[0]) {
				t.Errorf("got healthy %v, for %q", s.Healthy, s.Reasons)
			}
			if k := s.Connectors[0]; k.State != api.ConnectorRunning || !strings.HasPrefix(k.Reason, api.PausedDisk) {
				t.Errorf("connector is %s for %q", k.State, k.Reason)
			} else if k.LagRecords != 29_000 {
				t.Errorf("got a lag of %d records, want 29000", k.LagRecords)
			}
			if restart {
				c.kill("n1", 0.5)
				c.start("n1")
			}
		}
		c.disks["n1"].SetTotal(1 << 40)
		c.await("n1", 30_000)
		c.awaitHealthy("n1")
		c.stopAll()
	})
}

// twoDisks says how much of the disks of tablets and of the log is in use, in percent.
type twoDisks struct {
	vfs.FS
	tablets, wal int64
}

func (d *twoDisks) Space(name string) (vfs.Space, error) {
	used := map[string]int64{"data/tablets": d.tablets, "data/wal": d.wal}[name]
	if used < 0 {
		return vfs.Space{}, vfs.ErrNoSpaceKnown
	}
	return vfs.Space{Free: 100 - used, Total: 100}, nil
}

// TestDiskRoom: reading waits from the limit on, and goes on at 5 % less. The log's own free files
// count as room for the log alone. A log that waits is reason enough.
func TestDiskRoom(t *testing.T) {
	fs, log := &twoDisks{}, raftlog.Stats{}
	d := &diskRoom{fs: fs, data: "data", homes: func() []string { return []string{"data/tablets"} }, limit: 90, stats: func() raftlog.Stats { return log }, log: slog.New(slog.DiscardHandler)}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for i, step := range []struct {
		tablets, wal, own int64
		full              error
		want              string
	}{
		{89, 89, 0, nil, ""},
		{90, 89, 0, nil, "the disk of data/tablets is 90 % full"},
		{85, 10, 9, nil, "the disk of data/tablets is 85 % full"},
		{84, 10, 0, nil, ""},
		{89, 10, 0, nil, ""},
		{10, 99, 10, nil, ""},
		{10, 99, 9, nil, "the disk of data/wal is 90 % full"},
		{10, 99, 15, nil, ""},
		{10, 10, 0, syscall.ENOSPC, "the log waits for room"},
		{-1, -1, 0, nil, ""},
		{-1, -1, 0, syscall.ENOSPC, "the log waits for room"},
	} {
		fs.tablets, fs.wal, log.WAL.FreeBytes, log.WAL.Full = step.tablets, step.wal, step.own, step.full
		d.look()
		if got := d.reason(); !strings.HasPrefix(got, step.want) || step.want == "" && got != "" {
			t.Errorf("step %d: got %q, want %q", i, got, step.want)
		}
		if waits := d.await(ended) != nil; waits != (step.want != "") {
			t.Errorf("step %d: reading waits: %v", i, waits)
		}
	}
}
