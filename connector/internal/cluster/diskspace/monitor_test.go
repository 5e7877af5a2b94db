package diskspace

import (
	"context"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"nyala/raftlog"
	"nyala/store/vfs"
)

// twoDisks reports the usage of the tablets' disk and the log's disk, in percent.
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

// TestDiskLimitPausesAndResumes: reading pauses at the limit, and resumes 5 % below it. The log's
// recycled files count as free space only for the log. A blocked log also pauses reading.
func TestDiskLimitPausesAndResumes(t *testing.T) {
	fs, log := &twoDisks{}, raftlog.Stats{}
	d := &Monitor{Options: Options{
		FS: fs, Data: "data", WAL: "wal", Homes: func() []string { return []string{"data/tablets"} }, Limit: 90,
		Stats: func() raftlog.Stats { return log }, Logger: slog.New(slog.DiscardHandler),
	}}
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
		{10, 10, 0, syscall.ENOSPC, "the log is out of disk space"},
		{-1, -1, 0, nil, ""},
		{-1, -1, 0, syscall.ENOSPC, "the log is out of disk space"},
	} {
		fs.tablets, fs.wal, log.WAL.FreeBytes, log.WAL.Full = step.tablets, step.wal, step.own, step.full
		d.measure()
		if got := d.Reason(); !strings.HasPrefix(got, step.want) || step.want == "" && got != "" {
			t.Errorf("step %d: got %q, want %q", i, got, step.want)
		}
		if waits := d.Await(ended) != nil; waits != (step.want != "") {
			t.Errorf("step %d: reading waits: %v", i, waits)
		}
	}
}
