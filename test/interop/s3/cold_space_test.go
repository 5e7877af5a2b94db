//go:build external

package s3

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

// diskBytes is the size of the file system for a node's tablets. Its log is on another one, because
// that needs 300 MiB whatever the tables' size. A purge needs 64 MiB, and room for four
// cold tablets, which have 6 MiB each.
const diskBytes = 96 << 20

// testTableLargerThanTheDisk loses a cluster together with its prefix, restores its table from a
// backup, and purges a row of each range. The table is three times as large as the disk.
func (l *lake) testTableLargerThanTheDisk(t *testing.T) {
	const days, rowBytes = 48, 8 << 10 // the payload grows by a third as text
	s := l.startSmallSite(t, eventsTable)
	for day := range days {
		s.fill(10+day, 3*diskBytes/days/rowBytes+1, rowBytes/4*3)
		if day%4 == 3 {
			s.run("tablet offload events")
		}
	}
	s.fill(0, 100, 100)
	s.run("backup create --to LAKE/vault")
	s.Kill(t, s.Nodes...)
	for o := range l.ListObjectsIter(t.Context(), "lake", minio.ListObjectsOptions{Prefix: s.prefix + "/cold/", Recursive: true}) {
		rig.Check(t, l.RemoveObject(t.Context(), "lake", o.Key, minio.RemoveObjectOptions{}))
	}

	rows := s.rows
	s = l.startSmallSite(t, "")
	s.rows = rows
	if out, err := s.try(s.expand("restore --yes --from LAKE/vault")); err == nil || !containsAll(out, "needs about", "--cold-to") {
		t.Errorf("a restore to the disk: got %v, %s, want a rejection for lack of space that suggests --cold-to", err, out)
	}
	s.measureDisk("the restore", func() { t.Log(s.run("restore --yes --from LAKE/vault --cold-to COLD")) })
	before := s.objects()
	if total(before) < 3*diskBytes {
		t.Errorf("the table has %d cold bytes, want three times the disk's %d", total(before), diskBytes)
	}
	s.checkSizes()
	rig.Check(t, s.scan(t.Context(), s.Nodes[0], 0, oldest))

	s.measureDisk("the purge", func() { t.Log(s.run("delete events --purge --yes --where", "note = 'note3'")) })
	s.wantPurged("note3")
	for key := range s.objects() {
		if _, old := before[key]; old {
			t.Errorf("the purge has left %s", key)
		}
	}
	rig.Check(t, s.scan(t.Context(), s.Nodes[0], 0, oldest))
	s.AwaitHealthy(t)
}

// startSmallSite starts a node whose tablets are on a small file system, which only its process sees.
func (l *lake) startSmallSite(t *testing.T, definition string) *coldSite {
	s := l.newSite(t, rig.Options{Definition: definition})
	n := s.Nodes[0]
	rig.Check(t, os.Mkdir(s.disk(), 0o755))
	rig.Check(t, s.Replace(fmt.Sprintf("data: %q", n.Data), fmt.Sprintf("data: %q, disks: [%q]", n.Data, s.disk())))
	n.Prefix = []string{"unshare", "--map-root-user", "--mount", "sh", "-c",
		fmt.Sprintf(`mount -t tmpfs -o size=%d tmpfs "$0" && exec "$@"`, diskBytes), s.disk()}
	s.start()
	return s
}

func (s *coldSite) disk() string { return filepath.Join(s.Dir, "disk") }

// measureDisk checks that an operation stays below node.disk, at which ingestion would pause.
func (s *coldSite) measureDisk(what string, operation func()) {
	var peak uint64
	var sampler sync.WaitGroup
	ctx, stop := context.WithCancel(s.Context())
	defer sampler.Wait()
	defer stop()
	sampler.Go(func() {
		for wait.Sleep(ctx, 20*time.Millisecond) {
			var disk syscall.Statfs_t
			if syscall.Statfs(fmt.Sprintf("/proc/%d/root%s", s.Nodes[0].PID(), s.disk()), &disk) == nil {
				peak = max(peak, (disk.Blocks-disk.Bfree)*uint64(disk.Bsize))
			}
		}
	})
	began := time.Now()
	operation()
	stop()
	sampler.Wait()
	s.Logf("%s takes %.0f s, and at most %d bytes of the disk's %d", what, time.Since(began).Seconds(), peak, diskBytes)
	if peak == 0 || peak > diskBytes*9/10 {
		s.Errorf("%s uses %d bytes of the disk, want some, and at most 90 %%", what, peak)
	}
}
