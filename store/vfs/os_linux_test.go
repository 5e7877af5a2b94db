package vfs

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestUnsyncedDirectory uses /proc, whose directories cannot be synced on any Linux.
func TestUnsyncedDirectory(t *testing.T) {
	d, err := os.Open("/proc")
	if err != nil {
		t.Skip(err)
	}
	defer d.Close()
	if err := d.Sync(); !errors.Is(err, unix.EINVAL) {
		t.Skipf("/proc can be synced here: %v", err)
	}
	var logged bytes.Buffer
	before := slog.Default()
	defer slog.SetDefault(before)
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
	for range 3 {
		if err := OS().SyncDir("/proc"); err != nil {
			t.Error(err)
		}
	}
	if n := strings.Count(logged.String(), "directory=/proc"); n != 1 {
		t.Errorf("it was worth %d lines:\n%s", n, logged.String())
	}
	if err := OS().SyncDir(t.TempDir() + "/none"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a directory that is not there: %v", err)
	}
}
