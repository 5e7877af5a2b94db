package store

import (
	"strings"
	"testing"
	"time"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// A tablet reports that compaction is behind, and why, as soon as it has too many old small files.
func TestCompactionBehind(t *testing.T) {
	fsys := vfs.NewMem()
	s := newSingle(t, fsys)
	want := func(when, text string) {
		t.Helper()
		if got := s.Status().Behind; text == "" && got != "" || !strings.Contains(got, text) {
			t.Errorf("%s: got %q, want %q", when, got, text)
		}
	}
	now := time.Now()
	s.manager.options.Now = func() time.Time { return now }
	for k := range int64(compactBehind + 1) {
		want("with few files", "")
		s.apply(pairs(batch.Upsert, k, k), now.UnixMicro())
		s.flush(0)
	}
	want("with young files", "")
	now = now.Add(behindAfter + time.Second)
	want("later", "65 small files are older than 10 minutes: rows arrive faster")
	fsys.SetTotal(1)
	want("on a full disk", "not enough disk space")
	s.manager.options.Merges = func() bool { return false } // the status already names the outdated node
	want("while a node cannot merge", "")
}
