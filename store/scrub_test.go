package store

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// slowOpens counts the Parquet files that are opened, each of which takes a minute.
type slowOpens struct {
	vfs.FS
	count atomic.Int64
}

func (s *slowOpens) Open(name string) (vfs.File, error) {
	if strings.HasSuffix(name, ".parquet") {
		s.count.Add(1)
		time.Sleep(time.Minute)
	}
	return s.FS.Open(name)
}

type scrubRun struct {
	read              int64
	complete, damaged bool
}

// scrubFor runs a node with the files of s. Like a real one, it closes the tablet before the Manager.
func scrubFor(t *testing.T, s *single, asleep bool, d time.Duration) (got scrubRun) {
	fsys := &slowOpens{FS: s.fs}
	var node atomic.Pointer[Manager]
	open := func() (*Tablet, error) {
		if m := node.Load(); m != nil && m.Tablet(s.spec.ID) == nil {
			return m.Open(s.spec)
		}
		return nil, nil
	}
	o := ManagerOptions{FS: fsys, Dir: "d", ScrubFile: "scrub.json"}
	if asleep {
		o.Asleep = func() map[ID]func() (*Tablet, error) { return map[ID]func() (*Tablet, error){s.spec.ID: open} }
	}
	m, err := NewManager(o)
	node.Store(m)
	if err == nil && !asleep {
		_, err = open()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	time.Sleep(scrubFirst + d)
	if tablet := m.Tablet(s.spec.ID); tablet != nil {
		got.damaged = tablet.Brief().Damage != nil
	}
	node.Store(nil)
	if err := m.CloseTablet(s.spec.ID); err != nil {
		t.Fatal(err)
	}
	time.Sleep(scrubRetry)
	got.read, got.complete = fsys.count.Load(), !m.Scrubbed().IsZero()
	return got
}

func TestScrubberKeepsItsPositionAndFindings(t *testing.T) {
	for _, asleep := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSingle(t, vfs.NewMem())
			for key := range int64(5) {
				s.apply(pairs(batch.Upsert, key, key), 0)
				s.flush(0)
			}
			s.manager.cancel()
			want := func(when string, d time.Duration, want scrubRun) {
				if got := scrubFor(t, s, asleep, d); got != want {
					t.Fatalf("asleep %t, %s: got %+v, want %+v", asleep, when, got, want)
				}
			}
			const long = 20 * time.Minute
			want("interrupted", 90*time.Second, scrubRun{read: 2})
			want("resumed", long, scrubRun{read: 3, complete: true})
			want("not due", long, scrubRun{complete: true})
			for _, text := range []string{"{torn", `{"began": "2100-01-01T00:00:00Z"}`} {
				if err := vfs.ReplaceFile(s.fs, "scrub.json", []byte(text)); err != nil {
					t.Fatal(err)
				}
				want(text, long, scrubRun{read: 5, complete: true})
			}
			corrupt(t, s.Tablet, manifest.KeysName(s.mu.disks[0].ID))
			time.Sleep(scrubInterval)
			want("the next day", long, scrubRun{read: 5, complete: true, damaged: true})
			want("restarted with damage", long, scrubRun{complete: true, damaged: true})
		})
	}
}
